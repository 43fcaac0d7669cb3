/**
 * Joins the records of Kafka batches. Keys, values and headers keep their bytes, and only the deltas of timestamps and
 * offsets are encoded again.
 */
import {
  KafkaBatchAt as At,
  KafkaAttribute,
  kafkaAttributesOf,
  readInt64BE,
} from "../../../base/records/kafka-batch.ts";
import type { EncodedBatch, RecordsSummary } from "./merge-records.ts";
import { fromZigzag, isText, read, toZigzag, varint, varintBytes, writeVarint } from "./varints.ts";

/** The length -1 as a zigzag number. */
const NULL = 1;

/**
 * Like `isMergeable`, for a Kafka batch with uncompressed records. It is stricter than the check on arrival, because
 * some clients fail on padded numbers, lengths below -1, or header keys that are not UTF-8.
 */
export function isMergeableKafka({ batch, body }: EncodedBatch): boolean {
  // Readers ignore the timestamps in the records of a batch with an append time.
  const hasOwnTimes = (kafkaAttributesOf(body) & KafkaAttribute.logAppendTime) === 0;
  if (hasOwnTimes && readInt64BE(body, At.baseTimestamp) !== batch.baseTimestampMs) return false;
  let position = 0;
  for (let at: number = At.records; at < body.length; position++) {
    const end = fieldEnd(body, at, body.length);
    if (end <= read.end || body[read.end] !== 0) return false;
    const zigzag = varint(body, read.end + 1);
    const timestampMs = batch.baseTimestampMs + fromZigzag(zigzag);
    if (zigzag < 0 || (hasOwnTimes && (timestampMs < 0 || timestampMs > batch.maxTimestampMs))) return false;
    if (varint(body, read.end) !== toZigzag(position) || !areFields(body, read.end, end)) return false;
    at = end;
  }
  return position === batch.recordCount;
}

/** Whether the bytes are exactly a key, a value and headers. */
function areFields(body: Buffer, start: number, end: number): boolean {
  const valueEnd = fieldEnd(body, fieldEnd(body, start, end), end);
  const zigzag = valueEnd < 0 ? -1 : varint(body, valueEnd);
  if (zigzag & 1) return false;
  let at = read.end;
  for (let left = zigzag >> 1; left > 0; left--) {
    const keyEnd = fieldEnd(body, at, end);
    if (keyEnd < 0 || (body[at] as number) & 1 || !isText(body, read.end, keyEnd)) return false;
    at = fieldEnd(body, keyEnd, end);
  }
  return at === end;
}

/**
 * Returns the end of the bytes whose length is at `at`, and sets `read.end` to their start. Returns -1 if they exceed
 * `limit`, or if `at` is -1.
 */
function fieldEnd(body: Buffer, at: number, limit: number): number {
  const zigzag = at < 0 ? -1 : varint(body, at);
  const end = read.end + (zigzag >> 1);
  return (zigzag & 1 && zigzag !== NULL) || end > limit ? -1 : end;
}

/** Returns the records of mergeable batches, after room for a header. */
export function joinKafkaRecords(
  parts: readonly EncodedBatch[],
  { baseTimestampMs, bytesMax }: RecordsSummary,
): Buffer {
  const into = Buffer.allocUnsafe(bytesMax);
  let to: number = At.records;
  let position = 0;
  for (const { batch, body } of parts) {
    const shiftMs = batch.baseTimestampMs - baseTimestampMs;
    for (let at: number = At.records; at < body.length; position++) {
      at = fieldEnd(body, at, body.length);
      const timestampDelta = toZigzag(shiftMs + fromZigzag(varint(body, read.end + 1)));
      const offsetDelta = toZigzag(position);
      varint(body, read.end);
      to = writeVarint(into, to, toZigzag(1 + varintBytes(timestampDelta) + varintBytes(offsetDelta) + at - read.end));
      into[to] = 0;
      to = writeVarint(into, writeVarint(into, to + 1, timestampDelta), offsetDelta);
      to += body.copy(into, to, read.end, at);
    }
  }
  return into.subarray(0, to);
}
