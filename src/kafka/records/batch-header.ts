import { KafkaBatchAt as At, KAFKA_MAGIC, KafkaCompression, NO_TIMESTAMP, writeInt64BE } from "../../base/kafka-batch.js";
import { crc32c } from "./crc32c.js";

export interface BatchHeader {
  readonly baseOffset: number;
  readonly offsetSpan: number;
  readonly recordCount: number;
  readonly leaderEpoch: number;
  /** One of `KafkaCompression`. */
  readonly compression: number;
  readonly baseTimestampMs: number;
  readonly maxTimestampMs: number;
}

const NONE = -1;
/** The last offset delta is an int32. */
const SPAN_MAX = 2 ** 31 - 1;

/** Writes the header of a batch without a producer into the first bytes of `batch`, whose records are in place. Returns `batch`. */
export function writeBatchHeader(batch: Buffer, header: BatchHeader): Buffer {
  writeInt64BE(batch, At.baseOffset, header.baseOffset);
  batch.writeInt32BE(batch.length - At.leaderEpoch, At.length);
  batch.writeInt32BE(header.leaderEpoch, At.leaderEpoch);
  batch[At.magic] = KAFKA_MAGIC;
  batch.writeInt16BE(header.compression, At.attributes);
  batch.writeInt32BE(header.offsetSpan - 1, At.lastOffsetDelta);
  writeInt64BE(batch, At.baseTimestamp, header.baseTimestampMs);
  writeInt64BE(batch, At.maxTimestamp, header.maxTimestampMs);
  writeInt64BE(batch, At.producerId, NONE);
  batch.writeInt16BE(NONE, At.producerEpoch);
  batch.writeInt32BE(NONE, At.baseSequence);
  batch.writeInt32BE(header.recordCount, At.recordCount);
  batch.writeUInt32BE(crc32c(batch.subarray(At.attributes)), At.crc);
  return batch;
}

/**
 * Returns a batch without records, which moves a consumer from the offset `from` to the offset `to`, as a batch does that Kafka's compaction has emptied. Before a
 * wider gap than a batch can span, the batch begins later than `from`.
 */
export function emptyKafkaBatch(from: number, to: number, leaderEpoch: number = NONE): Buffer {
  const offsetSpan = Math.min(to - from, SPAN_MAX);
  return writeBatchHeader(Buffer.allocUnsafe(At.records), {
    baseOffset: to - offsetSpan,
    offsetSpan,
    recordCount: 0,
    leaderEpoch,
    compression: KafkaCompression.none,
    baseTimestampMs: NO_TIMESTAMP,
    maxTimestampMs: NO_TIMESTAMP,
  });
}
