import { assert } from "../../../../base/assert.ts";
import { KIB, MIB } from "../../../../base/limits.ts";
import { mqttLimits } from "../../model/mqtt-limits.ts";

/** Only leaders apply these limits, so a change needs no feature level. */
export const retainedLimits = {
  /**
   * The messages of a partition, and the size of its `NameTable`. At either limit, only the names in the table accept
   * messages.
   */
  messages: 2_000_000,
  tableBytes: 96 * MIB,
  /** An entry ends at this size, because the lookup of one message reads its whole entry. */
  entryBytes: 16 * KIB,
  /** The records that are scanned, and the messages that are carried, for one commit. */
  stepBytes: 512 * KIB,
  /** The rows that a page or a background task examines in one turn of the event loop. */
  sliceRows: 2_000,
  pageBytes: 256 * KIB,
  pageEntries: 128,
  /** The simultaneous reads of a partition's entries. */
  reads: 8,
  /** New records wait this long for others, unless a request needs them. */
  lingerMs: 25,
  /** A scan without a change is stored after this many bytes. A new leader repeats at most that much. */
  checkpointBytes: 16 * MIB,
  sweepMs: 10_000,
  /** The minimum time for which a deleted or expired message keeps its row. */
  deletedMs: 60_000,
  /** A request waits this long for a move, and then answers that it continues. */
  moveWaitMs: 2_000,
} as const;

assert(retainedLimits.deletedMs > 2 * mqttLimits.requestMs, "a deletion outlasts the repetitions of a move");
assert(2 * retainedLimits.moveWaitMs < mqttLimits.requestMs, "a request outlasts its wait for a move");
