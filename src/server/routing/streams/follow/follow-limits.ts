import { assert } from "../../../../base/assert.ts";
import { limits, MIB } from "../../../../base/limits.ts";

export const followLimits = {
  /** The batches in the windows of all feeds of a broker. */
  memoryBytes: 64 * MIB,
  /**
   * Feeds read ahead only while less than this is unread or on its way. The rest of the memory is for readers that are
   * close behind others.
   */
  unreadBytes: 32 * MIB,
  /** The window of one feed. A reader that is further behind the first one gets a feed of its own. */
  windowBytes: 8 * MIB,
  /** How far a feed reads ahead of its first reader. */
  readAheadBytes: 2 * MIB,
  /** The age at which batches leave a window, so that stalled readers give their memory back. */
  windowMs: 10_000,
  /** The approximate memory of a batch without its body. */
  batchOverheadBytes: 256,
  /**
   * The partitions of one topic whose backlog a reader requests at a time. More would leave the windows before a slow
   * reader takes them.
   */
  fetches: 8,
  /** A request for a backlog stops counting after this time, so that a stalled partition holds up no other. */
  fetchMs: 100,
  retryDelayMsMin: 10,
  retryDelayMsMax: 1_000,
  /**
   * After this time without a partition's leader and without a controller, a broker assumes that it is cut off, and
   * lets its clients try another one.
   */
  cutOffMs: 15_000,
  /** The same for a client with a rack, also with a controller. It is longer than an election. */
  rackCutOffMs: 5_000,
} as const;

assert(
  followLimits.readAheadBytes + 2 * limits.batchBytes < followLimits.windowBytes,
  "a window has room for its unread batches",
);
assert(
  followLimits.unreadBytes + followLimits.windowBytes < followLimits.memoryBytes,
  "reading ahead leaves room for a whole window",
);
