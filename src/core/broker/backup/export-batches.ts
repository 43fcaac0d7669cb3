/** Reads the batches of a partition for a backup. */

import { QuireError } from "../../../base/errors.ts";
import { logIndex, offset as toOffset } from "../../../base/ids.ts";
import { backupLimits } from "../../../base/limits.ts";
import { endOffsetOf, type Frame, hasPlainBody } from "../../../base/records/frame.ts";
import { plainHeader } from "../../../base/records/record-batch.ts";
import type { TopicPartition } from "../../cluster/view.ts";
import { EntryKind, type Replica } from "../../replica/replica-ports.ts";
import { PassState } from "../compaction/pass-state.ts";
import { AS_COPY, copiedBatch, type RestOptions, restOf } from "../copies/read-copy.ts";
import { encodeJobIndex } from "../formats/job-index.ts";
import type { RecordCodec } from "../formats/record-codec.ts";
import { largestTimestampMs } from "../formats/record-times.ts";
import { findState } from "../partition/partition-state.ts";
import { type CarriedRecord, decodeCarriedRecords } from "../queues/state/carried-entry.ts";
import { QueueState } from "../queues/state/queue-state.ts";
import { Cursor, type CursorOptions } from "../read/cursor.ts";
import { abortedOffsets, compactedOffset, earliestOffset } from "../readable-range.ts";
import { historyOf } from "../tiers/state/history-of.ts";
import { TierState } from "../tiers/state/tier-state.ts";
import type { Exported, ExportedBatch, ExportRange } from "./backup-port.ts";

/** Returns batches from the log, without waiting for open transactions. @throws QuireError as `Cursor.read` */
export async function exportLog(
  options: CursorOptions & RestOptions,
  { topic, partition }: TopicPartition,
  range: ExportRange,
  signal: AbortSignal,
): Promise<Exported> {
  const cursor = new Cursor(
    options,
    { topic, partition, uncommitted: true, withoutAborted: true, withHidden: range.withHidden === true, ...AS_COPY },
    toOffset(range.offset),
  );
  const forgotten = findState(cursor.check(), TierState)?.forgottenAborts;
  const frames = await cursor.read(backupLimits.exportBytes, true, () => !signal.aborted);
  const nextOffset = Math.min(cursor.position, range.endOffset);
  // After a trim or a compaction during the read, the partition may have forgotten that a batch is aborted.
  cursor.seek(toOffset(range.offset));
  const replica = cursor.check();
  const compacted = compactedOffset(replica);
  if (frames.some(({ isTransactional, baseOffset }) => isTransactional && baseOffset < compacted))
    throw moved("compaction", range.offset);
  if (findState(replica, TierState)?.forgottenAborts !== forgotten) throw moved("tiering", range.offset);
  const aborted = abortedOffsets(replica);
  const wanted = frames.filter(
    (frame) => frame.baseOffset < range.endOffset && !(frame.isTransactional && aborted.has(endOffsetOf(frame) - 1)),
  );
  // A pass removes records long before the compacted offset reaches those that replace them.
  const replacingOffset =
    range.offset < compacted ? (findState(replica, PassState)?.recent.at(-1)?.offset ?? compacted) : 0;
  // A restore to a point in time would take the transactions of another cluster for late ones of this cluster's
  // producers.
  const attachedThrough = findState(replica, TierState)?.attachedThrough ?? 0;
  const batches = wanted.map((frame) =>
    frame.index > attachedThrough ? fromFrame(frame) : { ...fromFrame(frame), producerId: 0, epoch: 0 },
  );
  const [first] = wanted;
  // The read before may have ended with a part of a Kafka batch, which compaction has divided differently since.
  if (
    first !== undefined &&
    first.baseOffset < range.offset &&
    range.offset < compacted &&
    range.offset > earliestOffset(replica) &&
    hasPlainBody(first)
  ) {
    batches[0] = { ...fromFrame(first), batch: await restOf(options, first, range.offset) };
  }
  return { batches, nextOffset, compactedOffset: compacted, replacingOffset };
}

const moved = (by: string, offset: number): QuireError =>
  new QuireError("NOT_READY", `${by} has just moved the record at offset ${offset}; try again in a moment`, {
    retryAfterMs: 20,
  });

/**
 * Returns the needed records of one entry with carried records.
 *
 * @throws QuireError LOG_CORRUPT; NOT_READY if retention has moved them during the read
 */
export async function exportCarried(
  { records: codec }: RestOptions,
  replica: Replica,
  { offset, endOffset }: ExportRange,
): Promise<Exported> {
  const state = findState(replica, QueueState);
  const piece = state?.pieces.find(({ to }) => to > offset);
  if (state === undefined || piece === undefined || piece.from >= endOffset)
    return { batches: [], nextOffset: endOffset };
  const index = logIndex(piece.index);
  const [frame] = await historyOf(replica)
    .read(index, index, backupLimits.exportBytes)
    .catch((thrown: unknown) => {
      if (index > historyOf(replica).logStart.index) throw thrown;
      throw moved("retention", piece.from);
    });
  if (frame?.kind !== EntryKind.carriedRecords)
    throw new QuireError("LOG_CORRUPT", `entry ${index} does not contain the carried record ${piece.from}`);
  const from = Math.max(offset, piece.from);
  const to = Math.min(endOffset, piece.to);
  // Jobs that were finished since the capture are included, because the backup has them as unfinished. Without groups,
  // only the marks tell which records were trimmed.
  const isWanted = (at: number): boolean =>
    at >= from && at < to && (state.groups.size > 0 || state.nextNeeded(at) === at);
  const records = decodeCarriedRecords(frame.body).filter(
    (record) => isWanted(record.offset) && record.bytes.length > 0,
  );
  const some = records.slice(0, backupLimits.carriedAtOnce);
  return { batches: some.map((record) => fromCarried(record, codec)), nextOffset: records[some.length]?.offset ?? to };
}

const fromFrame = (frame: Frame): ExportedBatch => ({
  batch: copiedBatch(frame),
  term: frame.term,
  acceptedMs: frame.acceptedTimeMs,
  producerId: frame.isTransactional ? frame.batch.producerId : 0,
  epoch: frame.isTransactional ? frame.batch.producerEpoch : 0,
});

function fromCarried(
  { offset, baseTimestampMs, acceptedMs, job, bytes }: CarriedRecord,
  codec: RecordCodec,
): ExportedBatch {
  const maxTimestampMs = largestTimestampMs(baseTimestampMs, codec.cursor(bytes));
  const header = plainHeader(bytes, { recordCount: 1, baseTimestampMs, maxTimestampMs });
  const jobs =
    job === undefined ? Buffer.alloc(0) : encodeJobIndex({ occurrence: undefined, jobs: [{ ...job, position: 0 }] });
  return {
    batch: { ...header, baseOffset: offset, records: bytes, jobs },
    term: 0,
    acceptedMs,
    producerId: 0,
    epoch: 0,
  };
}
