/** The topic in which the replies to the requests of another topic arrive. Clients create it. */

export const REPLY_SUFFIX = ".replies";

/** Requesters read replies as they arrive, so these must only outlast a lost connection. */
export const REPLY_RETENTION_MS = 3_600_000;
