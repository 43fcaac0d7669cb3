/** The settings of a listener whose TLS and login may differ from those of the broker's other ports. */
import { choice, type Setting, text } from "./kinds.ts";

/** Kafka's name for the user of clients without a login. */
export const ANONYMOUS_USER = "ANONYMOUS";

export interface ListenerSecurity {
  readonly tls: "default" | "require" | "off";
  /** Both are empty, or neither is. */
  readonly certFile: string;
  readonly keyFile: string;
  readonly login: "default" | "required" | "anonymous";
}

export type SecurityNames = Readonly<Record<keyof ListenerSecurity, string>>;

/** Returns the names of the settings, which begin with `prefix`. */
export const securityNames = (prefix: string): SecurityNames => ({
  tls: `${prefix}Tls`,
  certFile: `${prefix}CertFile`,
  keyFile: `${prefix}KeyFile`,
  login: `${prefix}Login`,
});

export function securitySettingsOf(name: string, protocol: string): Record<string, Setting<string>> {
  const keys = securityNames(name);
  const file = (doc: string): Setting<string> => text({ default: "", lengthMax: 4_096, doc });
  return {
    [keys.tls]: choice({
      default: "default",
      of: ["default", "require", "off"],
      doc: "TLS on this listener. default: as on the other ports. off: none, and passwords are accepted without it.",
    }),
    [keys.certFile]: file("PEM file with a certificate for this listener, of any authority. It then requires TLS."),
    [keys.keyFile]: file(`PEM file with the private key of \`${protocol}.${keys.certFile}\`.`),
    [keys.login]: choice({
      default: "default",
      of: ["default", "required", "anonymous"],
      doc:
        "Logins on this listener. default: as `auth.mode` says. " +
        `anonymous: a client without credentials has the rules of \`user:${ANONYMOUS_USER}\`.`,
    }),
  };
}
