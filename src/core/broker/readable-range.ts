import { QuireError } from "../../base/errors.ts";
import type { Offset } from "../../base/ids.ts";
import type { TopicPartition } from "../cluster/view.ts";
import type { Replica } from "../replica/replica-ports.ts";
import { ChunkDirectory } from "./compaction/chunk-directory.ts";
import type { OffsetRange } from "./data-plane-port.ts";
import { OffsetSet } from "./formats/offset-set.ts";
import { findState } from "./partition/partition-state.ts";
import { TierState } from "./tiers/state/tier-state.ts";
import { AbortedOffsets } from "./transactions/participant/aborted-offsets.ts";
import { OpenTransactions } from "./transactions/participant/open-transactions.ts";

/** Returns the offset before which records are read from chunks; 0 if the partition was never compacted. */
export const compactedOffset = (replica: Pick<Replica, "machine">): number =>
  findState(replica, ChunkDirectory)?.compactedTo ?? 0;

/** Returns the first offset that was not trimmed and is still in the log, in the object store or in a chunk. */
export function earliestOffset(replica: Replica): Offset {
  const { logStartOffset, log } = replica;
  if (log.startOffset <= logStartOffset) return logStartOffset;
  const start = Math.min(
    log.startOffset,
    findState(replica, TierState)?.parts[0]?.startOffset ?? log.startOffset,
  ) as Offset;
  return start > logStartOffset && start > compactedOffset(replica) ? start : logStartOffset;
}

/**
 * Returns the offset after the last record that consumers can read: the first offset of the oldest open transaction, or
 * else the high watermark. Code that checks whether an offset exists uses `highWatermark` itself.
 */
export const readableOffset = (replica: Replica): Offset =>
  Math.min(
    replica.highWatermark,
    findState(replica, OpenTransactions)?.firstUnreadableOffset() ?? Number.POSITIVE_INFINITY,
  ) as Offset;

export const offsetRange = (replica: Replica): OffsetRange => ({
  logStartOffset: earliestOffset(replica),
  readableOffset: readableOffset(replica),
  highWatermark: replica.highWatermark,
});

/** @throws QuireError OFFSET_OUT_OF_RANGE, with `remedy` at the end of its message */
export function checkInRange({ topic, partition }: TopicPartition, replica: Replica, offset: Offset): void {
  const earliest = earliestOffset(replica);
  const latest = replica.highWatermark;
  if (offset >= earliest && offset <= latest) return;
  throw new QuireError(
    "OFFSET_OUT_OF_RANGE",
    `${topic}/${partition} has offsets ${earliest} to ${latest}, not ${offset}; start at earliest or latest instead`,
    { details: { topic, partition, offset, earliest, latest, term: replica.term } },
  );
}

const NONE = new OffsetSet();

/**
 * Returns the offsets of the records of aborted transactions, and the gaps of a copy. Those of trimmed or compacted
 * records may be missing.
 */
export const abortedOffsets = (replica: Replica): Pick<OffsetSet, "has" | "count" | "nextGap"> =>
  findState(replica, AbortedOffsets) ?? NONE;

/** Returns how many offsets of a range have no record for consumers. Within a chunk, the number is an estimate. */
export const countAbsent = (replica: Replica, from: number, to: number): number =>
  (findState(replica, ChunkDirectory)?.countRemoved(from, to) ?? 0) +
  abortedOffsets(replica).count(Math.max(from, compactedOffset(replica)), to);
