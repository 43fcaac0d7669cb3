/**
 * The names of users and roles. Stored names contain no colon, so they differ from all names that come from JWTs or
 * from the authorities of fleets.
 */
import { accessLimits } from "../limits.js";

/** The beginning of the names of users and roles that come from JWTs. */
export const JWT_PREFIX = "oidc:";

/**
 * A device is the user `device:FLEET:NAME` with the role `device:FLEET`. NAME is the common name in a certificate from
 * the fleet's authority.
 */
export const DEVICE_PREFIX = "device:";

const STORED_NAME = /^[a-z0-9._@-]+$/;
/**
 * No control characters and no halves of characters. A final `*` is excluded, because a rule with such a name would
 * look like a pattern, and be none.
 */
const PROVIDER_NAME = /^[^\p{Cc}\p{Cs}]+(?<!\*)$/u;

export const isStoredName = (name: string): boolean => name.length <= accessLimits.nameLength && STORED_NAME.test(name);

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
  return isStoredName(fleet) && (own.length === 0 || isJwtName(JWT_PREFIX + own.join(":")));
}

/** Whether a rule or a quota can name this user or role. */
export const isAnyName = (name: string): boolean => isStoredName(name) || isJwtName(name) || isDeviceName(name);

/** Whether a quota can name this client id. */
export const isClientId = (id: string): boolean =>
  id.length <= accessLimits.clientIdLength && /^[\x20-\x7e]*$/.test(id);
