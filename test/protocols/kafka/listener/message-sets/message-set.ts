import { crc32 } from "node:zlib";
import { KafkaWriter } from "../../../../../src/protocols/kafka/protocol/writer.ts";
import type { KafkaRecord } from "../../../../support/kafka-records.ts";

/** Encodes records in the format of magic 0 or 1, with consecutive offsets. */
export function messageSet(records: readonly KafkaRecord[], { magic = 1, offset = 0, attributes = 0 } = {}): Buffer {
  const messages = records.map(({ key, value, timestampMs }, at) => {
    const body = new KafkaWriter();
    body.int32(0);
    body.int8(magic);
    body.int8(attributes);
    if (magic === 1) body.int64(timestampMs);
    body.nullableBytes(key);
    body.nullableBytes(value);
    const message = new KafkaWriter();
    message.int64(offset + at);
    message.bytes(body.toBuffer());
    return resealedMessage(message.toBuffer());
  });
  return Buffer.concat(messages);
}

/** Corrects the checksum of the first message. */
export function resealedMessage(set: Buffer): Buffer {
  if (set.length >= 16) set.writeUInt32BE(crc32(set.subarray(16, 12 + set.readUInt32BE(8))), 12);
  return set;
}
