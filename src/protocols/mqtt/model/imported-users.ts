/**
 * Users from Mosquitto have this role. It carries the patterns of the ACL file, which must not reach the cluster's
 * other users, and tells a repeated import its own users from others with the same name.
 */
export const IMPORTED_ROLE = "mosquitto";

/** Takes the place of `IMPORTED_ROLE` for a name with `+` or `#`, to which Mosquitto applies no pattern at all. */
const ROLE_WITHOUT_PATTERNS = "mosquitto.no-patterns";

export const importedRoleOf = (user: string): string => (/[+#]/.test(user) ? ROLE_WITHOUT_PATTERNS : IMPORTED_ROLE);

/** Each user costs a key derivation of several milliseconds. */
export const IMPORTED_USERS_PER_REQUEST = 100;
