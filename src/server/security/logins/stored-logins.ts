/**
 * Compares credentials with the users in this broker's copy of the metadata. A login refers to ids and not to names, so
 * a user that is deleted and created again does not inherit it.
 */
import { JWT_PREFIX } from "../../../base/access/access-names.ts";
import type { IdentityView, StoredPassword, StoredToken } from "../../../core/cluster/access-info.ts";
import { hashOfToken, idOfToken } from "./api-token.ts";
import {
  type CertificateCredentials,
  credentialsExpired,
  credentialsRefused,
  type Login,
  type SignedCredentials,
} from "./login.ts";
import { isSameSecret } from "./same-secret.ts";

/**
 * Most RocketMQ clients sign their local time and mark it as UTC. Time zones reach from UTC−12 to UTC+14, and a clock
 * may be 15 minutes off.
 */
const SIGNED_BEHIND_MS_MAX = (12 * 60 + 15) * 60_000;
const SIGNED_AHEAD_MS_MAX = (14 * 60 + 15) * 60_000;

const API_TOKEN = { noun: "API token", command: "quire token create" };
const ACCESS_KEY = { noun: "access key", command: "quire token create --access-key" };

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
export function passwordLogin(
  identities: Identities,
  user: string,
  isPresented: (password: StoredPassword) => boolean,
): Login | undefined {
  const { access } = identities;
  const passwordId = validPasswords(identities, user).find(isPresented)?.id;
  if (passwordId === undefined) return undefined;
  // A new user with the same name has a higher `passwordIdMin`, because ids only rise.
  const isRevoked = (): boolean => passwordId < (access.user(user)?.passwordIdMin ?? Number.POSITIVE_INFINITY);
  return {
    user,
    credential: "password",
    key: passwordKey(passwordId),
    refusal: () =>
      isRevoked()
        ? credentialsRefused(`the password of user ${user} was changed, or the user was deleted; log in again`)
        : undefined,
  };
}

export function tokenLogin(identities: Identities, secret: string): Login | undefined {
  const tokenId = idOfToken(secret);
  if (tokenId === undefined) return undefined;
  const hash = hashOfToken(secret);
  return storedTokenLogin(identities, tokenId, (token) => isSameSecret(token.hash, hash));
}

/**
 * Checks the signature of an access key. The signed time counts only at the start of a call, so a stream outlives its
 * signature. Each call costs one HMAC, and nothing is cached.
 *
 * An access key is a token that stores its secret instead of a hash, so both share lists, expiry, revocation and the
 * credential kind `token`.
 */
export function accessKeyLogin(
  identities: Identities,
  { id, signedMs, isSignedWith }: SignedCredentials,
): Login | undefined {
  const login = storedTokenLogin(identities, id, ({ secret }) => secret !== undefined && isSignedWith(secret));
  const nowMs = identities.nowMs();
  if (login === undefined || signedMs === undefined) return login;
  if (signedMs >= nowMs - SIGNED_BEHIND_MS_MAX && signedMs <= nowMs + SIGNED_AHEAD_MS_MAX) return login;
  const [signed, now] = [signedMs, nowMs].map((ms) => new Date(ms).toISOString());
  const message =
    `the call was signed at ${signed}, which is further from the cluster's time ${now} than any time zone; ` +
    "correct the client's clock";
  return { ...login, refusal: () => credentialsRefused(message) };
}

function storedTokenLogin(
  { access, nowMs }: Identities,
  tokenId: string,
  isPresented: (token: StoredToken) => boolean,
): Login | undefined {
  const user = access.userOfToken(tokenId);
  const token = user?.tokens.find(({ id }) => id === tokenId);
  if (user === undefined || token === undefined || !isPresented(token)) return undefined;
  const { expiresMs } = token;
  const { noun, command } = token.secret === undefined ? API_TOKEN : ACCESS_KEY;
  return {
    user: user.name,
    credential: "token",
    tokenId,
    ...(expiresMs > 0 && { expiresMs }),
    key: `token ${tokenId}`,
    refusal() {
      if (expiresMs > 0 && nowMs() >= expiresMs)
        return credentialsExpired(`${noun} ${tokenId}`, expiresMs, `create a new one with "${command}"`);
      return access.userOfToken(tokenId) === undefined
        ? credentialsRefused(`${noun} ${tokenId} was revoked; use another one`)
        : undefined;
    },
  };
}

export function certificateLogin(
  { access, administrators, nowMs }: Identities,
  { user, expiresMs, subject }: CertificateCredentials,
): Login | undefined {
  // An administrator from the OpenID Connect provider logs in only with a JWT.
  const isAdministrator = administrators.has(user) && !user.startsWith(JWT_PREFIX);
  const userId = isAdministrator ? 0 : access.user(user)?.id;
  if (userId === undefined) return undefined;
  return {
    user,
    credential: "certificate",
    ...(subject !== undefined && { subject }),
    key: `certificate ${userId}`,
    refusal() {
      if (nowMs() >= expiresMs)
        return credentialsExpired(`the certificate of user ${user}`, expiresMs, "renew it, and connect again");
      return isAdministrator || access.user(user)?.id === userId
        ? undefined
        : credentialsRefused(`user ${user} was deleted, which revokes its certificate`);
    },
  };
}
