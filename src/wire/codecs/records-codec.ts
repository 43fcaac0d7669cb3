/**
 * The codec for `Records`, the body of a batch (records.proto). Brokers use it only where they need single records, as
 * for queue groups, compaction and Kafka consumers. The check of a produced batch only walks its structure
 * (`base/records/records-walk.ts`).
 *
 * Records are written into one growing buffer and read with a cursor, without an object for each record.
 */

import { QuireError } from "../../base/errors.ts";
import { KIB, limits } from "../../base/limits.ts";
import { ownBuffer } from "../../base/own-buffer.ts";
import { shortTextBytes, writeShortText } from "../../base/text/short-text.ts";
import type { Header } from "../messages/messages.ts";
import { ProtoReader } from "../protobuf/proto-reader.ts";
import { varintSize, writeVarint } from "../protobuf/proto-writer.ts";
import { bytesField, varintField } from "../protobuf/tags.ts";

export const RECORD = bytesField(1);
export const RecordField = {
  key: bytesField(1),
  value: bytesField(2),
  headers: bytesField(3),
  timestampDeltaMs: varintField(4),
} as const;
export const HeaderField = {
  key: bytesField(1),
  value: bytesField(2),
  isNull: varintField(3),
  rawKey: bytesField(4),
} as const;

/**
 * A key or a value. A string is written as UTF-8. Undefined means that the record has no key or no value, which differs
 * from an empty one.
 */
export type Content = Uint8Array | string | undefined;
export interface HeaderContent {
  readonly key: string;
  readonly value: Uint8Array | string;
  /** Whether the empty value stands for null. */
  readonly isNull?: boolean | undefined;
}
const NULL_BYTES = 2;
const NO_HEADERS: readonly HeaderContent[] = [];
const sizeOf = (content: Uint8Array | string): number =>
  typeof content === "string" ? shortTextBytes(content) : content.length;
/** Returns the size of a field of `length` bytes, with its tag and length. */
export const fieldSize = (length: number): number => 1 + varintSize(length) + length;

const INITIAL_BYTES = 16 * KIB;
/**
 * An encoder gives up a larger buffer after use. Only a large record needs one, and a pool of encoders would keep many.
 */
const KEPT_BYTES_MAX = 2 * limits.batchBytes;

/** Encodes records into the body of a batch. Can be reused for further batches. */
export class RecordsEncoder {
  #buffer: Buffer;
  #length = 0;
  readonly #usualBytes: number;

  /**
   * @param bytes the initial size of the buffer
   * @param usualBytes the usual maximum size of a body. The buffer grows beyond this size only for a larger body
   */
  constructor(bytes = INITIAL_BYTES, usualBytes = 0) {
    this.#buffer = ownBuffer(bytes);
    this.#usualBytes = usualBytes;
  }

  /**
   * Whether the body fills less than two fifths of the buffer. A copy of such a body takes less memory than the buffer
   * while the batch is sent. A full batch is not copied if the buffer has doubled for a larger one.
   */
  get isRoomy(): boolean {
    return this.#length * 5 < this.#buffer.length * 2;
  }

  /**
   * The encoded records since the last call to `clear` or `take`. The slice is valid until the next call to one of
   * these methods.
   */
  get body(): Buffer {
    return this.#buffer.subarray(0, this.#length);
  }

  /** Begins a new body in the same buffer, unless that is very large. */
  clear(): void {
    this.#length = 0;
    if (this.#buffer.length > KEPT_BYTES_MAX) this.#buffer = ownBuffer(INITIAL_BYTES);
  }

  /** Appends one record and returns its encoded size in bytes. */
  append(
    key: Content,
    value: Content,
    timestampDeltaMs: number,
    headers: readonly HeaderContent[] = NO_HEADERS,
  ): number {
    const keySize = key === undefined ? 0 : sizeOf(key);
    const valueSize = value === undefined ? 0 : sizeOf(value);
    // The zigzag encoding of sint64, without its lowest bit, the sign. A `number` above 2^53 would lose that bit.
    const delta = timestampDeltaMs < 0 ? -2 * (timestampDeltaMs + 1) : 2 * timestampDeltaMs;
    let size = (key === undefined ? 0 : fieldSize(keySize)) + (value === undefined ? 0 : fieldSize(valueSize));
    if (timestampDeltaMs !== 0) size += 1 + varintSize(delta);
    for (const header of headers)
      size += fieldSize(
        fieldSize(sizeOf(header.key)) + fieldSize(sizeOf(header.value)) + (header.isNull ? NULL_BYTES : 0),
      );

    const start = this.#length;
    const grown = fieldSize(size);
    if (start + grown > this.#buffer.length) this.#grow(start + grown);
    this.#buffer[this.#length] = RECORD;
    this.#length = writeVarint(this.#buffer, this.#length + 1, size);
    if (key !== undefined) this.#write(RecordField.key, key, keySize);
    if (value !== undefined) this.#write(RecordField.value, value, valueSize);
    for (const header of headers) this.#writeHeader(header);
    if (timestampDeltaMs !== 0) {
      const at = this.#length + 1;
      this.#buffer[this.#length] = RecordField.timestampDeltaMs;
      this.#length = writeVarint(this.#buffer, at, delta);
      if (timestampDeltaMs < 0) this.#buffer[at] = (this.#buffer[at] as number) | 1;
    }
    return this.#length - start;
  }

  /** Returns the body and begins a new one. The encoder does not change the returned memory. */
  take(): Buffer {
    const { body } = this;
    const isCopied = this.isRoomy;
    this.clear();
    if (isCopied) return Buffer.from(body);
    this.#buffer = ownBuffer(this.#buffer.length);
    return body;
  }

  #writeHeader(header: HeaderContent): void {
    const keySize = sizeOf(header.key);
    const valueSize = sizeOf(header.value);
    this.#buffer[this.#length] = RecordField.headers;
    this.#length = writeVarint(
      this.#buffer,
      this.#length + 1,
      fieldSize(keySize) + fieldSize(valueSize) + (header.isNull ? NULL_BYTES : 0),
    );
    this.#write(HeaderField.key, header.key, keySize);
    this.#write(HeaderField.value, header.value, valueSize);
    if (!header.isNull) return;
    this.#buffer[this.#length++] = HeaderField.isNull;
    this.#buffer[this.#length++] = 1;
  }

  #write(tag: number, content: Uint8Array | string, size: number): void {
    this.#buffer[this.#length] = tag;
    const at = writeVarint(this.#buffer, this.#length + 1, size);
    if (typeof content === "string") writeShortText(this.#buffer, at, content);
    else this.#buffer.set(content, at);
    this.#length = at + size;
  }

  #grow(needed: number): void {
    const doubled = this.#buffer.length * 2;
    const isUsual = needed <= this.#usualBytes && this.#usualBytes < doubled;
    const larger = ownBuffer(isUsual ? this.#usualBytes : Math.max(needed, doubled));
    larger.set(this.#buffer.subarray(0, this.#length));
    this.#buffer = larger;
  }
}

const NONE = -1;
const NO_HEADERS_READ: readonly Header[] = [];

/**
 * Reads the records of a body one after the other. After `next` has returned true, the getters describe the current
 * record. Keys and values are slices of the body, so each of them keeps the whole body in memory. Copy those that are
 * needed for longer than the batch.
 */
export class RecordsCursor {
  readonly #reader: ProtoReader;
  readonly #bodyEnd: number;
  #start = 0;
  #end = 0;
  #keyStart = NONE;
  #keyEnd = 0;
  #valueStart = NONE;
  #valueEnd = 0;
  #timestampDeltaMs = 0;
  #hasHeaders = false;

  constructor(body: Buffer) {
    this.#reader = new ProtoReader(body);
    this.#bodyEnd = body.length;
  }

  /** Moves to the next record. Returns false at the end. @throws QuireError CORRUPT_BATCH */
  next(): boolean {
    const reader = this.#reader;
    try {
      for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
        if (tag !== RECORD) {
          reader.skip(tag);
          continue;
        }
        this.#start = reader.span();
        this.#end = reader.position;
        this.#readRecord();
        return true;
      }
      return false;
    } catch (cause) {
      throw corrupt(cause);
    }
  }

  /** Like `next`, as if the body ended `bytesMax` after the current record. */
  nextWithin(bytesMax: number): boolean {
    this.#reader.end = Math.min(this.#bodyEnd, this.#end + bytesMax);
    const isCut = this.#reader.end < this.#bodyEnd;
    try {
      return this.next();
    } catch (cause) {
      if (!isCut || !(cause instanceof QuireError)) throw cause;
      throw new QuireError(
        "CORRUPT_BATCH",
        `a record exceeds the limit of ${bytesMax} uncompressed bytes, or is damaged: ${cause.message}`,
        { cause },
      );
    }
  }

  /** Undefined if the record has no key. */
  get key(): Buffer | undefined {
    return this.#keyStart === NONE ? undefined : this.#reader.buffer.subarray(this.#keyStart, this.#keyEnd);
  }

  /** Undefined if the record has no value. */
  get value(): Buffer | undefined {
    return this.#valueStart === NONE ? undefined : this.#reader.buffer.subarray(this.#valueStart, this.#valueEnd);
  }

  /** The position of the key in the body. -1 if the record has no key. */
  get keyStart(): number {
    return this.#keyStart;
  }

  get keyEnd(): number {
    return this.#keyEnd;
  }

  /** The position of the value in the body. -1 if the record has no value. */
  get valueStart(): number {
    return this.#valueStart;
  }

  get valueEnd(): number {
    return this.#valueEnd;
  }

  /** The timestamp of the record minus the base timestamp of the batch. */
  get timestampDeltaMs(): number {
    return this.#timestampDeltaMs;
  }

  /** The position in the body after the record. */
  get end(): number {
    return this.#end;
  }

  /** The encoded size of the record in bytes, without its tag and length. */
  get bytes(): number {
    return this.#end - this.#start;
  }

  get hasHeaders(): boolean {
    return this.#hasHeaders;
  }

  /** Returns the headers. They are decoded again on each call. @throws QuireError CORRUPT_BATCH */
  headers(): readonly Header[] {
    if (!this.#hasHeaders) return NO_HEADERS_READ;
    const headers: Header[] = [];
    try {
      const reader = new ProtoReader(this.#reader.buffer, this.#start, this.#end);
      for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
        if (tag === RecordField.headers) headers.push(readHeader(reader.message()));
        else reader.skip(tag);
      }
      return headers;
    } catch (cause) {
      throw corrupt(cause);
    }
  }

  /**
   * Checks the headers without allocating memory, because a small compressed batch can contain millions of them.
   *
   * @throws QuireError CORRUPT_BATCH
   */
  checkHeaders(): void {
    if (!this.#hasHeaders) return;
    const reader = this.#reader;
    reader.position = this.#start;
    reader.end = this.#end;
    try {
      for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
        if (tag === RecordField.headers) skipMessage(reader);
        else reader.skip(tag);
      }
    } catch (cause) {
      throw corrupt(cause);
    }
    reader.end = this.#bodyEnd;
  }

  #readRecord(): void {
    const reader = this.#reader;
    reader.position = this.#start;
    reader.end = this.#end;
    this.#keyStart = NONE;
    this.#valueStart = NONE;
    this.#timestampDeltaMs = 0;
    this.#hasHeaders = false;
    for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
      if (tag === RecordField.key) {
        this.#keyStart = reader.span();
        this.#keyEnd = reader.position;
      } else if (tag === RecordField.value) {
        this.#valueStart = reader.span();
        this.#valueEnd = reader.position;
      } else if (tag === RecordField.timestampDeltaMs) this.#timestampDeltaMs = reader.sint64();
      else {
        if (tag === RecordField.headers) this.#hasHeaders = true;
        reader.skip(tag);
      }
    }
    reader.end = this.#bodyEnd;
  }
}

/** Shared, because a record can have half a million empty headers. */
const EMPTY_HEADER: Header = { key: "", value: Buffer.alloc(0) };

export function readHeader(reader: ProtoReader): Header {
  if (reader.position === reader.end) return EMPTY_HEADER;
  let { key, value } = EMPTY_HEADER;
  let isNull = false;
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === HeaderField.key) key = reader.name();
    else if (tag === HeaderField.value) value = reader.bytes();
    else if (tag === HeaderField.isNull) isNull = reader.bool();
    else reader.skip(tag);
  }
  return isNull && value.length === 0 ? { key, value, isNull } : { key, value };
}

/** Skips a nested message field by field, and thereby checks it. */
function skipMessage(reader: ProtoReader): void {
  const { end } = reader;
  const start = reader.span();
  reader.end = reader.position;
  reader.position = start;
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) reader.skip(tag);
  reader.end = end;
}

function corrupt(cause: unknown): QuireError {
  const why = cause instanceof Error ? cause.message : String(cause);
  return new QuireError("CORRUPT_BATCH", `the batch's records cannot be decoded: ${why}`, { cause });
}
