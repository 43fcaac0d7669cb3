/** The part of the table in settings.ts for TLS, logins, load balancers and the audit log. */

import { parseRange } from "../../base/address-ranges.ts";
import { choice, fleetFiles, type Setting, text, textList, userNames, yesOrNo } from "../../base/settings/kinds.ts";

const file = (doc: string): Setting<string> => text({ default: "", lengthMax: 4_096, doc });

export const securitySettings = {
  "tls.certFile": file(
    "PEM file with this broker's certificate. With it, all ports use TLS. The files are reloaded when they change.",
  ),
  "tls.keyFile": file("PEM file with the private key of `tls.certFile`."),
  "tls.caFile": file("PEM file with the authorities that issue the certificates of brokers."),
  "tls.clientCaFile": file(
    "PEM file with the authorities that issue the certificates of users. " +
      "Without it, no user can log in with a certificate.",
  ),
  "tls.deviceCaFiles": fleetFiles({
    doc:
      "PEM files with the authorities of fleets. " +
      "Their certificates log in as `device:FLEET:NAME` with the role `device:FLEET`, and need no stored user.",
  }),
  "tls.mode": choice({
    default: "require",
    of: ["allow", "prefer", "require"],
    doc:
      "For migrating to TLS. allow: accept connections with and without TLS, and connect to brokers without it. " +
      "prefer: accept both, and connect with TLS. require: accept only TLS.",
  }),

  "auth.mode": choice({
    default: "off",
    of: ["off", "optional", "required"],
    doc:
      "off: everybody may do everything. optional: rules apply to callers with credentials, " +
      "and all others may do everything. required: every caller must log in.",
  }),
  "auth.administrators": userNames({
    doc:
      "Users who may do everything, regardless of rules. " +
      "They can log in with a certificate before any user is stored.",
  }),
  "auth.allowPlaintext": yesOrNo({
    default: false,
    doc: "Whether passwords and tokens are accepted on connections without TLS.",
  }),
  "jwt.issuer": text({
    default: "",
    lengthMax: 2_048,
    doc: "URL of the OpenID Connect provider whose JWTs are accepted.",
  }),
  "jwt.audience": text({ default: "", lengthMax: 2_048, doc: "Audience that a JWT must name." }),
  "jwt.keysUrl": text({
    default: "",
    lengthMax: 2_048,
    doc: "URL of the provider's keys (JWKS), if it is not the one in the provider's discovery document.",
  }),
  "jwt.userClaim": text({
    default: "sub",
    lengthMin: 1,
    lengthMax: 255,
    doc: "Claim with the user's name. Rules name this user as `user:oidc:NAME`.",
  }),
  "jwt.rolesClaim": text({
    default: "groups",
    lengthMax: 255,
    doc: "Claim with the user's roles. Rules name such a role as `role:oidc:NAME`.",
  }),
  "jwt.missingRoles": choice({
    default: "unknown",
    of: ["unknown", "none"],
    doc:
      "What a JWT without `jwt.rolesClaim` means. unknown: the user may have any role, " +
      "so the denials of all roles apply. none: the user has no role; " +
      "use it only if the provider always sends the roles that a user has.",
  }),
  "jwt.clientId": text({
    default: "",
    lengthMax: 2_048,
    doc: "Client id of the console at the provider. With it, the console offers a login by redirect.",
  }),
  "jwt.clientSecretFile": file("File with the secret of `jwt.clientId`, if the provider requires one."),
  "jwt.scopes": text({
    default: "profile email",
    lengthMax: 2_048,
    doc: "Scopes that the console requests besides `openid`, separated by spaces.",
  }),
  "jwt.loginParameters": text({
    default: "",
    lengthMax: 2_048,
    doc: "Further parameters for the provider's login page, such as `access_type=offline&prompt=consent`.",
  }),
  "proxy.addresses": textList({
    accepts: "IP address or CIDR range, …",
    problemOf: (item) => (parseRange(item) ? undefined : "is not an IP address or a range such as 10.0.0.0/24"),
    doc: "Load balancers whose connections must begin with a header of the PROXY protocol, version 1 or 2.",
  }),
  "proxy.ports": textList({
    accepts: "name, …",
    // The names depend on the installed protocols, so security-contradictions.ts checks them.
    problemOf: () => undefined,
    doc: "Ports to which `proxy.addresses` applies, such as `mqtt,amqp`. Without it, all but the port for brokers.",
  }),
  "audit.file": file(
    "File to which the audit log is appended. " +
      "Without it, the lines are part of the broker's log while `auth.mode` is not off.",
  ),
  "security.required": yesOrNo({
    default: false,
    doc: "Whether the broker refuses to start without required TLS and required logins.",
  }),
} as const;
