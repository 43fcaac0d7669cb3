import { unreachable } from "../../../base/assert.ts";
import { indexPlus, type NodeId, type Offset, offset, type Term } from "../../../base/ids.ts";
import { MIB } from "../../../base/limits.ts";
import { endOffsetOf, type Frame } from "../../../base/records/frame.ts";
import type { TopicPartition } from "../../cluster/view.ts";
import { EntryKind, type Replica } from "../../replica/replica-ports.ts";
import { ChunkDirectory } from "../compaction/chunk-directory.ts";
import { type Fragment, fragmentOfFrame } from "../compaction/fragments.ts";
import { findFragment } from "../compaction/read-chunk.ts";
import type { ConfirmedRange, Position, ReadTarget, TimeFrom } from "../data-plane-port.ts";
import type { RecordTimes } from "../formats/record-times.ts";
import { type ConfirmOptions, confirm } from "../partition/confirm-read.ts";
import { findState } from "../partition/partition-state.ts";
import {
  abortedOffsets,
  checkInRange,
  compactedOffset,
  earliestOffset,
  offsetRange,
  readableOffset,
} from "../readable-range.ts";
import { historyOf } from "../tiers/state/history-of.ts";
import { localStartOf, storedParts } from "../tiers/state/needs.ts";
import { findUnderstatedBatch, type TimeSearch, throwIfCancelled } from "./find-understated-batch.ts";
import { followedAt } from "./follower-reads.ts";
import { whileServed } from "./while-served.ts";

export interface ListOptions extends ConfirmOptions {
  readonly times: RecordTimes;
}

export interface ListedOffset {
  readonly offset: Offset;
  /**
   * The largest timestamp of the batch that a search by timestamp has found. Undefined for other positions, and if no
   * batch was found.
   */
  readonly timestampMs: number | undefined;
  readonly term: Term;
  /** Present if a follower has answered. */
  readonly leader?: NodeId;
}

/**
 * Returns the offset of a position. For `latest` and for timestamps, the answer is linearizable: it takes into account
 * all records that were committed before the call.
 */
export async function listOffset(
  options: ListOptions,
  at: ReadTarget,
  position: Position | TimeFrom,
  signal?: AbortSignal,
): Promise<ListedOffset> {
  if (position.kind === "offset") {
    const leader = followedAt(options.partitions, at, position.offset)?.replica.leader;
    if (leader) return { offset: position.offset, timestampMs: undefined, term: leader.term, leader: leader.nodeId };
  }
  const { replica } = options.partitions.serving(at);
  switch (position.kind) {
    case "earliest":
      return { offset: earliestOffset(replica), timestampMs: undefined, term: replica.term };
    case "latest":
      await confirm(options, at, replica);
      // Not the readable offset: an open transaction must not hide records that were acknowledged before the call.
      return { offset: replica.highWatermark, timestampMs: undefined, term: replica.term };
    case "offset":
      checkInRange(at, replica, position.offset);
      return { offset: position.offset, timestampMs: undefined, term: replica.term };
    case "timestamp": {
      await confirm(options, at, replica);
      const search = atTimestamp(options.times, at, replica, position, signal);
      const found = await whileServed(options.deadlines, () => options.partitions.serving(at), search);
      return { ...found, term: replica.term };
    }
    default:
      return unreachable(position);
  }
}

export async function confirmedRange(options: ConfirmOptions, at: TopicPartition): Promise<ConfirmedRange> {
  const { replica } = options.partitions.serving(at);
  await confirm(options, at, replica);
  const range = offsetRange(replica);
  const storedOffset = storedParts(replica).at(-1)?.endOffset;
  const localOffset = Math.max(range.logStartOffset, localStartOf(replica).offset);
  return { ...range, term: replica.term, ...(storedOffset !== undefined && { tiers: { localOffset, storedOffset } }) };
}

interface BoundedSearch extends TimeSearch {
  /** The offset after the last record that the caller may read. */
  readonly end: Offset;
}

async function atTimestamp(
  times: RecordTimes,
  { uncommitted = false }: ReadTarget,
  replica: Replica,
  { timestampMs, from = offset(0) }: TimeFrom,
  signal: AbortSignal | undefined,
): Promise<Omit<ListedOffset, "term">> {
  const end = uncommitted ? replica.highWatermark : readableOffset(replica);
  const start = offset(Math.max(from, earliestOffset(replica)));
  const search = { timestampMs, uncommitted, end, signal };
  const indexed = start < end ? await findBatch(replica, search, start) : undefined;
  const found =
    (await findUnderstatedBatch(times, replica, search, {
      from: start,
      to: Math.min(indexed?.baseOffset ?? end, end),
    })) ?? indexed;
  // The answer must not reveal records that consumers cannot read yet.
  if (found === undefined || found.baseOffset >= end) return { offset: end, timestampMs: undefined };
  return {
    offset: offset(Math.max(found.baseOffset, from, earliestOffset(replica))),
    timestampMs: found.maxTimestampMs,
  };
}

/**
 * Searches the chunks and then the batches after them. Compaction may move records from the latter to the former
 * meanwhile, and a trim may delete them.
 */
async function findBatch(replica: Replica, search: BoundedSearch, start: Offset): Promise<Fragment | undefined> {
  const isLate = ({ maxTimestampMs }: { readonly maxTimestampMs: number }): boolean =>
    maxTimestampMs >= search.timestampMs;
  const hasBatchAt = (from: Offset): boolean => from >= Math.max(compactedOffset(replica), earliestOffset(replica));
  for (let from = start; ; from = offset(Math.max(from, earliestOffset(replica)))) {
    const directory = findState(replica, ChunkDirectory);
    const searchedTo = offset(Math.max(from, compactedOffset(replica)));
    const compacted =
      directory && (await findFragment(historyOf(replica), directory, { from, mayHave: isLate, isWanted: isLate }));
    if (compacted !== undefined || searchedTo >= replica.highWatermark) return compacted;
    from = searchedTo;
    try {
      const frame = await findFrame(replica, search, from);
      if (hasBatchAt(from)) return frame && fragmentOfFrame(frame);
    } catch (thrown) {
      if (hasBatchAt(from)) throw thrown;
    }
  }
}

/**
 * Returns the first batch that ends after `start` and whose largest timestamp is at least `timestampMs`. The log also
 * finds trimmed and aborted batches, so the search may take several rounds.
 *
 * @throws QuireError CANCELLED
 */
async function findFrame(replica: Replica, search: BoundedSearch, start: Offset): Promise<Frame | undefined> {
  const { timestampMs, uncommitted, end } = search;
  const log = historyOf(replica);
  for (let from = indexPlus(log.logStart.index, 1); ;) {
    const found = await log.findTimestamp(timestampMs, from);
    if (found === undefined) return undefined;
    const kept = Math.max(found.baseOffset, start);
    const next = offset(uncommitted ? kept : abortedOffsets(replica).nextGap(kept));
    if (next >= end) return undefined;
    // One large read passes many short aborted transactions, each of which would otherwise take a round.
    const frames = await log.read(
      next === found.baseOffset ? found.index : await log.indexOfOffset(next),
      replica.commitIndex,
      MIB,
    );
    for (const frame of frames) {
      if (frame.kind !== EntryKind.records || (!uncommitted && frame.isAborted)) continue;
      if (!uncommitted && frame.isTransactional && abortedOffsets(replica).has(endOffsetOf(frame) - 1)) continue;
      if (frame.batch.maxTimestampMs >= timestampMs) return frame;
    }
    const last = frames.at(-1);
    if (last === undefined) return undefined;
    throwIfCancelled(search);
    from = indexPlus(last.index, 1);
  }
}
