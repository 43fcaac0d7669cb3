/**
 * Lets retention delete segments with records that queue groups still need, by copying these records to the end of the
 * log under their original offsets.
 */

import { KIB, MIB } from "../../../../base/limits.ts";
import { flowLinkBytes } from "../../../../base/queues/flow-link.ts";
import { EntryKind } from "../../../replica/replica-ports.ts";
import type { SegmentInfo } from "../../../storage/log.ts";
import { wholeLogOf } from "../../tiers/state/whole-log.ts";
import { type CarriedRecord, encodeCarried } from "../state/carried-entry.ts";
import type { LedQueuePartition } from "./led-partition.ts";
import { PAGES_PER_STEP } from "./sweeper.ts";

/** The approximate maximum size of an entry. To hand out one carried record, the leader reads its whole entry. */
const ENTRY_BYTES = 256 * KIB;
const RECORD_BYTES = 64;
/**
 * This many bytes are always copied. More only if they are at most half of the deleted ones, or a long backlog would be
 * rewritten again and again.
 */
const CHEAP_BYTES = 16 * MIB;
/**
 * A deleted segment counts as at least this many bytes, which limits the expired segments that stay to eight for each
 * needed MiB. A higher value would let the segments of the copies count for more than their size, and each copy could
 * cause the next one.
 */
const SEGMENT_BYTES_MIN = ENTRY_BYTES;

/**
 * Carries the needed records of as many expired segments as is worthwhile. Returns the offset before which the log may
 * then be trimmed.
 *
 * @param isQueue whether a served queue owns the topic. Its segments expire within a minute, so its backlog is carried
 *   only if that frees much space. A copy would otherwise be the usual fate of a message, and would hide it from the
 *   readers of the topic.
 * @throws QuireError UNSUPPORTED if this broker lacks the compression of a needed record
 */
export async function carryForward(
  partition: LedQueuePartition,
  expired: readonly SegmentInfo[],
  isQueue = false,
): Promise<number> {
  const { replica, state } = partition;
  const start = replica.logStartOffset;
  const end = expired.at(-1)?.endOffset ?? start;
  // Carried records that are too many to copy stay expired for months, and each check would examine all their marks.
  // The sweeper removes the marks of finished jobs, but without groups only this sweep removes due ones.
  if ((end <= start || isQueue) && state.groups.size > 0 && lastWorthwhile(partition, expired, isQueue) === undefined)
    return start;
  await sweepMarks(partition, end);
  const last = lastWorthwhile(partition, expired, isQueue);
  if (last === undefined) return start;
  const ranges = piecesThrough(partition, last.last.index);
  // This range comes first: while it cannot be carried, each attempt would otherwise copy the pieces again.
  ranges.unshift({ from: state.firstNeededOffset(start), to: last.endOffset });
  for (const { from, to } of ranges) await carry(partition, from, to);
  return last.endOffset;
}

/**
 * Prepares a pass of compaction over the records before `end`. Carries the pieces from earlier retention again, which
 * would keep the log from being cut.
 */
export async function carryForCompaction(partition: LedQueuePartition, end: number): Promise<void> {
  await sweepMarks(partition, end);
  for (const range of piecesThrough(partition, partition.replica.appliedIndex))
    await carry(partition, range.from, range.to);
}

/**
 * Returns the ranges of the pieces in entries through a log index. Adjacent pieces are carried together, so that the
 * entries do not become ever smaller.
 */
function piecesThrough({ state }: LedQueuePartition, through: number): { from: number; to: number }[] {
  const ranges: { from: number; to: number }[] = [];
  state.pieces.forEach(({ from, to, index }, at, pieces) => {
    if (index > through) return;
    const previous = ranges.at(-1);
    if (previous !== undefined && previous.to === pieces[at - 1]?.to) previous.to = to;
    else ranges.push({ from, to });
  });
  return ranges;
}

/**
 * Removes the marks before an offset that need not be carried, including those that were carried before. Works in
 * slices, because there may be millions.
 */
async function sweepMarks(partition: LedQueuePartition, end: number): Promise<void> {
  const { state, writer, services } = partition;
  const dueByMs = services.nowMs();
  for (let from = state.marks.offsets.next(0); from < end && partition.isLed;) {
    const { marks } = state;
    const to = Math.min(end, marks.pages[marks.pageAt(from) + PAGES_PER_STEP]?.from ?? end);
    let isWorthwhile = false;
    marks.forEach(from, to, (mark) => {
      isWorthwhile ||= !state.keepsMark(mark, dueByMs);
    });
    await (isWorthwhile
      ? writer.write({ kind: "sweep", from, to, dueByMs })
      : new Promise<void>((resolve) => services.clock.soon(resolve)));
    from = state.marks.offsets.next(to);
  }
}

function lastWorthwhile(
  partition: LedQueuePartition,
  expired: readonly SegmentInfo[],
  isQueue: boolean,
): SegmentInfo | undefined {
  const { replica, state } = partition;
  const first = state.firstNeededOffset(replica.logStartOffset);
  let worthwhile: SegmentInfo | undefined;
  let previous = { offset: Math.min(wholeLogOf(replica).startOffset, replica.logStartOffset), index: 0 };
  let deletedBytes = 0;
  let copiedBytes = 0;
  for (const segment of expired) {
    const pieces = state.pieces.filter(({ index }) => index > previous.index && index <= segment.last.index);
    for (const { from, to, recordBytes } of pieces) copiedBytes += countNeeded(partition, from, to) * recordBytes;
    const recordBytes = segment.bytes / Math.max(1, segment.endOffset - previous.offset);
    copiedBytes += countNeeded(partition, Math.max(first, previous.offset), segment.endOffset) * recordBytes;
    deletedBytes += Math.max(segment.bytes, SEGMENT_BYTES_MIN);
    const queueBytesMax = deletedBytes < CHEAP_BYTES ? 0 : deletedBytes / 2;
    if (copiedBytes <= (isQueue ? queueBytesMax : Math.max(CHEAP_BYTES, deletedBytes / 2))) worthwhile = segment;
    previous = { offset: segment.endOffset, index: segment.last.index };
  }
  return worthwhile;
}

/** Estimates the number of needed records in a range. */
function countNeeded({ state }: LedQueuePartition, from: number, to: number): number {
  let count = state.marks.offsets.count(from, to);
  for (const group of state.groups.values())
    count = Math.max(count, group.countUnfinished(from, to) + group.dead.offsets.count(from, to));
  return count;
}

async function carry(partition: LedQueuePartition, from: number, to: number): Promise<void> {
  const { state, batches } = partition;
  let records: CarriedRecord[] = [];
  let bytes = 0;
  let start = from;
  for (let offset = state.nextNeeded(from); offset < to && partition.isLed; offset = state.nextNeeded(offset + 1)) {
    const batch = batches.find(offset) ?? (await batches.load(offset));
    if (batch === undefined) continue;
    // The copy would be empty, and retention would delete a record that is intact.
    if (batch.unsupported !== undefined) throw batch.unsupported;
    const at = batch.positionOf(offset);
    const job = batch.job(at);
    records.push({
      offset,
      baseTimestampMs: batch.baseTimestampMs(at),
      acceptedMs: batch.acceptedMs(at),
      job,
      bytes: Buffer.from(batch.slice(at, at)),
    });
    bytes +=
      RECORD_BYTES +
      batch.size(at) +
      (job?.jobId.length ?? 0) +
      (job?.flow === undefined ? 0 : flowLinkBytes(job.flow));
    if (bytes < ENTRY_BYTES) continue;
    await propose(partition, encodeCarried({ from: start, to: offset + 1 }, records));
    records = [];
    bytes = 0;
    start = offset + 1;
  }
  if (records.length > 0) await propose(partition, encodeCarried({ from: start, to }, records));
}

function propose(partition: LedQueuePartition, body: Buffer): Promise<void> {
  return new Promise((resolve, reject) => {
    if (!partition.isLed) return resolve();
    partition.replica.propose({ kind: EntryKind.carriedRecords, body }, (outcome) =>
      outcome instanceof Error ? reject(outcome) : resolve(),
    );
  });
}
