import { type Offset, offset } from "../base/ids.js";
import type { Replica } from "../replica/replica-ports.js";
import { findState } from "./partition-state.js";
import { OffsetSet } from "./queues/state/offset-set.js";
import { AbortedOffsets } from "./transactions/participant/aborted-offsets.js";
import { OpenTransactions } from "./transactions/participant/open-transactions.js";

/** Returns the first offset that was not trimmed and is still in the log. */
export const earliestOffset = (replica: Replica): Offset => offset(Math.max(replica.logStartOffset, replica.log.startOffset));

/**
 * Returns the offset after the last record that consumers can read: the first offset of the oldest open transaction, or else the high watermark. Code that
 * checks whether an offset exists uses `highWatermark` itself.
 */
export const readableOffset = (replica: Replica): Offset =>
  Math.min(replica.highWatermark, findState(replica, OpenTransactions)?.firstUnreadableOffset() ?? Number.POSITIVE_INFINITY) as Offset;

const NONE = new OffsetSet();

/** Returns the offsets of the records of aborted transactions, and the gaps of a copy. The result is reliable only from the earliest offset on. */
export const abortedOffsets = (replica: Replica): Pick<OffsetSet, "has" | "count" | "nextGap"> => findState(replica, AbortedOffsets) ?? NONE;
