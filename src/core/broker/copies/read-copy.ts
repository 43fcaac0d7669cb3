import { crc32 } from "../../../base/algorithms/crc32.ts";
import { QuireError } from "../../../base/errors.ts";
import { offset } from "../../../base/ids.ts";
import { limits } from "../../../base/limits.ts";
import { type CopiedBatch, copyLimits } from "../../../base/records/copied-batch.ts";
import { EntryKind } from "../../../base/records/entry-kind.ts";
import { endOffsetOf, type Frame } from "../../../base/records/frame.ts";
import { Compression } from "../../../base/records/record-batch.ts";
import type { Lane } from "../../../base/scheduler/scheduler.ts";
import type { ClusterView } from "../../cluster/view.ts";
import type { Replica } from "../../replica/replica-ports.ts";
import type { FetchResult } from "../data-plane-port.ts";
import { decodeJobIndex, encodeJobIndex } from "../formats/job-index.ts";
import { jobIndexOf } from "../formats/merged-index.ts";
import type { RecordCodec } from "../formats/record-codec.ts";
import { findState } from "../partition/partition-state.ts";
import type { LocalQueues } from "../queues/local-queues.ts";
import { type FetchOptions, fetch } from "../read/fetch.ts";
import { compactedOffset, earliestOffset, readableOffset } from "../readable-range.ts";
import { copiedPartition } from "./copied-partition.ts";
import type { CopyRead, CopyReadResult } from "./copies-port.ts";
import { queuePositionsOf, replacedJobsOf } from "./queue-positions.ts";
import { CopyState } from "./state/copy-state.ts";

export interface ReadCopyOptions {
  readonly view: ClusterView;
  readonly fetch: FetchOptions;
  readonly records: RecordCodec;
  readonly lane: Lane;
  readonly queues: Pick<LocalQueues, "view">;
}

/** A copy has only batches of Quire's format, which every release can store and read. */
export const AS_COPY = { kafkaCompressions: 0, isCopy: true } as const;

const NO_JOBS = Buffer.alloc(0);

/** Returns committed batches from exactly the requested offset on, or from the log start offset if that is higher. */
export async function readCopy(
  options: ReadCopyOptions,
  request: CopyRead,
  signal: AbortSignal,
): Promise<CopyReadResult> {
  const served = (): Replica => copiedPartition(options.fetch, request);
  const { from, fetched } = await fetchRetained(options, served, request, signal);
  // The topic may have been replaced during the wait.
  const replica = served();
  const state = {
    logStartOffset: fetched.logStartOffset,
    endOffset: fetched.readableOffset,
    compactedOffset: compactedOffset(replica),
    origins: findState(replica, CopyState)?.origins ?? [],
    queuePositions: request.withQueuePositions
      ? queuePositionsOf(replica, options.queues.view.groupsOf(request.topic))
      : [],
    replacedJobs: replacedJobsOf(replica, request),
  };
  if (request.maxBytes === 0) return { ...state, batches: [], nextOffset: from };
  const [first] = fetched.frames;
  if (first === undefined || first.baseOffset >= from)
    return { ...state, batches: fetched.frames.map(copiedBatch), nextOffset: fetched.nextOffset };
  const rest = await restOf(options, first, from);
  return { ...state, batches: [rest], nextOffset: from + rest.recordCount };
}

/** Fetches from the first offset that retention has left, even if retention moves on meanwhile. */
async function fetchRetained(
  options: ReadCopyOptions,
  served: () => Replica,
  { topic, partition, offset: wanted, maxBytes, maxWaitMs, withHidden = false }: CopyRead,
  signal: AbortSignal,
): Promise<{ from: number; fetched: Omit<FetchResult, "leader"> }> {
  for (;;) {
    const replica = served();
    const logStartOffset = earliestOffset(replica);
    const from = offset(Math.max(wanted, logStartOffset));
    const end = readableOffset(replica);
    // A request without batches needs no read from the disk.
    if (maxBytes === 0 && end > wanted)
      return { from, fetched: { frames: [], readableOffset: end, logStartOffset, nextOffset: from } };
    const request = {
      topic,
      partition,
      offset: from,
      bytesMax: Math.max(1, maxBytes),
      bytesMin: 1,
      waitMsMax: from > wanted ? 0 : maxWaitMs,
      endsWithProgress: true,
      withHidden,
      ...AS_COPY,
    };
    try {
      return { from, fetched: await fetch(options.fetch, request, signal) };
    } catch (thrown) {
      if (!(thrown instanceof QuireError && thrown.reason === "OFFSET_OUT_OF_RANGE" && from < earliestOffset(served())))
        throw thrown;
    }
  }
}

export const copiedBatch = ({ kind, baseOffset, batch, body, recordIndex }: Frame): CopiedBatch => ({
  baseOffset,
  recordCount: batch.recordCount,
  baseTimestampMs: batch.baseTimestampMs,
  maxTimestampMs: batch.maxTimestampMs,
  compression: batch.compression,
  uncompressedBytes: batch.uncompressedBytes,
  priority: batch.priority,
  crc32: batch.crc32,
  records: body,
  jobs: jobIndexOf({ recordIndex }) ?? NO_JOBS,
  hidden: kind === EntryKind.gap || undefined,
});

export interface RestOptions {
  readonly records: RecordCodec;
  readonly lane: Lane;
}

/**
 * Returns the records of a batch from an offset on. If they are too large for one batch, the next read gets the others.
 */
export async function restOf({ records: codec, lane }: RestOptions, frame: Frame, from: number): Promise<CopiedBatch> {
  const body = frame.batch.compression === Compression.none ? frame.body : await codec.uncompress(frame);
  const { ends } = await codec.layoutInSlices(body, frame.batch.recordCount, () => lane.turn(), limits.largeBatchBytes);
  const first = from - frame.baseOffset;
  const start = ends[first - 1] as number;
  let recordCount = 1;
  while (
    from + recordCount < endOffsetOf(frame) &&
    (ends[first + recordCount] as number) - start <= copyLimits.readBytes
  )
    recordCount += 1;
  const plain = body.subarray(start, ends[first + recordCount - 1]);
  // One record of a compressed batch can be larger than any batch.
  const isCompressed = frame.batch.compression !== Compression.none && plain.length > copyLimits.readBytes;
  const records = isCompressed ? await codec.gzip(plain) : plain;
  const index = jobIndexOf(frame);
  const jobs = (index === undefined ? [] : decodeJobIndex(index).jobs)
    .filter(({ position }) => position >= first && position < first + recordCount)
    .map((job) => ({ ...job, position: job.position - first }));
  return {
    ...copiedBatch(frame),
    baseOffset: from,
    recordCount,
    compression: isCompressed ? Compression.gzip : Compression.none,
    uncompressedBytes: plain.length,
    crc32: crc32(records),
    records,
    jobs: jobs.length === 0 ? NO_JOBS : encodeJobIndex({ occurrence: undefined, jobs }),
  };
}
