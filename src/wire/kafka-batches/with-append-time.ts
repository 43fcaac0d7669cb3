import { KafkaBatchAt as At, KafkaAttribute, writeInt64BE } from "../../base/records/kafka-batch.ts";
import { crc32c } from "./crc32c.ts";

/**
 * Returns a copy of a batch with `LogAppendTime`. Readers then ignore the timestamps in its records, so it need not be
 * unpacked.
 */
export function withAppendTime(original: Buffer, timeMs: number): Buffer {
  const batch = Buffer.from(original);
  batch.writeInt16BE(batch.readInt16BE(At.attributes) | KafkaAttribute.logAppendTime, At.attributes);
  writeInt64BE(batch, At.maxTimestamp, timeMs);
  batch.writeUInt32BE(crc32c(batch.subarray(At.attributes)), At.crc);
  return batch;
}
