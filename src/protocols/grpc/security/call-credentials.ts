import { TOKEN_PREFIX } from "../../../security/logins/api-token.js";
import { type Credentials, certificateOf, credentialsRefused } from "../../../security/logins/login.js";
import type { ActiveCall } from "../active-call.js";
import { encryptionRequired } from "./refuse-plaintext-secrets.js";

const BASIC = /^basic +([a-z0-9+/]+={0,2})$/i;
const BEARER = /^bearer +(\S+)$/i;

/**
 * Returns the credentials of a call; undefined if it has none. The header `authorization` has priority over a client certificate.
 * @throws QuireError ENCRYPTION_REQUIRED, CREDENTIALS_REFUSED, CREDENTIALS_EXPIRED
 */
export function credentialsOf({ headers, connection }: ActiveCall, { allowPlaintext }: { readonly allowPlaintext: boolean }): Credentials | undefined {
  const [header] = headers.get("authorization");
  if (header !== undefined) {
    if (!connection.isEncrypted && !allowPlaintext) throw encryptionRequired();
    return parseAuthorization(header.toString());
  }
  return certificateOf(connection);
}

/** Parses the header by RFC 7617 and RFC 6750. */
function parseAuthorization(header: string): Credentials {
  const secret = BEARER.exec(header)?.[1];
  if (secret !== undefined) return { kind: secret.startsWith(TOKEN_PREFIX) ? "token" : "jwt", secret };
  const text = Buffer.from(BASIC.exec(header)?.[1] ?? "", "base64").toString();
  const colon = text.indexOf(":");
  if (colon >= 0) return { kind: "password", user: text.slice(0, colon), password: text.slice(colon + 1) };
  throw credentialsRefused('the header authorization is malformed; send "Basic " and user:password in Base64, or "Bearer " and an API token or a JWT');
}
