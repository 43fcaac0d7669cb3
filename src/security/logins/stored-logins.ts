/**
 * Compares credentials with the users in this broker's copy of the metadata. A login refers to ids and not to names, so a user that is deleted and created
 * again does not inherit it.
 */
import { JWT_PREFIX } from "../../base/access/access-names.js";
import type { IdentityView, StoredPassword } from "../../cluster/access-info.js";
import { hashOfToken, idOfToken } from "./api-token.js";
import { type CertificateCredentials, credentialsExpired, credentialsRefused, type Login } from "./login.js";
import { isSameSecret } from "./same-secret.js";

export interface Identities {
  readonly access: IdentityView;
  readonly administrators: ReadonlySet<string>;
  readonly nowMs: () => number;
}

/** Returns the passwords with which a user can log in now. */
export function validPasswords({ access, nowMs }: Identities, name: string): StoredPassword[] {
  const { password, formerPassword } = access.user(name) ?? {};
  const valid = password === undefined ? [] : [password];
  return formerPassword !== undefined && nowMs() < formerPassword.untilMs ? [...valid, formerPassword] : valid;
}

/** Returns the `Login.key` for a password. */
export const passwordKey = (passwordId: number): string => `password ${passwordId}`;

/** @param isPresented whether a stored password is the one that the client has presented */
export function passwordLogin(identities: Identities, user: string, isPresented: (password: StoredPassword) => boolean): Login | undefined {
  const { access } = identities;
  const passwordId = validPasswords(identities, user).find(isPresented)?.id;
  if (passwordId === undefined) return undefined;
  // A new user with the same name has a higher `passwordIdMin`, because ids only rise.
  const isRevoked = (): boolean => passwordId < (access.user(user)?.passwordIdMin ?? Number.POSITIVE_INFINITY);
  return {
    user,
    credential: "password",
    key: passwordKey(passwordId),
    refusal: () => (isRevoked() ? credentialsRefused(`the password of user ${user} was changed, or the user was deleted; log in again`) : undefined),
  };
}

export function tokenLogin({ access, nowMs }: Identities, secret: string): Login | undefined {
  const tokenId = idOfToken(secret);
  if (tokenId === undefined) return undefined;
  const hash = hashOfToken(secret);
  const user = access.userOfToken(tokenId);
  const token = user?.tokens.find(({ id }) => id === tokenId);
  if (user === undefined || token === undefined || !isSameSecret(token.hash, hash)) return undefined;
  const { expiresMs } = token;
  return {
    user: user.name,
    credential: "token",
    tokenId,
    ...(expiresMs > 0 && { expiresMs }),
    key: `token ${tokenId}`,
    refusal() {
      if (expiresMs > 0 && nowMs() >= expiresMs) return credentialsExpired(`API token ${tokenId}`, expiresMs, 'create a new one with "quire token create"');
      return access.userOfToken(tokenId) === undefined ? credentialsRefused(`API token ${tokenId} was revoked; use another one`) : undefined;
    },
  };
}

export function certificateLogin({ access, administrators, nowMs }: Identities, { user, expiresMs }: CertificateCredentials): Login | undefined {
  // An administrator from the OpenID Connect provider logs in only with a JWT.
  const isAdministrator = administrators.has(user) && !user.startsWith(JWT_PREFIX);
  const userId = isAdministrator ? 0 : access.user(user)?.id;
  if (userId === undefined) return undefined;
  return {
    user,
    credential: "certificate",
    key: `certificate ${userId}`,
    refusal() {
      if (nowMs() >= expiresMs) return credentialsExpired(`the certificate of user ${user}`, expiresMs, "renew it, and connect again");
      return isAdministrator || access.user(user)?.id === userId ? undefined : credentialsRefused(`user ${user} was deleted, which revokes its certificate`);
    },
  };
}
