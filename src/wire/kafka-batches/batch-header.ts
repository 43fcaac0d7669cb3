import { KafkaBatchAt as At, KAFKA_MAGIC, writeInt64BE } from "../../base/records/kafka-batch.ts";
import { crc32c } from "./crc32c.ts";

export interface BatchHeader {
  readonly baseOffset: number;
  readonly offsetSpan: number;
  readonly recordCount: number;
  readonly leaderEpoch: number;
  /** One of `KafkaCompression`, and flags of `KafkaAttribute`. */
  readonly attributes: number;
  readonly baseTimestampMs: number;
  readonly maxTimestampMs: number;
}

const NONE = -1;

/**
 * Writes the header of a batch without a producer into the first bytes of `batch`, whose records are in place. Returns
 * `batch`.
 */
export function writeBatchHeader(batch: Buffer, header: BatchHeader): Buffer {
  writeInt64BE(batch, At.baseOffset, header.baseOffset);
  batch.writeInt32BE(batch.length - At.leaderEpoch, At.length);
  batch.writeInt32BE(header.leaderEpoch, At.leaderEpoch);
  batch[At.magic] = KAFKA_MAGIC;
  batch.writeInt16BE(header.attributes, At.attributes);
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
