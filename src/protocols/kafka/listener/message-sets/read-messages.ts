import { crc32 } from "../../../../base/algorithms/crc32.ts";
import { QuireError } from "../../../../base/errors.ts";
import { KAFKA_MAGIC, KafkaAttribute, NO_TIMESTAMP, readInt64BE } from "../../../../base/records/kafka-batch.ts";
import { MessageAt as At, emptyMessageBytes, keyAt, LENGTH_FIELD_BYTES, messageEnd } from "./message-layout.ts";

export interface Message {
  readonly bytes: number;
  readonly magic: number;
  readonly compression: number;
  readonly timestampMs: number;
  readonly key: Buffer | null;
  readonly value: Buffer | null;
}

/**
 * Checks and returns the messages of a producer's set, at least one. Their offsets have no meaning.
 *
 * @throws QuireError CORRUPT_BATCH, with `details.stated` if a checksum is wrong
 */
export function* readMessages(set: Buffer): Generator<Message> {
  let start = 0;
  do {
    const left = set.length - start;
    if (left < emptyMessageBytes(0)) throw corrupt(`is cut off after ${left} bytes`);
    const bytes = messageEnd(set, start) - start;
    if (bytes < emptyMessageBytes(0) || bytes > left) throw corrupt(`states ${bytes} bytes, and ${left} are left`);
    yield readMessage(set.subarray(start, start + bytes));
    start += bytes;
  } while (start < set.length);
}

function readMessage(message: Buffer): Message {
  const magic = message.readUInt8(At.magic);
  if (magic >= KAFKA_MAGIC) throw corrupt(`has the magic ${magic}; it must be 0 or 1`);
  const stated = message.readUInt32BE(At.crc);
  const computed = crc32(message.subarray(At.magic));
  if (stated !== computed)
    throw corrupt(`states the CRC-32 ${stated}, but has ${computed}; it was damaged`, { stated, computed });
  let at = keyAt(magic);
  const readField = (): Buffer | null => {
    const start = at + LENGTH_FIELD_BYTES;
    const length = start <= message.length ? message.readInt32BE(at) : 0;
    at = start + Math.max(0, length);
    return length < 0 ? null : message.subarray(start, at);
  };
  const key = readField();
  const value = readField();
  if (at !== message.length) throw corrupt(`has ${message.length} bytes, but its fields state ${at}`);
  const timestampMs = magic === 0 ? NO_TIMESTAMP : readInt64BE(message, At.timestamp);
  return {
    bytes: at,
    magic,
    compression: message.readUInt8(At.attributes) & KafkaAttribute.compression,
    timestampMs,
    key,
    value,
  };
}

const corrupt = (problem: string, details: Record<string, number> = {}): QuireError =>
  new QuireError("CORRUPT_BATCH", `a message of the set ${problem}`, { details });
