/**
 * Turns a request to write a copy into log entries.
 *
 * A copy drops the ids of producers and schedules, which differ between clusters. It drops the transaction flag,
 * because only committed records are read. It also drops the accepted time, which must never decrease in a log, so
 * retention counts from the time of the copy.
 */

import { crc32 } from "../../../base/algorithms/crc32.ts";
import { QuireError } from "../../../base/errors.ts";
import { offset } from "../../../base/ids.ts";
import { limits, queueLimits } from "../../../base/limits.ts";
import { checkCopiedLink } from "../../../base/queues/flow-link.ts";
import { QUEUE_NUMBERS } from "../../../base/queues/queue-setting-rows.ts";
import { batchEnd, type CopiedBatch } from "../../../base/records/copied-batch.ts";
import { EntryKind } from "../../../base/records/entry-kind.ts";
import { BodyFormat } from "../../../base/records/frame.ts";
import type { RecordBatchHeader, RecordIndex } from "../../../base/records/record-batch.ts";
import { ancestorsOf } from "../../../base/topics/growth.ts";
import type { ClusterView, TopicPartition } from "../../cluster/view.ts";
import type { Proposal, Replica } from "../../replica/replica-ports.ts";
import { decodeJobIndex, encodeJobIndex, type IndexedJob } from "../formats/job-index.ts";
import { encodeTrimEntry } from "../formats/trim-entry.ts";
import { findState } from "../partition/partition-state.ts";
import { NAMESAKES_MAX } from "../queues/ids/current-job.ts";
import { UNIQUE_UNTIL_MS_MAX } from "../queues/state/job-ids.ts";
import { QueueState } from "../queues/state/queue-state.ts";
import { earliestOffset } from "../readable-range.ts";
import { AbortedOffsets } from "../transactions/participant/aborted-offsets.ts";
import { checkBatch } from "../write/check-batch.ts";
import type { CopyWrite } from "./copies-port.ts";
import { COPIED_EPOCH } from "./state/copy-state.ts";

interface Admission {
  readonly batchBytesMax: number;
  readonly view: ClusterView;
}

const NO_BODY = Buffer.alloc(0);
const RETRY_FIELDS = ["failuresMax", "retryDelayMsMin", "retryDelayMsMax"] as const;
const WIDE_GAPS_MAX = 100_000;

/**
 * Returns the entries for a partition that ends at `end`: the batches, and a gap wherever offsets are left out.
 *
 * @throws QuireError as `checkBatch`; INVALID_FIELD for the options of jobs; QUOTA_EXCEEDED
 */
export function copyEntries(
  request: CopyWrite,
  replica: Replica,
  end: number,
  { batchBytesMax, view }: Admission,
): Proposal[] {
  if ((findState(replica, AbortedOffsets)?.wideGaps.all.length ?? 0) >= WIDE_GAPS_MAX) {
    throw full(request, WIDE_GAPS_MAX, "long ranges of unused offsets; trim the partition");
  }
  const entries: Proposal[] = [];
  let next = end;
  const skipTo = (to: number): void => {
    if (to > next) entries.push({ kind: EntryKind.gap, offsetSpan: to - next, body: NO_BODY });
    next = to;
  };
  if (request.logStartOffset > end && earliestOffset(replica) === end) {
    skipTo(request.logStartOffset);
    entries.push({ kind: EntryKind.trim, body: encodeTrimEntry(offset(next)) });
  }
  for (const batch of request.batches) {
    skipTo(batch.baseOffset);
    const header = checkedHeader(batch, batchBytesMax);
    const kind = batch.hidden === true ? EntryKind.gap : EntryKind.records;
    entries.push({
      kind,
      bodyFormat: BodyFormat.quireRecords,
      batch: header,
      recordIndex: recordIndexOf(request, batch, replica, view),
      body: batch.records,
    });
    next = batchEnd(batch);
  }
  skipTo(request.endOffset);
  return entries;
}

/** The ids of producers mean nothing in another cluster, so a copied batch has none. */
function checkedHeader(batch: CopiedBatch, batchBytesMax: number): RecordBatchHeader {
  const {
    recordCount,
    compression,
    baseTimestampMs,
    maxTimestampMs,
    priority,
    uncompressedBytes,
    records: body,
  } = batch;
  const header = checkBatch(
    {
      recordCount,
      compression,
      baseTimestampMs,
      maxTimestampMs,
      producerId: 0,
      producerEpoch: 0,
      baseSequence: 0,
      priority,
      crc32: batch.crc32,
      uncompressedBytes,
      body,
    },
    // The source has accepted these records, perhaps compressed or under other limits, so only the size of the batch
    // counts.
    { recordBytesMax: batchBytesMax, batchBytesMax },
  );
  return Object.assign(header, { producerEpoch: COPIED_EPOCH });
}

/**
 * Checks the options of jobs and encodes them again, because a replica stops if it cannot apply them. The id of a
 * schedule is left out like that of a producer.
 */
export function recordIndexOf(
  request: TopicPartition,
  batch: CopiedBatch,
  replica: Replica,
  view: ClusterView,
): RecordIndex | undefined {
  if (batch.jobs.length === 0) return undefined;
  // The groups of a copy have other ids and are at other points. They learn of skipped unique jobs from the progress of
  // their source.
  const ancestors = ancestorsOf(view.topic(request.topic) ?? {}, request.partition);
  const given = checkedJobs(batch)
    .map((job) => (job.replacesInherited && ancestors.length === 0 ? { ...job, replacesInherited: undefined } : job))
    .map((job) => (job.idMode ? { ...job, skippedBy: undefined, rivals: undefined } : job));
  if (given.length === 0) return undefined;
  const state = findState(replica, QueueState);
  if (
    (state?.marks.offsets.size ?? 0) - (state?.flowEntries.backloggedJobs ?? 0) >= queueLimits.marksPerPartition &&
    given.some(({ dueMs }) => dueMs !== 0)
  ) {
    throw full(request, queueLimits.marksPerPartition, "delayed records; wait until some are finished or expired");
  }
  // Without workers, a copy may keep more job ids than its source. To lose further ids is better than to stop the copy.
  const hasRoomForIds = (state?.jobIds.size ?? 0) < queueLimits.jobIdsPerPartition;
  const bytes = encodeJobIndex({
    occurrence: undefined,
    jobs: hasRoomForIds ? given : given.map((job) => ({ ...job, jobId: "" })),
  });
  return { bytes, crc32: crc32(bytes) };
}

function checkedJobs({ jobs: bytes, recordCount, baseOffset }: CopiedBatch): readonly IndexedJob[] {
  const isValid = ({
    position,
    priority,
    demotion,
    dueMs,
    expiresMs,
    uniqueUntilMs,
    jobId,
    replaces = [],
    replacesInherited = [],
    retries,
  }: IndexedJob): boolean =>
    position < recordCount &&
    replaces.every((earlier) => earlier < baseOffset + position) &&
    replacesInherited.length % 2 === 0 &&
    replacesInherited.length <= 2 * NAMESAKES_MAX &&
    RETRY_FIELDS.every((name) => (retries?.[name] ?? 0) <= QUEUE_NUMBERS[name].max) &&
    priority <= queueLimits.priority &&
    (priority > 0 || demotion === undefined) &&
    Math.max(dueMs, expiresMs) <= limits.timestampMsMax &&
    uniqueUntilMs <= UNIQUE_UNTIL_MS_MAX &&
    Buffer.byteLength(jobId) <= queueLimits.nameBytes;
  let problem = "a job has a position or an option that is out of range";
  try {
    const { jobs } = decodeJobIndex(bytes);
    for (const { flow } of jobs) if (flow !== undefined) checkCopiedLink(flow);
    if (jobs.every(isValid)) return jobs;
  } catch (thrown) {
    if (!(thrown instanceof QuireError) || thrown.reason === "UNSUPPORTED") throw thrown;
    problem = thrown.reason === "LOG_CORRUPT" ? "they cannot be decoded" : thrown.message;
  }
  const description = `of the batch at offset ${baseOffset} are invalid: ${problem}; pass the bytes from ReadCopy unchanged`;
  throw new QuireError("INVALID_FIELD", `the jobs ${description}`, {
    fields: [{ field: "batches.jobs", description }],
  });
}

const full = ({ topic, partition }: TopicPartition, limit: number, what: string): QuireError =>
  new QuireError("QUOTA_EXCEEDED", `${topic}/${partition} has reached its limit of ${limit} ${what}`, {
    details: { limit },
    retryAfterMs: 1_000,
  });
