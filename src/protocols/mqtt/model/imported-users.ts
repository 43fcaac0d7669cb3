/**
 * Every user from Mosquitto has this role. It carries the patterns of the ACL file, which must not reach the cluster's
 * other users, and tells a repeated import its own users from others with the same name.
 */
export const IMPORTED_ROLE = "mosquitto";

/** Each user costs a key derivation of several milliseconds. */
export const IMPORTED_USERS_PER_REQUEST = 100;
