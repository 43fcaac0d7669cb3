import { splitBasic } from "../../../base/access/basic-credentials.ts";
import { type Credentials, credentialsRefused } from "../../security/logins/login.ts";
import { bearerCredentials, type LoginMessages } from "../../security/logins/login-policy.ts";
import type { ActiveCall } from "./active-call.ts";

export const LOGIN_MESSAGES: LoginMessages = {
  credentialsRequired:
    "this broker requires a login; " +
    'connect with a password, an API token, a JWT or a client certificate, or run "quire login"',
  encryptionRequired:
    "this broker accepts and creates passwords and tokens only on connections with TLS; " +
    "connect with TLS, or set auth.allowPlaintext on the brokers",
};

const BASIC = /^basic +([a-z0-9+/]+={0,2})$/i;
const BEARER = /^bearer +(\S+)$/i;

/** Returns a function that parses the header `authorization`; undefined if the call has none. */
export function secretOf({ headers }: ActiveCall): (() => Credentials) | undefined {
  const [header] = headers.get("authorization");
  return header === undefined ? undefined : () => parseAuthorization(header.toString());
}

/** Parses the header by RFC 7617 and RFC 6750. */
function parseAuthorization(header: string): Credentials {
  const secret = BEARER.exec(header)?.[1];
  if (secret !== undefined) return bearerCredentials(secret);
  const basic = splitBasic(Buffer.from(BASIC.exec(header)?.[1] ?? "", "base64").toString());
  if (basic !== undefined) return { kind: "password", ...basic };
  throw credentialsRefused(
    "the header authorization is malformed; " +
      'send "Basic " and user:password in Base64, or "Bearer " and an API token or a JWT',
  );
}
