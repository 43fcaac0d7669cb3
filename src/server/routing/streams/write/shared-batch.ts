/** Joins the records of several writes to one batch, and divides its result among them. */
import { QuireError } from "../../../../base/errors.ts";
import { offset } from "../../../../base/ids.ts";
import { writeLimits } from "../../../../base/limits.ts";
import { type BatchJob, type Duplicate, jobFeaturesBytes } from "../../../../base/queues/job-options.ts";
import { excessBytesOf } from "../../../../base/topics/size-limits.ts";
import { mergeRecords } from "../../../../core/broker/merge/merge-records.ts";
import { RecordsCursor } from "../../../../wire/codecs/records-codec.ts";
import { encodeRecords, type PlainBatch } from "../../encode-batch.ts";
import { jobsOf, type PlainRecord, type WrittenRecords } from "../../plain-record.ts";

/**
 * The records of one write for one partition. They are encoded on arrival, because slices would keep the client's whole
 * message in memory.
 */
export interface EncodedPart {
  readonly batch: PlainBatch;
  readonly jobs: readonly BatchJob[] | undefined;
  /** The most that the records and their options add to a shared batch. */
  readonly bytes: number;
}

/** In a shared batch, a record may gain a timestamp with its tag, and a byte of length. */
const RECORD_GROWTH_BYTES = 10;
/** The most that the options of a job take in a message, without their texts. */
const JOB_BYTES = 48;
/** `mergeRecords` shifts timestamps by hours at most. */
const MERGED_SPREAD_MS_MAX = 3_600_000;

/** @throws QuireError BATCH_TOO_LARGE if the part would not fit into a message between brokers */
export function encodedPart(batch: PlainBatch, records: readonly PlainRecord[]): EncodedPart {
  let bytes = batch.body.length + records.length * RECORD_GROWTH_BYTES;
  if (records.every(({ job }) => job == null)) return { batch, jobs: undefined, bytes };
  for (const { job } of records)
    if (job != null)
      bytes += JOB_BYTES + Buffer.byteLength(job.jobId) + Buffer.byteLength(job.tenant) + jobFeaturesBytes(job);
  const limit = writeLimits.writeBytes + excessBytesOf(batch.body);
  if (bytes <= limit) return { batch, jobs: jobsOf(records), bytes };
  const message =
    `the records and the options of their jobs take ${bytes} bytes; the limit is ${limit}; ` +
    "send fewer records at a time";
  throw new QuireError("BATCH_TOO_LARGE", message, { details: { bytes, limit } });
}

export function joinParts(parts: readonly EncodedPart[]): Pick<EncodedPart, "batch" | "jobs"> {
  if (parts.length === 1) return parts[0] as EncodedPart;
  const jobs: BatchJob[] = [];
  let first = 0;
  for (const part of parts) {
    for (const { position, options } of part.jobs ?? []) jobs.push({ position: first + position, options });
    first += part.batch.recordCount;
  }
  return { batch: joinBatches(parts.map(({ batch }) => batch)), jobs: jobs.length === 0 ? undefined : jobs };
}

function joinBatches(batches: readonly PlainBatch[]): PlainBatch {
  const earliestMs = batches.reduce(
    (ms, { baseTimestampMs }) => Math.min(ms, baseTimestampMs),
    Number.POSITIVE_INFINITY,
  );
  if (batches.some(({ maxTimestampMs }) => maxTimestampMs - earliestMs > MERGED_SPREAD_MS_MAX))
    return encodeRecords(batches.flatMap(decodeRecords), 0);
  const { batch, body } = mergeRecords(batches.map((each) => ({ batch: each, body: each.body })));
  return Object.assign(batch, { body });
}

/** Removes the records whose flag is 1 from a part, and returns their positions. */
export function dropRecords(part: EncodedPart, flags: Uint8Array): number[] {
  const { batch, jobs } = encodeAgain(recordsOf(part).filter((_, position) => flags[position] === 0));
  Object.assign(part, { batch, jobs });
  return [...flags.keys()].filter((position) => flags[position] === 1);
}

/** Decodes the records of a part, with their timestamps and options. */
export function recordsOf({ batch, jobs = [] }: EncodedPart): PlainRecord[] {
  const records = decodeRecords(batch);
  for (const { position, options } of jobs) records[position] = { ...(records[position] as PlainRecord), job: options };
  return records;
}

/** Returns a part with some results of `recordsOf`. @throws QuireError BATCH_TOO_LARGE */
export const encodeAgain = (records: readonly PlainRecord[]): EncodedPart =>
  encodedPart(encodeRecords(records, 0), records);

function decodeRecords({ body, baseTimestampMs }: PlainBatch): PlainRecord[] {
  const records: PlainRecord[] = [];
  for (const cursor = new RecordsCursor(body); cursor.next();) {
    const { key, value, timestampDeltaMs } = cursor;
    records.push({
      ...(key && { key }),
      ...(value && { value }),
      headers: cursor.headers(),
      timestampMs: baseTimestampMs + timestampDeltaMs,
    });
  }
  return records;
}

/**
 * Returns the result of each part, as if it had been a batch of its own. The duplicates of the batch must be sorted by
 * position.
 */
export function divideResult(
  parts: readonly EncodedPart[],
  { baseOffset, replicasOnDisk, duplicates = [] }: WrittenRecords,
): WrittenRecords[] {
  let end = 0;
  let next = 0;
  return parts.map(({ batch }) => {
    const first = end;
    end += batch.recordCount;
    const own: Duplicate[] = [];
    for (
      let duplicate = duplicates[next];
      duplicate !== undefined && duplicate.position < end;
      duplicate = duplicates[++next]
    ) {
      own.push({ ...duplicate, position: duplicate.position - first });
    }
    return { baseOffset: offset(baseOffset + first), replicasOnDisk, duplicates: own };
  });
}
