/**
 * The encoder of `FollowResponse` (fetch.proto). The body of a batch is converted to its field `records` once, and then
 * serves every stream that follows the partition.
 */
import { assert } from "../../base/assert.ts";
import { QuireError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import type { FollowResponse } from "../messages/follow-response.ts";
import type { Header, Init } from "../messages/messages.ts";
import { encode, type Sink, varintSize, writeVarint } from "../protobuf/proto-writer.ts";
import { bytesField, varintField } from "../protobuf/tags.ts";
import { fieldSize, HeaderField, RecordsCursor } from "./records-codec.ts";
import { writeThrottle } from "./throttle.ts";

const Response = {
  records: bytesField(1),
  offsets: bytesField(2),
  topicId: bytesField(3),
  throttle: bytesField(4),
} as const;
const MapEntry = { key: varintField(1), value: varintField(2) } as const;
const Field = {
  key: bytesField(1),
  value: bytesField(2),
  headers: bytesField(3),
  partition: varintField(4),
  offset: varintField(5),
  timestampMs: varintField(6),
} as const;
/** The usual maximum by which a record grows. */
const ADDED_BYTES = 20;
const NULL_BYTES = 2;

export interface EncodedRecords {
  readonly bytes: Buffer;
  /**
   * The position after each record. A record begins where the one before it ends. One that is too large for any topic
   * is left out, and has no bytes.
   */
  readonly ends: Int32Array;
}

export interface BatchPlace {
  readonly partition: number;
  readonly baseOffset: number;
  readonly baseTimestampMs: number;
  readonly recordCount: number;
}

/**
 * Re-encodes each field instead of copying whole records. Brokers do not check compressed batches, and a client's
 * decoder refuses a whole message for one header whose key is not UTF-8.
 */
export class FollowedRecordsEncoder {
  readonly #body: Buffer;
  readonly #place: BatchPlace;
  readonly #cursor: RecordsCursor;
  readonly #ends: Int32Array;
  #buffer: Buffer;
  #length = 0;
  #count = 0;

  /** @param body uncompressed. @throws QuireError CORRUPT_BATCH */
  constructor(body: Buffer, place: BatchPlace) {
    const { recordCount } = place;
    if (2 * recordCount > body.length)
      throw new QuireError("CORRUPT_BATCH", `the batch states ${recordCount} records in ${body.length} bytes`);
    this.#body = body;
    this.#place = place;
    this.#cursor = new RecordsCursor(body);
    this.#ends = new Int32Array(recordCount);
    this.#buffer = Buffer.allocUnsafe(body.length + recordCount * ADDED_BYTES);
  }

  /**
   * Converts about this many further bytes. Returns the result at the end of the body.
   *
   * @throws QuireError CORRUPT_BATCH
   */
  advance(bytes: number): EncodedRecords | undefined {
    const cursor = this.#cursor;
    const { recordCount } = this.#place;
    const sliceEnd = cursor.end + bytes;
    while (cursor.next()) {
      if (this.#count === recordCount)
        throw new QuireError("CORRUPT_BATCH", `the batch has more than the ${recordCount} records that it states`);
      const valueBytes = cursor.valueStart < 0 ? 0 : cursor.valueEnd - cursor.valueStart;
      // Larger headers could take gigabytes as objects.
      if (cursor.bytes - valueBytes <= limits.responseBytes && cursor.bytes <= limits.largeBatchBytes) this.#append();
      this.#ends[this.#count++] = this.#length;
      if (cursor.end >= sliceEnd) return undefined;
    }
    if (this.#count < recordCount)
      throw new QuireError("CORRUPT_BATCH", `the batch has ${this.#count} records instead of ${recordCount}`);
    return { bytes: this.#buffer.subarray(0, this.#length), ends: this.#ends };
  }

  #append(): void {
    const { keyStart, keyEnd, valueStart, valueEnd, timestampDeltaMs } = this.#cursor;
    const { partition, baseOffset, baseTimestampMs } = this.#place;
    const headers = this.#cursor.headers();
    const offset = baseOffset + this.#count;
    const timestampMs = baseTimestampMs + timestampDeltaMs;
    let size = 3 + varintSize(partition) + varintSize(offset) + varintSize(timestampMs);
    if (keyStart >= 0) size += fieldSize(keyEnd - keyStart);
    if (valueStart >= 0) size += fieldSize(valueEnd - valueStart);
    for (const header of headers) size += fieldSize(sizeOf(header));
    this.#reserve(fieldSize(size));
    this.#number(Response.records, size);
    if (keyStart >= 0) this.#bytes(Field.key, this.#body, keyStart, keyEnd);
    if (valueStart >= 0) this.#bytes(Field.value, this.#body, valueStart, valueEnd);
    for (const header of headers) this.#header(header);
    this.#number(Field.partition, partition);
    this.#number(Field.offset, offset);
    this.#number(Field.timestampMs, timestampMs);
  }

  #header(header: Header): void {
    const { key, value, isNull } = header;
    this.#number(Field.headers, sizeOf(header));
    if (key !== "") {
      this.#number(HeaderField.key, Buffer.byteLength(key));
      this.#length += this.#buffer.write(key, this.#length);
    }
    if (value.length > 0) this.#bytes(HeaderField.value, value, 0, value.length);
    if (isNull === true) this.#number(HeaderField.isNull, 1);
  }

  #number(tag: number, value: number): void {
    this.#buffer[this.#length] = tag;
    this.#length = writeVarint(this.#buffer, this.#length + 1, value);
  }

  #bytes(tag: number, source: Buffer, start: number, end: number): void {
    this.#number(tag, end - start);
    this.#length += source.copy(this.#buffer, this.#length, start, end);
  }

  #reserve(bytes: number): void {
    if (this.#length + bytes <= this.#buffer.length) return;
    const larger = Buffer.allocUnsafe(Math.ceil((this.#length + bytes) * 1.5));
    this.#buffer.copy(larger, 0, 0, this.#length);
    this.#buffer = larger;
  }
}

const sizeOf = ({ key, value, isNull }: Header): number =>
  (key === "" ? 0 : fieldSize(Buffer.byteLength(key))) +
  (value.length === 0 ? 0 : fieldSize(value.length)) +
  (isNull === true ? NULL_BYTES : 0);

/** Takes the records from `encodedRecords`, and does not copy large slices. */
export const encodeFollowResponse = (response: Init<FollowResponse>): Buffer => encode(writeResponse, response);

function writeResponse(
  sink: Sink,
  { records = [], encodedRecords = [], offsets = {}, topicId, throttle }: Init<FollowResponse>,
): void {
  assert(records.length === 0, "the records of a response are encoded before");
  for (const part of encodedRecords) sink.content(part);
  for (const [partition, offset = 0] of Object.entries(offsets)) {
    sink.begin(Response.offsets);
    sink.alwaysInteger(MapEntry.key, Number(partition));
    sink.alwaysInteger(MapEntry.value, offset);
    sink.end();
  }
  sink.string(Response.topicId, topicId);
  writeThrottle(sink, Response.throttle, throttle);
}
