/**
 * The feature level of a cluster selects the formats that it writes. Every broker announces the newest level that it
 * supports. The level can rise when all of them support the next one. Until then, each can be rolled back.
 */

/** Messages and stored data without a level have this one. */
export const FIRST_FEATURE_LEVEL = 1;
/** A broker serves only at this level or above, and links only to brokers that support it. */
export const FEATURE_LEVEL_MIN = 11;
export const NEWEST_FEATURE_LEVEL = 11;
