/**
 * Finds settings of security that cannot work together, or that promise a protection which the broker would not have.
 */

import { DEVICE_PREFIX } from "../../base/access/access-names.ts";
import { isLoopbackHost } from "../../base/address.ts";
import { ANONYMOUS_USER, securityNames } from "../../base/settings/listener-security.ts";
import { type ConfiguredListener, listenersOn } from "./listeners.ts";
import { portsOf } from "./ports-of.ts";
import type { Resolved } from "./settings.ts";

const SET_TLS = "set tls.certFile, tls.keyFile and tls.caFile (`quire certs --help` says how to make them)";

export const securityContradictions = (resolved: Resolved): string[] => [
  ...tls(resolved),
  ...logins(resolved),
  ...jwt(resolved),
  ...fleets(resolved),
  ...proxy(resolved),
  ...listenersOn(resolved.config).flatMap((listener) => ownSecurity(resolved, listener)),
  ...resolved.config.protocols.flatMap((protocol) => protocol.contradictions?.(resolved.config) ?? []),
  ...required(resolved),
];

function proxy({ config }: Resolved): string[] {
  const { addresses, ports } = config.proxy;
  if (ports.length === 0) return [];
  if (addresses.length === 0) return ["proxy.ports is set, but no load balancer is listed; set proxy.addresses"];
  const names = Object.keys(portsOf(config)).filter((name) => name !== "peer");
  return ports
    .filter((name) => !names.includes(name))
    .map((name) => `proxy.ports has ${name}, which is no port for clients; choose from ${names.join(", ")}`);
}

function ownSecurity({ config }: Resolved, { protocol, name, security: own }: ConfiguredListener): string[] {
  if (own === undefined) return [];
  const names = securityNames(`${protocol}.${name}`);
  const hasCertificate = own.certFile !== "" || config.tls.certFile !== "";
  const problems: [boolean, string][] = [
    [(own.certFile === "") !== (own.keyFile === ""), `set both ${names.certFile} and ${names.keyFile}, or neither`],
    [own.tls === "off" && own.certFile !== "", `${names.tls} is off, but ${names.certFile} is set; remove one`],
    [
      own.tls === "require" && !hasCertificate,
      `${names.tls} is require, but there is no certificate; set ${names.certFile}`,
    ],
    [
      own.login !== "default" && config.auth.mode === "off",
      `${names.login} is ${own.login}, but auth.mode is off, so no rule would apply; set it to optional or required`,
    ],
    [
      own.login === "anonymous" && config.auth.administrators.includes(ANONYMOUS_USER),
      `${names.login} is anonymous, and auth.administrators has ${ANONYMOUS_USER}; give that user rules instead`,
    ],
    [own.tls === "off" && config.security.required, `security.required is true, but ${names.tls} is off; remove one`],
    [
      own.login === "anonymous" && config.security.required,
      `security.required is true, but ${names.login} admits clients without a login; remove one`,
    ],
  ];
  return problems.flatMap(([applies, problem]) => (applies ? problem : []));
}

function tls({ config: { tls: files }, origins }: Resolved): string[] {
  const missing = (["certFile", "keyFile", "caFile"] as const)
    .filter((name) => files[name] === "")
    .map((name) => `tls.${name}`);
  if (missing.length === 0) return [];
  if (missing.length < 3)
    return [`TLS needs a certificate, its key and the authority of the brokers; also set ${missing.join(" and ")}`];
  const problems: string[] = [];
  if (files.clientCaFile !== "")
    problems.push(`tls.clientCaFile is set, but users can show certificates only with TLS; ${SET_TLS}`);
  if (origins["tls.mode"] !== "default" && files.mode !== "allow")
    problems.push(`tls.mode is ${files.mode}, but this broker has no certificate; ${SET_TLS}`);
  return problems;
}

function logins({ config }: Resolved): string[] {
  const { mode, allowPlaintext } = config.auth;
  if (mode === "off" || allowPlaintext || config.tls.certFile !== "") return [];
  return [
    `auth.mode is ${mode}, but nobody can log in, because credentials need TLS; ` +
      `${SET_TLS}, or auth.allowPlaintext to true if the network encrypts`,
  ];
}

function fleets({ config: { tls: files, auth } }: Resolved): string[] {
  const problems = auth.administrators
    .filter((name) => name.startsWith(DEVICE_PREFIX))
    .map(
      (name) =>
        `auth.administrators has ${name}, ` +
        "so the authority of a fleet could issue an administrator's certificate; remove it",
    );
  if (files.deviceCaFiles.length > 0 && files.certFile === "")
    problems.push(`tls.deviceCaFiles is set, but devices can show certificates only with TLS; ${SET_TLS}`);
  return problems;
}

function jwt({ config }: Resolved): string[] {
  const { issuer, audience, keysUrl, clientId, clientSecretFile } = config.jwt;
  if (issuer === "") {
    const needless = (["audience", "keysUrl", "clientId", "clientSecretFile"] as const).filter(
      (name) => config.jwt[name] !== "",
    );
    return needless.map(
      (name) => `jwt.${name} is set, but no JWT is accepted without jwt.issuer; set it to the URL of the provider`,
    );
  }
  return [
    ...(audience === ""
      ? [
          "jwt.issuer is set without jwt.audience, so JWTs for any other program would log in; " +
            "set jwt.audience to Quire's name at the provider",
        ]
      : []),
    ...(clientSecretFile !== "" && clientId === ""
      ? ["jwt.clientSecretFile is set without jwt.clientId; set it to the console's id at the provider"]
      : []),
    ...urlProblems("jwt.issuer", issuer),
    ...(keysUrl === "" ? [] : urlProblems("jwt.keysUrl", keysUrl)),
  ];
}

function urlProblems(name: string, text: string): string[] {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url?.protocol === "https:") return [];
  if (url?.protocol !== "http:")
    return [`${name} is ${JSON.stringify(text)}, which is not a URL such as https://login.example`];
  return isLoopbackHost(url.hostname)
    ? []
    : [`${name} is ${text}, so the provider's keys could be replaced on their way; use https:`];
}

function required({ config: { security, tls: files, auth } }: Resolved): string[] {
  if (!security.required) return [];
  const problems: string[] = [];
  if (files.certFile === "") problems.push(`this broker has no certificate; ${SET_TLS}`);
  else if (files.mode !== "require") problems.push(`tls.mode is ${files.mode}; set it to require`);
  if (auth.mode !== "required") problems.push(`auth.mode is ${auth.mode}; set it to required`);
  return problems.map((problem) => `security.required is true, but ${problem}`);
}
