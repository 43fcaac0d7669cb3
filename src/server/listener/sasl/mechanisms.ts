/** The mechanisms of SASL. Each turns the messages of a client into credentials, which `Logins` checks. */
import { credentialsRefused } from "../../security/logins/login.ts";
import { bearerCredentials, passwordCredentials } from "../../security/logins/login-policy.ts";
import type { Logins } from "../../security/logins/logins.ts";
import type { SaslExchange } from "./sasl-exchange.ts";
import { scramExchange } from "./scram-exchange.ts";

/** RFC 4616. @throws QuireError CREDENTIALS_REFUSED */
export function readPlain(message: string): { readonly user: string; readonly password: string } {
  const [actsAs, user, password, ...rest] = message.split("\0");
  if (user === undefined || password === undefined || rest.length > 0)
    throw credentialsRefused("the message of PLAIN is malformed");
  if (actsAs !== "" && actsAs !== user)
    throw credentialsRefused("a user cannot act as another one; leave the authorization id empty");
  return { user, password };
}

const plain: SaslExchange = (message) => {
  const { user, password } = readPlain(message);
  return { credentials: passwordCredentials(user, password) };
};

/** RFC 7628, with a JWT or an API token. */
const bearer: SaslExchange = (message) => {
  const field = message.split("\x01").find((pair) => pair.startsWith("auth="));
  const secret = /^auth=bearer +(\S+)$/i.exec(field ?? "")?.[1];
  if (secret === undefined) throw credentialsRefused("the message of OAUTHBEARER is malformed");
  return { credentials: bearerCredentials(secret) };
};

export const MECHANISMS: ReadonlyMap<string, (logins: Logins) => SaslExchange> = new Map([
  ["PLAIN", () => plain],
  ["SCRAM-SHA-256", (logins: Logins) => scramExchange("sha256", (user) => logins.scramParameters(user, "sha256"))],
  ["SCRAM-SHA-512", (logins: Logins) => scramExchange("sha512", (user) => logins.scramParameters(user, "sha512"))],
  ["OAUTHBEARER", () => bearer],
]);
