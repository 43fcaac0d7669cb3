/**
 * Writes protobuf in two passes with the same layout function. The first pass measures the message, and the second
 * fills a buffer of exactly that size. A large message therefore needs only one allocation and at most one copy.
 *
 * Scalars with their default value are left out, as in proto3. The `always…` methods write such values too. They are
 * for `optional` fields and for fields of a `oneof`, whose presence has a meaning.
 */
import { assert } from "../../base/assert.ts";
import { KIB } from "../../base/limits.ts";
import { shortTextBytes, writeShortText } from "../../base/text/short-text.ts";

/** From this size on, a further part costs less than a copy. */
const SHARED_BYTES_MIN = 32 * KIB;
/**
 * A part that waits for a slow receiver keeps its whole memory alive. That memory is at most this many times its size.
 */
const MEMORY_FACTOR_MAX = 16;

const isWorthSharing = (bytes: Uint8Array): boolean =>
  bytes.length >= SHARED_BYTES_MIN && bytes.length * MEMORY_FACTOR_MAX >= bytes.buffer.byteLength;

export interface Sink {
  /**
   * Writes an int32, int64, uint32, uint64 or enum, unless `value` is 0 or undefined. Any other value must be a safe
   * integer.
   */
  integer(tag: number, value: number | undefined): void;
  alwaysInteger(tag: number, value: number): void;
  bool(tag: number, value: boolean | undefined): void;
  alwaysFixed32(tag: number, value: number): void;
  alwaysDouble(tag: number, value: number): void;
  string(tag: number, value: string | undefined): void;
  bytes(tag: number, value: Uint8Array | undefined): void;
  alwaysBytes(tag: number, value: Uint8Array): void;
  /** Writes a bytes field of `length` bytes. `fill` writes the content into `buffer`, starting at the position `at`. */
  region(tag: number, length: number, fill: (buffer: Buffer, at: number) => void): void;
  /** Writes bytes without a tag and a length, as content of the field that `begin` has opened. */
  content(value: Uint8Array): void;
  /** Like `content`, for `length` bytes that `write` derives from `value`. */
  contentOf<Value>(length: number, write: (buffer: Buffer, at: number, value: Value) => void, value: Value): void;
  /** Begins a nested message, which the matching `end` completes. */
  begin(tag: number): void;
  end(): void;
}

/** Writes the fields of one message. The function is called twice, and must write the same fields both times. */
export type Layout<Message> = (sink: Sink, message: Message) => void;

export function encode<Message>(layout: Layout<Message>, message: Message): Buffer {
  const sizer = new Sizer();
  layout(sizer, message);
  const writer = new Writer(Buffer.allocUnsafe(sizer.size), sizer.lengths, undefined);
  layout(writer, message);
  writer.finish();
  return writer.buffer;
}

/** Returns the bytes of `encode` in parts. Large fields are not copied, and must therefore never change. */
export function encodeInParts<Message>(layout: Layout<Message>, message: Message): Uint8Array[] {
  const sizer = new Sizer();
  layout(sizer, message);
  const parts: Uint8Array[] = [];
  const writer = new Writer(Buffer.allocUnsafe(sizer.size - sizer.sharedBytes), sizer.lengths, parts);
  layout(writer, message);
  writer.finish();
  return parts;
}

const TWO_TO_28 = 2 ** 28;
const TWO_TO_32 = 2 ** 32;

/** Returns the length of a safe integer as a varint, in bytes. A negative number is extended to 64 bits. */
export function varintSize(value: number): number {
  if (value < 0) return 10;
  let size = 1;
  let rest = value;
  while (rest >= 128) {
    rest = rest < TWO_TO_32 ? rest >>> 7 : Math.floor(rest / 128);
    size += 1;
  }
  return size;
}

class Sizer implements Sink {
  size = 0;
  /** The part of `size` that `encodeInParts` does not copy. */
  sharedBytes = 0;
  /** The lengths of strings and nested messages, in the order in which the second pass writes them. */
  readonly lengths: number[] = [];
  /** The positions in `lengths` of the open messages. Until its end, a message has its start there. */
  readonly #open: number[] = [];

  integer(tag: number, value: number | undefined): void {
    if (value !== undefined && value !== 0) this.alwaysInteger(tag, value);
  }

  alwaysInteger(tag: number, value: number): void {
    assert(Number.isSafeInteger(value), () => `a number in a message is a safe integer, not ${value}`);
    this.size += varintSize(tag) + varintSize(value);
  }

  bool(tag: number, value: boolean | undefined): void {
    if (value === true) this.size += varintSize(tag) + 1;
  }

  alwaysFixed32(tag: number, _value: number): void {
    this.size += varintSize(tag) + 4;
  }

  alwaysDouble(tag: number, _value: number): void {
    this.size += varintSize(tag) + 8;
  }

  string(tag: number, value: string | undefined): void {
    if (value === undefined || value === "") return;
    const length = shortTextBytes(value);
    this.lengths.push(length);
    this.size += varintSize(tag) + varintSize(length) + length;
  }

  bytes(tag: number, value: Uint8Array | undefined): void {
    if (value !== undefined && value.length > 0) this.alwaysBytes(tag, value);
  }

  alwaysBytes(tag: number, value: Uint8Array): void {
    this.size += varintSize(tag) + varintSize(value.length);
    this.content(value);
  }

  content(value: Uint8Array): void {
    this.size += value.length;
    if (isWorthSharing(value)) this.sharedBytes += value.length;
  }

  contentOf(length: number): void {
    this.size += length;
  }

  region(tag: number, length: number): void {
    this.size += varintSize(tag) + varintSize(length) + length;
  }

  begin(tag: number): void {
    this.size += varintSize(tag);
    this.#open.push(this.lengths.length);
    this.lengths.push(this.size);
  }

  end(): void {
    const slot = this.#open.pop();
    assert(slot !== undefined, "every end has its begin");
    const length = this.size - (this.lengths[slot] as number);
    this.lengths[slot] = length;
    this.size += varintSize(length);
  }
}

class Writer implements Sink {
  readonly buffer: Buffer;
  position = 0;
  readonly #lengths: readonly number[];
  #nextLength = 0;
  readonly #parts: Uint8Array[] | undefined;
  /** The position in `buffer` at which the next part begins. */
  #partAt = 0;

  /** @param parts receives slices of `buffer` and the shared fields between them; undefined to copy all fields */
  constructor(buffer: Buffer, lengths: readonly number[], parts: Uint8Array[] | undefined) {
    this.buffer = buffer;
    this.#lengths = lengths;
    this.#parts = parts;
  }

  finish(): void {
    assert(
      this.position === this.buffer.length,
      () => `both passes agree: ${this.buffer.length} bytes were measured, ${this.position} written`,
    );
    this.#endPart();
  }

  integer(tag: number, value: number | undefined): void {
    if (value !== undefined && value !== 0) this.alwaysInteger(tag, value);
  }

  alwaysInteger(tag: number, value: number): void {
    this.#varint(tag);
    this.#varint(value);
  }

  bool(tag: number, value: boolean | undefined): void {
    if (value === true) this.alwaysInteger(tag, 1);
  }

  alwaysFixed32(tag: number, value: number): void {
    this.#varint(tag);
    this.position = this.buffer.writeUInt32LE(value, this.position);
  }

  alwaysDouble(tag: number, value: number): void {
    this.#varint(tag);
    this.position = this.buffer.writeDoubleLE(value, this.position);
  }

  string(tag: number, value: string | undefined): void {
    if (value === undefined || value === "") return;
    this.begin(tag);
    this.position = writeShortText(this.buffer, this.position, value);
  }

  bytes(tag: number, value: Uint8Array | undefined): void {
    if (value !== undefined && value.length > 0) this.alwaysBytes(tag, value);
  }

  alwaysBytes(tag: number, value: Uint8Array): void {
    this.#varint(tag);
    this.#varint(value.length);
    this.content(value);
  }

  content(value: Uint8Array): void {
    if (this.#parts !== undefined && isWorthSharing(value)) {
      this.#endPart();
      this.#parts.push(value);
      return;
    }
    this.buffer.set(value, this.position);
    this.position += value.length;
  }

  contentOf<Value>(length: number, write: (buffer: Buffer, at: number, value: Value) => void, value: Value): void {
    write(this.buffer, this.position, value);
    this.position += length;
  }

  region(tag: number, length: number, fill: (buffer: Buffer, at: number) => void): void {
    this.#varint(tag);
    this.#varint(length);
    fill(this.buffer, this.position);
    this.position += length;
  }

  begin(tag: number): void {
    this.#varint(tag);
    this.#varint(this.#lengths[this.#nextLength++] as number);
  }

  end(): void {}

  #endPart(): void {
    if (this.position > this.#partAt) this.#parts?.push(this.buffer.subarray(this.#partAt, this.position));
    this.#partAt = this.position;
  }

  #varint(value: number): void {
    this.position = writeVarint(this.buffer, this.position, value);
  }
}

/** Writes a safe integer as a varint and returns the position after it. The buffer must have room for it. */
export function writeVarint(buffer: Uint8Array, at: number, value: number): number {
  let position = at;
  if (value >= 0 && value < TWO_TO_28) {
    let rest = value;
    while (rest >= 128) {
      buffer[position++] = (rest & 0x7f) | 0x80;
      rest >>>= 7;
    }
    buffer[position++] = rest;
    return position;
  }
  // The value is split into two halves of 32 bits in two's complement. This uses division, because a shift would keep
  // only the lower 32 bits.
  let high = Math.floor(value / TWO_TO_32);
  let low = value - high * TWO_TO_32;
  high >>>= 0;
  while (high !== 0 || low >= 128) {
    buffer[position++] = (low & 0x7f) | 0x80;
    low = ((low >>> 7) | ((high & 0x7f) << 25)) >>> 0;
    high >>>= 7;
  }
  buffer[position++] = low;
  return position;
}
