/** Checks and encodes records that a client has not encoded as a batch. */
import { QuireError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { checkJobOptions, PROTOCOL_NAMES } from "../../base/queues/job-options.ts";
import { plainHeader, type RecordBatchHeader } from "../../base/records/record-batch.ts";
import { walkRecords } from "../../base/records/records-walk.ts";
import { LARGE_RECORD_REMEDY, LARGEST_SIZES, type SizeLimits, sizeLimitsOf } from "../../base/topics/size-limits.ts";
import type { ClusterView } from "../../core/cluster/view.ts";
import { RecordsEncoder } from "../../wire/codecs/records-codec.ts";
import type { PartitionRecords, PlainRecord } from "./plain-record.ts";

export interface PlainBatch extends RecordBatchHeader {
  readonly body: Buffer;
}

/** Shared, because a new buffer would cost more than the encoding of a small record. */
const encoder = new RecordsEncoder();

export const invalidField = (field: string, problem: string): QuireError =>
  new QuireError("INVALID_FIELD", `${field} ${problem}`, {
    details: { field },
    fields: [{ field, description: problem }],
  });

/** @throws QuireError INVALID_FIELD */
export function checkRecords(records: readonly PlainRecord[], field: string, nowMs: number): void {
  records.forEach(({ headers, timestampMs = 0, job }, i) => {
    if (job != null) checkJobOptions(job, nowMs, PROTOCOL_NAMES);
    if (headers.length > limits.headersPerRecord) {
      throw invalidField(
        `${field}[${i}].headers`,
        `has ${headers.length} headers; the limit is ${limits.headersPerRecord}`,
      );
    }
    if (!Number.isSafeInteger(timestampMs) || timestampMs < 0 || timestampMs > limits.timestampMsMax) {
      throw invalidField(
        `${field}[${i}].timestamp_ms`,
        `is ${timestampMs}; it must be a whole number from 0 to ${limits.timestampMsMax}`,
      );
    }
  });
}

/**
 * Until the view is ready, it has the topic's settings of an old snapshot. The leaders then apply the topic's limits.
 */
export function sizeLimitsFor(
  { limits: broker, view }: { readonly limits: SizeLimits; readonly view: ClusterView },
  topic: string,
): SizeLimits {
  if (!view.ready) return LARGEST_SIZES;
  const settings = view.topic(topic)?.settings;
  return settings === undefined ? broker : sizeLimitsOf(broker, settings);
}

/**
 * Returns one batch for each part of a request. The limit for a batch applies to their total size.
 *
 * @throws QuireError RECORD_TOO_LARGE, BATCH_TOO_LARGE
 */
export function encodeBatches(
  parts: readonly PartitionRecords[],
  now: number,
  { recordBytesMax, batchBytesMax: limit }: SizeLimits,
): PlainBatch[] {
  const batches = parts.map((part) => encodeBatch(part, now, recordBytesMax, recordField));
  const bytes = batches.reduce((sum, { body }) => sum + body.length, 0);
  if (bytes <= limit) return batches;
  const count = batches.reduce((sum, { recordCount }) => sum + recordCount, 0);
  throw new QuireError(
    "BATCH_TOO_LARGE",
    `the ${count} records take ${bytes} bytes; the limit is ${limit} (produce.batchBytesMax, ` +
      "or the topic's batch_bytes_max); append fewer records at a time",
    { details: { bytes, limit }, fields: [{ field: "records", description: `${bytes} bytes; at most ${limit}` }] },
  );
}

const recordField = (position: number): string => `records[${position}]`;

/**
 * `fieldOf` names the field of the request that contains the record at a position.
 *
 * @throws QuireError RECORD_TOO_LARGE
 */
export function encodeBatch(
  { records, positions }: PartitionRecords,
  now: number,
  recordBytesMax: number,
  fieldOf: (position: number) => string,
): PlainBatch {
  const batch = encodeRecords(records, now);
  const walk = batch.body.length > recordBytesMax ? walkRecords(batch.body) : undefined;
  if (walk !== undefined && walk.largestBytes > recordBytesMax)
    refuseLargeRecord(fieldOf(positions[walk.largest] ?? 0), walk.largestBytes, recordBytesMax);
  return batch;
}

/** Records without a timestamp get `now`. */
export function encodeRecords(records: readonly PlainRecord[], now: number): PlainBatch {
  let baseTimestampMs = Number.POSITIVE_INFINITY;
  let maxTimestampMs = 0;
  for (const { timestampMs = now } of records) {
    baseTimestampMs = Math.min(baseTimestampMs, timestampMs);
    maxTimestampMs = Math.max(maxTimestampMs, timestampMs);
  }
  encoder.clear();
  for (const { key, value, headers, timestampMs = now } of records)
    encoder.append(key, value, timestampMs - baseTimestampMs, headers);
  const body = encoder.take();
  return Object.assign(plainHeader(body, { recordCount: records.length, baseTimestampMs, maxTimestampMs }), { body });
}

function refuseLargeRecord(field: string, bytes: number, limit: number): never {
  const message =
    `${field} is ${bytes} bytes; the limit is ${limit} (produce.recordBytesMax, or the topic's own); ` +
    `${LARGE_RECORD_REMEDY}`;
  throw new QuireError("RECORD_TOO_LARGE", message, {
    details: { bytes, limit },
    fields: [{ field, description: message }],
  });
}
