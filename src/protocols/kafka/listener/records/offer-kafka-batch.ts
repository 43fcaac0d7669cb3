import { QuireError, type Reason } from "../../../../base/errors.ts";
import { limits } from "../../../../base/limits.ts";
import {
  KafkaBatchAt as At,
  KAFKA_MAGIC,
  KafkaAttribute,
  KafkaCompression,
  kafkaAttributesOf,
  kafkaCompressionOf,
  NO_TIMESTAMP,
  readInt64BE,
} from "../../../../base/records/kafka-batch.ts";
import { Compression } from "../../../../base/records/record-batch.ts";
import type { KafkaRecords, OfferedBatch } from "../../../../core/broker/data-plane-port.ts";
import { crc32c } from "../../../../wire/kafka-batches/crc32c.ts";
import { KafkaCursor } from "../../../../wire/kafka-batches/kafka-cursor.ts";

export interface OfferedKafkaBatch extends OfferedBatch {
  readonly kafka: KafkaRecords;
  /** Whether the producer has marked the batch as part of a transaction. */
  readonly isTransactional: boolean;
  /** Whether `maxTimestampMs` is only a lower bound, which `LargestTimestamps` must replace. */
  readonly lacksMaxTimestamp: boolean;
}

/**
 * Checks the records of one partition in a Produce request, and returns them as a batch for `dataPlane.produce`. Its
 * body is `bytes` itself. The records of a compressed batch are not checked.
 *
 * @throws QuireError CORRUPT_BATCH for damaged bytes, with `details.stated` if the checksum is wrong; INVALID_FIELD for
 *   an intact batch that a producer must not send, with `details.field` "timestamp" if that is the reason; UNSUPPORTED
 *   for another magic or an unknown compression
 */
export function offerKafkaBatch(bytes: Buffer): OfferedKafkaBatch {
  checkEnvelope(bytes);
  const recordCount = checkContent(bytes);
  const attributes = kafkaAttributesOf(bytes);
  const firstMs = checkTimestamp(readInt64BE(bytes, At.baseTimestamp));
  const statedMaxMs = readInt64BE(bytes, At.maxTimestamp);
  const baseMs = attributes & KafkaAttribute.logAppendTime ? checkTimestamp(statedMaxMs) : firstMs;
  const isCompressed = kafkaCompressionOf(bytes) !== KafkaCompression.none;
  // Kafka replaces the stated number, so clients need not set it. sarama 1.38 sends -1.
  const isMaxPossible = statedMaxMs >= Math.max(1, baseMs) && statedMaxMs <= limits.timestampMsMax;
  const kafka = isCompressed ? { ...UNKNOWN, maxTimestampMs: isMaxPossible ? statedMaxMs : baseMs } : walk(bytes);
  // The times of a frame are never negative, so a record without a timestamp gets a negative delta.
  const maxTimestampMs = Math.max(0, kafka.maxTimestampMs);
  // Kafka's "no producer" is -1 and Quire's is 0. Clients fill the other two fields differently then.
  const producerId = Math.max(0, readInt64BE(bytes, At.producerId));
  return {
    recordCount,
    compression: Compression.none,
    baseTimestampMs: Math.min(Math.max(0, baseMs), maxTimestampMs),
    maxTimestampMs,
    producerId,
    producerEpoch: producerId === 0 ? 0 : bytes.readInt16BE(At.producerEpoch),
    baseSequence: producerId === 0 ? 0 : bytes.readInt32BE(At.baseSequence),
    priority: 0,
    crc32: undefined,
    uncompressedBytes: bytes.length,
    body: bytes,
    kafka,
    isTransactional: (attributes & KafkaAttribute.transactional) !== 0,
    lacksMaxTimestamp: isCompressed && !isMaxPossible,
  };
}

const UNKNOWN: KafkaRecords = { largestBytes: 0, firstKeyless: -1 };

function checkEnvelope(bytes: Buffer): void {
  const magic = bytes[At.magic];
  if (magic !== undefined && magic !== KAFKA_MAGIC) {
    refuse(
      "UNSUPPORTED",
      `the batch has the magic ${magic}; only ${KAFKA_MAGIC} is accepted; the older formats need Produce 0 to 2`,
      { field: "magic" },
    );
  }
  if (bytes.length < At.records)
    refuse("CORRUPT_BATCH", `the batch has ${bytes.length} bytes; its header alone has ${At.records}`);
  const length = At.leaderEpoch + bytes.readInt32BE(At.length);
  if (length < At.records || length > bytes.length)
    refuse("CORRUPT_BATCH", `the batch states ${length} bytes, but has ${bytes.length}`);
  if (length < bytes.length)
    refuse(
      "INVALID_FIELD",
      `${bytes.length - length} bytes follow the batch; send exactly one batch for each partition`,
    );
  const stated = bytes.readUInt32BE(At.crc);
  const computed = crc32c(bytes.subarray(At.attributes));
  if (stated !== computed)
    refuse("CORRUPT_BATCH", `the batch states the CRC-32C ${stated}, but has ${computed}; it was damaged`, {
      stated,
      computed,
    });
}

/** Returns the number of records. */
function checkContent(bytes: Buffer): number {
  if (kafkaAttributesOf(bytes) & KafkaAttribute.control)
    refuse("INVALID_FIELD", "the batch is a control batch, which clients must not send");
  const compression = kafkaCompressionOf(bytes);
  if (compression > KafkaCompression.zstd) {
    refuse("UNSUPPORTED", `the batch has the compression ${compression}; use none, gzip, snappy, lz4 or zstd`, {
      field: "compression",
      compression,
    });
  }
  const count = bytes.readInt32BE(At.recordCount);
  if (count < 1 || count > limits.batchRecords)
    refuse("INVALID_FIELD", `the batch states ${count} records; it must be 1 to ${limits.batchRecords}`);
  const lastOffsetDelta = bytes.readInt32BE(At.lastOffsetDelta);
  if (lastOffsetDelta !== count - 1)
    refuse("INVALID_FIELD", `the batch has ${count} records, but its last offset delta is ${lastOffsetDelta}`);
  return count;
}

function walk(bytes: Buffer): KafkaRecords & { readonly maxTimestampMs: number } {
  const cursor = new KafkaCursor(bytes);
  let largestBytes = 0;
  let firstKeyless = -1;
  let maxTimestampMs = NO_TIMESTAMP;
  for (let position = 0; cursor.next(); position++) {
    if (cursor.offsetDelta !== position)
      refuse("INVALID_FIELD", `record ${position} of the batch has the offset delta ${cursor.offsetDelta}`);
    if (cursor.bytes > largestBytes) largestBytes = cursor.bytes;
    if (cursor.keyStart < 0 && firstKeyless < 0) firstKeyless = position;
    if (checkTimestamp(cursor.timestampMs) > maxTimestampMs) maxTimestampMs = cursor.timestampMs;
  }
  return { largestBytes, firstKeyless, maxTimestampMs };
}

export function checkTimestamp(timestampMs: number): number {
  if (timestampMs >= NO_TIMESTAMP && timestampMs <= limits.timestampMsMax) return timestampMs;
  return refuse(
    "INVALID_FIELD",
    `a timestamp is ${timestampMs}; it must be -1 to ${limits.timestampMsMax}, in milliseconds since 1970`,
    {
      field: "timestamp",
    },
  );
}

function refuse(reason: Reason, message: string, details: Record<string, number | string> = {}): never {
  throw new QuireError(reason, message, { details });
}
