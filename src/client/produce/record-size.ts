/** Computes the size of a record before it is encoded. */
import { type JobOptions, jobFeaturesBytes } from "../../base/queues/job-options.ts";
import type { OutgoingRecord } from "./outgoing-batch.ts";

/** An upper bound for the encoded size in bytes of a record without its key, value and headers. */
export const RECORD_ENVELOPE_BYTES = 40;
const HEADER_ENVELOPE_BYTES = 16;
const JOB_ENVELOPE_BYTES = 56;

/** Returns an upper bound for the size of the options of a job, which travel beside the records. */
export const jobSize = (job: JobOptions): number =>
  JOB_ENVELOPE_BYTES + 3 * (job.jobId.length + job.tenant.length) + jobFeaturesBytes(job);

const lengthAtMost = (content: Uint8Array | string): number =>
  typeof content === "string" ? content.length * 3 : content.length;
const lengthOf = (content: Uint8Array | string): number =>
  typeof content === "string" ? Buffer.byteLength(content) : content.length;

/**
 * Returns an upper bound for the size of a record in bytes, without reading the characters of strings. Runs for every
 * record, so it repeats the code of `recordSize` for speed.
 */
export function recordSizeAtMost({ key, value, headers }: OutgoingRecord): number {
  let size =
    RECORD_ENVELOPE_BYTES + (key === undefined ? 0 : key.length) + (value === undefined ? 0 : lengthAtMost(value));
  for (const header of headers) size += HEADER_ENVELOPE_BYTES + lengthAtMost(header.key) + lengthAtMost(header.value);
  return size;
}

/**
 * Returns an upper bound for the encoded size of a record in bytes, in which only the tags, lengths and timestamp are
 * estimated.
 */
export function recordSize({ key, value, headers }: OutgoingRecord): number {
  let size = RECORD_ENVELOPE_BYTES + (key === undefined ? 0 : key.length) + (value === undefined ? 0 : lengthOf(value));
  for (const header of headers) size += HEADER_ENVELOPE_BYTES + lengthOf(header.key) + lengthOf(header.value);
  return size;
}
