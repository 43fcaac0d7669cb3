import { crc32 } from "../../../base/algorithms/crc32.ts";
import { QuireError, type Reason } from "../../../base/errors.ts";
import { limits } from "../../../base/limits.ts";
import { Compression, type CompressionCode, type RecordBatchHeader } from "../../../base/records/record-batch.ts";
import { walkRecords } from "../../../base/records/records-walk.ts";
import { LARGE_RECORD_REMEDY, type SizeLimits } from "../../../base/topics/size-limits.ts";
import type { OfferedBatch } from "../data-plane-port.ts";
import { bytesBesideValue, type RecordCursor } from "../formats/record-codec.ts";

/**
 * Checks a batch without decoding its records. Returns its header, completed with the fields that the client has
 * omitted.
 *
 * @throws QuireError BATCH_TOO_LARGE, RECORD_TOO_LARGE, CORRUPT_BATCH, INVALID_FIELD, UNSUPPORTED
 */
export function checkBatch(batch: OfferedBatch, { recordBytesMax, batchBytesMax }: SizeLimits): RecordBatchHeader {
  const bytes = batch.body.length;
  if (bytes > batchBytesMax) {
    refuse(
      "BATCH_TOO_LARGE",
      "records",
      `batch is ${bytes} bytes; the limit is ${batchBytesMax} (produce.batchBytesMax, ` +
        "or the topic's batch_bytes_max); " +
        "send smaller batches, or raise the topic's recordBytesMax for larger records",
      {
        bytes,
        limit: batchBytesMax,
      },
    );
  }
  if (bytes === 0) refuse("CORRUPT_BATCH", "records", "batch has no bytes; send at least one record");
  const { recordCount } = batch;
  if (!whole(recordCount, 1, limits.batchRecords)) {
    refuse("CORRUPT_BATCH", "record_count", `record_count is ${recordCount}; it must be 1 to ${limits.batchRecords}`, {
      recordCount,
    });
  }
  const compression = checkCompression(batch.compression);
  const uncompressedBytes = checkBody(batch, compression, recordBytesMax);
  const computed = crc32(batch.body);
  if (batch.crc32 !== undefined && batch.crc32 !== computed) {
    refuse(
      "CORRUPT_BATCH",
      "crc32",
      `crc32 is ${batch.crc32}, but the CRC-32 of the ${bytes} received bytes is ${computed}; ` +
        "the batch was damaged, or crc32 is another kind of checksum",
      {
        stated: batch.crc32,
        computed,
      },
    );
  }
  const { baseTimestampMs, maxTimestampMs, producerId, producerEpoch, baseSequence, priority } = checkHeader(batch);
  return {
    recordCount,
    compression,
    baseTimestampMs,
    maxTimestampMs,
    producerId,
    producerEpoch,
    baseSequence,
    priority,
    crc32: computed,
    uncompressedBytes,
  };
}

/** @throws QuireError RECORD_TOO_LARGE if the key and the headers of a record exceed their limit, CORRUPT_BATCH */
export function checkOnlyValuesLarge(cursor: RecordCursor): void {
  const limit = limits.keyAndHeadersBytes;
  while (cursor.next()) {
    const bytes = bytesBesideValue(cursor);
    if (bytes <= limit) continue;
    refuse(
      "RECORD_TOO_LARGE",
      "records",
      `the key and the headers of a record have ${bytes} bytes; the limit is ${limit}; put large data into the value`,
      {
        bytes,
        limit,
      },
    );
  }
}

/** Whether an uncompressed batch of Quire's format leaves its largest timestamp to the broker. */
export const omitsLargestTimestamp = ({ maxTimestampMs, compression, kafka }: OfferedBatch): boolean =>
  maxTimestampMs === 0 && compression === Compression.none && kafka === undefined;

const COMPRESSIONS = Object.values(Compression);

function checkCompression(code: number): CompressionCode {
  for (const known of COMPRESSIONS) if (known === code) return known;
  return refuse(
    "UNSUPPORTED",
    "compression",
    `this broker does not know compression ${code}; use 0 (none), 1 (gzip), 2 (lz4) or 3 (zstd)`,
    {
      compression: code,
    },
  );
}

/**
 * Checks the records of a batch and returns their uncompressed size. Compressed records are not checked, and their size
 * is the one that the client states.
 */
function checkBody(
  { body, recordCount, uncompressedBytes, kafka }: OfferedBatch,
  compression: CompressionCode,
  recordBytesMax: number,
): number {
  if (compression !== Compression.none) {
    if (!whole(uncompressedBytes, 1, limits.uncompressedBytes)) {
      refuse(
        "CORRUPT_BATCH",
        "uncompressed_bytes",
        `uncompressed_bytes is ${uncompressedBytes} in a compressed batch; it must be 1 to ${limits.uncompressedBytes}`,
        { uncompressedBytes },
      );
    }
    return uncompressedBytes;
  }
  if (uncompressedBytes !== 0 && uncompressedBytes !== body.length) {
    refuse(
      "CORRUPT_BATCH",
      "uncompressed_bytes",
      `uncompressed_bytes is ${uncompressedBytes} but the uncompressed records have ${body.length} bytes; ` +
        "set the correct size, or do not set uncompressed_bytes",
      {
        uncompressedBytes,
        bytes: body.length,
      },
    );
  }
  const walk = kafka === undefined ? walkRecords(body) : { records: recordCount, largestBytes: kafka.largestBytes };
  if (walk === undefined)
    return refuse("CORRUPT_BATCH", "records", `the batch's ${body.length} bytes are not a serialized quire.v1.Records`);
  if (walk.records !== recordCount) {
    refuse(
      "CORRUPT_BATCH",
      "record_count",
      `record_count is ${recordCount}, but the batch contains ${walk.records} records; set the correct number`,
      {
        recordCount,
        found: walk.records,
      },
    );
  }
  if (walk.largestBytes > recordBytesMax) {
    refuse(
      "RECORD_TOO_LARGE",
      "records",
      `a record is ${walk.largestBytes} bytes; ` +
        `the limit is ${recordBytesMax} (produce.recordBytesMax, or the topic's own); ${LARGE_RECORD_REMEDY}`,
      {
        bytes: walk.largestBytes,
        limit: recordBytesMax,
      },
    );
  }
  return body.length;
}

function checkHeader(
  batch: OfferedBatch,
): Omit<RecordBatchHeader, "recordCount" | "compression" | "crc32" | "uncompressedBytes"> {
  const baseTimestampMs = inRange(batch.baseTimestampMs, "base_timestamp_ms", limits.timestampMsMax);
  const maxTimestampMs = inRange(batch.maxTimestampMs, "max_timestamp_ms", limits.timestampMsMax);
  if (maxTimestampMs !== 0 && maxTimestampMs < baseTimestampMs) {
    refuse(
      "INVALID_FIELD",
      "max_timestamp_ms",
      `max_timestamp_ms ${maxTimestampMs} is before base_timestamp_ms ${baseTimestampMs}; ` +
        "set it to the latest timestamp in the batch, or do not set it",
      {
        maxTimestampMs,
        baseTimestampMs,
      },
    );
  }
  const producerId = inRange(batch.producerId, "producer_id", Number.MAX_SAFE_INTEGER);
  const producerEpoch = inRange(batch.producerEpoch, "producer_epoch", limits.sequenceMax);
  const baseSequence = inRange(batch.baseSequence, "base_sequence", limits.sequenceMax);
  if (producerId === 0 && (producerEpoch !== 0 || baseSequence !== 0)) {
    refuse(
      "INVALID_FIELD",
      "producer_id",
      "producer_epoch or base_sequence is set, but producer_id is not; set producer_id, or none of the three fields",
    );
  }
  const sequenceEnd = baseSequence + batch.recordCount;
  // Kafka's sequences continue at 0.
  if (producerId !== 0 && batch.kafka === undefined && sequenceEnd > limits.sequenceMax) {
    refuse(
      "INVALID_FIELD",
      "base_sequence",
      `base_sequence ${baseSequence} and ${batch.recordCount} records end at ${sequenceEnd}; ` +
        `sequences end at ${limits.sequenceMax}: begin a new epoch at sequence 0`,
      { value: baseSequence, limit: limits.sequenceMax },
    );
  }
  const priority = inRange(batch.priority, "priority", 255);
  return {
    baseTimestampMs,
    maxTimestampMs: Math.max(maxTimestampMs, baseTimestampMs),
    producerId,
    producerEpoch,
    baseSequence,
    priority,
  };
}

function inRange(value: number, field: string, max: number): number {
  if (!whole(value, 0, max))
    refuse("INVALID_FIELD", field, `${field} is ${value}; it must be a whole number from 0 to ${max}`, {
      value,
      limit: max,
    });
  return value;
}

const whole = (value: number, min: number, max: number): boolean =>
  Number.isSafeInteger(value) && value >= min && value <= max;

function refuse(reason: Reason, field: string, message: string, details: Record<string, number> = {}): never {
  throw new QuireError(reason, message, { details, fields: [{ field: `batch.${field}`, description: message }] });
}
