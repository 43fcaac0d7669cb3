/**
 * The names of users and roles. A stored name never has the prefix of the names that come from JWTs or from the
 * authorities of fleets.
 */

import { accessLimits } from "../limits.ts";

/** The beginning of the names of users and roles that come from JWTs. */
export const JWT_PREFIX = "oidc:";

/**
 * A device is the user `device:FLEET:NAME` with the role `device:FLEET`. NAME is the common name in a certificate from
 * the fleet's authority.
 */
export const DEVICE_PREFIX = "device:";

const PLAIN_NAME = /^[a-z0-9._@-]+$/;
/** `*` stands for all users. `%` begins the placeholders of rules, and the escaped colon in Basic credentials. */
const USER_NAME = /^(?! )(?:(?![*%])[ -~\p{L}\p{M}\p{N}])+(?<! )$/u;
/**
 * Besides the prefixes of names and principals, `:` begins the owners of the brokers' producers, and `(` begins labels
 * such as `(brokers)`. Case is ignored, so that a mistyped principal is refused instead of naming nobody.
 */
const RESERVED_START = /^(?:[:(]|(?:oidc|device|role|user):)/i;
/**
 * No control characters and no halves of characters. A final `*` is excluded, because a rule with such a name would
 * look like a pattern, and be none.
 */
const PROVIDER_NAME = /^[^\p{Cc}\p{Cs}]+(?<!\*)$/u;

/** Describe the valid names in messages. */
export const PLAIN_NAMES = `1 to ${accessLimits.nameLength} characters from a-z 0-9 . _ - @`;
export const STORED_NAMES =
  `1 to ${accessLimits.nameLength} bytes of letters, digits, inner spaces and ASCII punctuation except * and %, ` +
  'not beginning with ":", "(", "oidc:", "device:", "role:" or "user:"';

/** Whether a stored role or a fleet can have this name. */
export const isPlainName = (name: string): boolean => name.length <= accessLimits.nameLength && PLAIN_NAME.test(name);

/** Whether a stored user can have this name. Names are compared exactly, including their case. */
export const isStoredName = (name: string): boolean =>
  Buffer.byteLength(name) <= accessLimits.nameLength && USER_NAME.test(name) && !RESERVED_START.test(name);

/** Whether `name` is `JWT_PREFIX` and a valid name of an OpenID Connect provider. */
export function isJwtName(name: string): boolean {
  const rest = name.slice(JWT_PREFIX.length);
  return (
    name.startsWith(JWT_PREFIX) && Buffer.byteLength(rest) <= accessLimits.jwtNameBytes && PROVIDER_NAME.test(rest)
  );
}

/** Returns the name of a user as its JWT or certificate has it. */
export function ownNameOf(user: string): string {
  if (user.startsWith(DEVICE_PREFIX)) return user.slice(user.indexOf(":", DEVICE_PREFIX.length) + 1);
  return user.startsWith(JWT_PREFIX) ? user.slice(JWT_PREFIX.length) : user;
}

/** Whether `name` is the role of a fleet, or one of its devices. */
export function isDeviceName(name: string): boolean {
  if (!name.startsWith(DEVICE_PREFIX)) return false;
  const [fleet = "", ...own] = name.slice(DEVICE_PREFIX.length).split(":");
  return isPlainName(fleet) && (own.length === 0 || isJwtName(JWT_PREFIX + own.join(":")));
}

/** Whether a rule or a quota can name this user. */
export const isAnyName = (name: string): boolean => isStoredName(name) || isJwtName(name) || isDeviceName(name);

/** Whether a rule can name this role. */
export const isAnyRole = (name: string): boolean => isPlainName(name) || isJwtName(name) || isDeviceName(name);

/** Whether a quota can name this client id. */
export const isClientId = (id: string): boolean =>
  id.length <= accessLimits.clientIdLength && /^[\x20-\x7e]*$/.test(id);
