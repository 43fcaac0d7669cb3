/**
 * Joins the bodies of batches to one `Records` message (records.proto). Keys, values and headers keep their bytes, and
 * only the timestamps are encoded again.
 */
import { plainHeader, type RecordBatchHeader } from "../../../base/records/record-batch.ts";
import { fromZigzag, isText, read, toZigzag, varint, varintBytes, writeVarint } from "./varints.ts";

export interface EncodedBatch {
  readonly batch: RecordBatchHeader;
  readonly body: Buffer;
}

const RECORD = 0x0a;
const RecordField = { key: 0x0a, value: 0x12, header: 0x1a, timestampDelta: 0x20 } as const;
const HeaderField = { key: 0x0a, value: 0x12, isNull: 0x18 } as const;
/**
 * A record may gain the tag and five bytes of a timestamp, and a byte of length. In Kafka's format: four of a
 * timestamp, two of an offset, and one of length.
 */
const RECORD_GROWTH_BYTES_MAX = 7;

/** Returns the most bytes that a batch can take in a merged body. */
export const mergedBytesMax = ({ batch, body }: EncodedBatch): number =>
  body.length + batch.recordCount * RECORD_GROWTH_BYTES_MAX;

/**
 * Whether every decoder can read the records of an uncompressed batch. A decoder gives up a whole body for one bad
 * record, which must not hide the records of other producers. The check is stricter than protobuf: it accepts only
 * known fields, and a timestamp only as the last field, within the batch's own range.
 */
export function isMergeable({ batch, body }: EncodedBatch): boolean {
  let count = 0;
  for (let at = 0; at < body.length; count++) {
    const end = body[at] === RECORD ? spanEnd(body, at + 1, body.length) : -1;
    const deltaAt = end < 0 ? -1 : checkedFieldsEnd(body, read.end, end);
    if (deltaAt < 0) return false;
    if (deltaAt < end) {
      const zigzag = varint(body, deltaAt + 1);
      const timestampMs = batch.baseTimestampMs + fromZigzag(zigzag);
      if (zigzag < 0 || read.end !== end || timestampMs < 0 || timestampMs > batch.maxTimestampMs) return false;
    }
    at = end;
  }
  return count === batch.recordCount;
}

export interface RecordsSummary extends Pick<RecordBatchHeader, "recordCount" | "baseTimestampMs" | "maxTimestampMs"> {
  readonly bytesMax: number;
}

export function summaryOf(parts: readonly EncodedBatch[]): RecordsSummary {
  const about = { recordCount: 0, baseTimestampMs: Number.POSITIVE_INFINITY, maxTimestampMs: 0, bytesMax: 0 };
  for (const part of parts) {
    about.recordCount += part.batch.recordCount;
    about.baseTimestampMs = Math.min(about.baseTimestampMs, part.batch.baseTimestampMs);
    about.maxTimestampMs = Math.max(about.maxTimestampMs, part.batch.maxTimestampMs);
    about.bytesMax += mergedBytesMax(part);
  }
  return about;
}

/**
 * Returns one batch without a producer, with the records of all parts. The parts must be mergeable, with one priority
 * and base timestamps within hours.
 */
export function mergeRecords(parts: readonly EncodedBatch[]): EncodedBatch {
  const about = summaryOf(parts);
  const body = joinRecords(parts, about);
  return { batch: Object.assign(plainHeader(body, about), { priority: parts[0]?.batch.priority ?? 0 }), body };
}

/** Returns only the body of `mergeRecords`. */
export function joinRecords(parts: readonly EncodedBatch[], { baseTimestampMs, bytesMax }: RecordsSummary): Buffer {
  const into = Buffer.allocUnsafe(bytesMax);
  let length = 0;
  for (const { batch, body } of parts)
    length = writeShifted(into, length, body, batch.baseTimestampMs - baseTimestampMs);
  return into.subarray(0, length);
}

/** Writes the records of `body` with `shiftMs` added to their timestamp deltas. Returns the position after them. */
function writeShifted(into: Buffer, from: number, body: Buffer, shiftMs: number): number {
  if (shiftMs === 0) return from + body.copy(into, from);
  let to = from;
  for (let at = 0; at < body.length;) {
    const end = spanEnd(body, at + 1, body.length);
    const start = read.end;
    let deltaAt = start;
    while (deltaAt < end && body[deltaAt] !== RecordField.timestampDelta) deltaAt = spanEnd(body, deltaAt + 1, end);
    const zigzag = toZigzag(shiftMs + (deltaAt < end ? fromZigzag(varint(body, deltaAt + 1)) : 0));
    into[to] = RECORD;
    to = writeVarint(into, to + 1, deltaAt - start + 1 + varintBytes(zigzag));
    to += body.copy(into, to, start, deltaAt);
    into[to] = RecordField.timestampDelta;
    to = writeVarint(into, to + 1, zigzag);
    at = end;
  }
  return to;
}

/**
 * Returns the position of a record's timestamp, or `end` if it has none. Returns -1 if a field before that position is
 * unknown or malformed.
 */
function checkedFieldsEnd(body: Buffer, start: number, end: number): number {
  let at = start;
  while (at < end && body[at] !== RecordField.timestampDelta) {
    const tag = body[at];
    if (tag !== RecordField.key && tag !== RecordField.value && tag !== RecordField.header) return -1;
    at = spanEnd(body, at + 1, end);
    if (at < 0 || (tag === RecordField.header && !isHeader(body, read.end, at))) return -1;
  }
  return at;
}

function isHeader(body: Buffer, start: number, end: number): boolean {
  for (let at = start; at < end;) {
    const tag = body[at];
    if (tag === HeaderField.isNull) at = varint(body, at + 1) < 0 || read.end > end ? -1 : read.end;
    else at = tag === HeaderField.key || tag === HeaderField.value ? spanEnd(body, at + 1, end) : -1;
    // Generated decoders refuse a string that is not UTF-8.
    if (at < 0 || (tag === HeaderField.key && !isText(body, read.end, at))) return false;
  }
  return true;
}

/**
 * Returns the end of the bytes whose length is at `at`, and sets `read.end` to their start. Returns -1 if they exceed
 * `limit`.
 */
function spanEnd(body: Buffer, at: number, limit: number): number {
  const length = varint(body, at);
  return length < 0 || read.end + length > limit ? -1 : read.end + length;
}
