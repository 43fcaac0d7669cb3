/** Which credentials a broker asks for and accepts, in any protocol. */
import { QuireError, toQuireError } from "../../../base/errors.ts";
import { accessLimits } from "../../../base/limits.ts";
import { idOfToken, TOKEN_PREFIX } from "./api-token.ts";
import { type Credentials, certificateOf, type LoginConnection } from "./login.ts";
import type { Logins } from "./logins.ts";

export interface LoginPolicy {
  /** Undefined if `auth.mode` is off. */
  readonly logins: Logins | undefined;
  /** Whether a client without credentials is refused. Wrong credentials are always refused. */
  readonly isRequired: boolean;
  readonly allowPlaintext: boolean;
}

/** The messages of two refusals, whose remedies depend on the protocol. */
export interface LoginMessages {
  readonly credentialsRequired: string;
  readonly encryptionRequired: string;
}

type Security = Parameters<typeof certificateOf>[0] & { readonly isEncrypted: boolean };

export interface LoginAttempt {
  readonly security: Security;
  readonly messages: LoginMessages;
  /** Called only to report a refusal. */
  connection(): LoginConnection;
  /** Parses the secret that the client has sent. Undefined if it has sent none. */
  readonly readSecret: (() => Credentials) | undefined;
}

/** Whether passwords and tokens may travel on a connection, in either direction. */
export const acceptsSecrets = (
  { allowPlaintext }: Pick<LoginPolicy, "allowPlaintext">,
  { isEncrypted }: Pick<Security, "isEncrypted">,
): boolean => isEncrypted || allowPlaintext;

/**
 * Returns the credentials that `Logins` must check; undefined for a client that is admitted without a login. A secret
 * has priority over a client certificate. Refusals are audited.
 *
 * @throws QuireError ENCRYPTION_REQUIRED, CREDENTIALS_REQUIRED, CREDENTIALS_REFUSED, CREDENTIALS_EXPIRED
 */
export function credentialsToCheck(
  policy: LoginPolicy,
  { security, messages, connection, readSecret }: LoginAttempt,
): Credentials | undefined {
  try {
    if (readSecret !== undefined) {
      if (!acceptsSecrets(policy, security)) throw new QuireError("ENCRYPTION_REQUIRED", messages.encryptionRequired);
      return readSecret();
    }
    const certificate = certificateOf(security);
    if (certificate === undefined && policy.isRequired)
      throw new QuireError("CREDENTIALS_REQUIRED", messages.credentialsRequired);
    return certificate;
  } catch (thrown) {
    policy.logins?.reports.refusedUnchecked(toQuireError(thrown), undefined, connection());
    throw thrown;
  }
}

export const bearerCredentials = (secret: string): Credentials => ({
  kind: secret.startsWith(TOKEN_PREFIX) ? "token" : "jwt",
  secret,
});

/**
 * For protocols that have only a user name and a password. An API token takes the place of the password, and names its
 * user itself.
 */
export const passwordCredentials = (user: string, password: string): Credentials =>
  idOfToken(password) === undefined ? { kind: "password", user, password } : { kind: "token", secret: password };

/** Three parts in base64url, of which the first two are JSON objects. */
const JWT = /^ey[\w-]+\.ey[\w-]+\.[\w-]+$/;

/** Like `passwordCredentials`, for protocols that have no other place for a JWT. */
export const credentialsInPassword = (user: string, password: string): Credentials =>
  JWT.test(password) ? { kind: "jwt", secret: password } : passwordCredentials(user, password);

/** Ignores an id that no quota can name, because the broker would have to keep it in memory. */
export const boundedClientId = (id: string): string => (id.length <= accessLimits.clientIdLength ? id : "");
