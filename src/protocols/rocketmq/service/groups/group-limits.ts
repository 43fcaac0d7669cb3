import { assert } from "../../../../base/assert.ts";
import { KIB, MIB } from "../../../../base/limits.ts";

/** Clients trust a lock for 30 s after an answer, for which they wait for 1 s. */
const TRUSTED_MS = 31_000;

export const groupLimits = {
  /** A member leaves after this time without a heartbeat. Clients send one every 30 s. */
  sessionMs: 120_000,
  /** A lock ends this long after its last renewal. Clients renew every 20 s. */
  lockMs: 60_000,
  /** Replaces `lockMs` after an unlock that may be older than the last renewal. */
  doubtedLockMs: 35_000,
  clientIdLength: 255,
  /** The subscriptions of one member, with their filters. */
  detailsBytes: 128 * KIB,
  groupsPerConnection: 1_000,
  queuesPerRequest: 10_000,
  /** The requests of a group that wait at its coordinator. */
  waitingBytes: 16 * MIB,
  /** The requests that share one change of the metadata. */
  changeBytes: MIB / 2,
} as const;

assert(TRUSTED_MS < groupLimits.doubtedLockMs, "a lock outlasts the trust of its owner");
assert(groupLimits.doubtedLockMs < groupLimits.lockMs, "an unlock never prolongs a lock");
