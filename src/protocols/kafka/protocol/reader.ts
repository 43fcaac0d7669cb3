import { recentText } from "../../../base/text/recent-text.ts";
import { NO_BYTES } from "./empty-values.ts";
import { MalformedMessageError } from "./malformed-message-error.ts";

/** Kafka's limit for a string, also in the versions whose encoding could express more. */
export const STRING_BYTES_MAX = 0x7fff;

/**
 * The most elements in all arrays of one request. An element can take one byte in the message and a hundred in memory,
 * so the size of the message alone is no useful bound.
 */
export const REQUEST_ELEMENTS_MAX = 100_000;

/**
 * Reads the primitive types of Kafka's protocol from one complete message. Each method either returns a value or throws
 * a `MalformedMessageError`, and checks a length before it allocates anything.
 */
export class KafkaReader {
  /** Whether lengths are compact and structures end with tagged fields. A codec sets it from the version. */
  isFlexible = false;
  readonly #bytes: Buffer;
  readonly #elementsMax: number;
  #elements = 0;
  #at = 0;
  #end: number;

  constructor(bytes: Buffer, { elementsMax = REQUEST_ELEMENTS_MAX }: { elementsMax?: number } = {}) {
    this.#bytes = bytes;
    this.#end = bytes.length;
    this.#elementsMax = elementsMax;
  }

  /** The number of bytes that have not been read. */
  get remaining(): number {
    return this.#end - this.#at;
  }

  bool(): boolean {
    return this.int8() !== 0;
  }

  int8(): number {
    return this.#bytes.readInt8(this.#take(1));
  }

  uint16(): number {
    return this.#bytes.readUInt16BE(this.#take(2));
  }

  int16(): number {
    return this.#bytes.readInt16BE(this.#take(2));
  }

  int32(): number {
    return this.#bytes.readInt32BE(this.#take(4));
  }

  /**
   * Always returns a safe integer: a value beyond ±(2^53 − 1), such as Java's `Long.MAX_VALUE`, becomes the nearest
   * one.
   */
  int64(): number {
    const at = this.#take(8);
    const high = this.#bytes.readInt32BE(at);
    const low = this.#bytes.readUInt32BE(at + 4);
    return high === 0
      ? low
      : Math.max(Number.MIN_SAFE_INTEGER, Math.min(Number.MAX_SAFE_INTEGER, high * 2 ** 32 + low));
  }

  float64(): number {
    return this.#bytes.readDoubleBE(this.#take(8));
  }

  /** Reads an unsigned integer of variable length, below 2^32. */
  uvarint(): number {
    let value = 0;
    for (let shift = 0; shift <= 28; shift += 7) {
      const byte = this.#bytes.readUInt8(this.#take(1));
      if (shift === 28 && byte > 0x0f) break;
      value |= (byte & 0x7f) << shift;
      if (byte < 0x80) return value >>> 0;
    }
    throw this.#malformed("an integer of variable length has more than 32 bits");
  }

  /** Returns the text of 36 characters. */
  uuid(): string {
    const at = this.#take(16);
    const hex = this.#bytes.toString("hex", at, at + 16);
    return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-${hex.slice(12, 16)}-${hex.slice(16, 20)}-${hex.slice(20)}`;
  }

  string(): string {
    return this.#required(this.nullableString(), "a string");
  }

  /** Like `string`, for a name that most requests repeat. See `recentText`. */
  name(): string {
    return this.#required(this.nullableName(), "a string");
  }

  nullableName(): string | null {
    return this.#text(recentText);
  }

  nullableString(): string | null {
    return this.#text(undefined);
  }

  #text(known: typeof recentText | undefined): string | null {
    const length = this.isFlexible ? this.uvarint() - 1 : this.int16();
    if (length < 0) return null;
    if (length > STRING_BYTES_MAX)
      throw this.#malformed(`a string has ${length} bytes; the limit is ${STRING_BYTES_MAX}`);
    const at = this.#take(length);
    const text = known?.(this.#bytes, at, at + length) ?? this.#bytes.toString("utf8", at, at + length);
    // Each invalid byte becomes three, and no response could repeat the result.
    if (length > STRING_BYTES_MAX / 3 && Buffer.byteLength(text) > STRING_BYTES_MAX)
      throw this.#malformed("a long string is not UTF-8");
    return text;
  }

  /**
   * Returns a slice of the message. Copy it before keeping it for long, because it keeps the whole message in memory.
   */
  bytes(): Buffer {
    return this.#required(this.nullableBytes(), "a field of bytes");
  }

  nullableBytes(): Buffer | null {
    const length = this.#length();
    if (length <= 0) return length === 0 ? NO_BYTES : null;
    const at = this.#take(length);
    return this.#bytes.subarray(at, at + length);
  }

  /** Reads the number of elements of an array that must not be null. */
  arrayLength(): number {
    return this.#required(this.#count(), "an array");
  }

  array<Item>(readItem: () => Item): Item[] {
    return this.#required(this.nullableArray(readItem), "an array");
  }

  nullableArray<Item>(readItem: () => Item): Item[] | null {
    const count = this.#count();
    if (count === null) return null;
    const items = new Array<Item>(count);
    for (let index = 0; index < count; index++) items[index] = readItem();
    return items;
  }

  nullableStruct<Value>(read: () => Value): Value | null {
    return this.int8() < 0 ? null : read();
  }

  /** Skips the tagged fields at the end of a structure. Does nothing unless the version is flexible. */
  skipTags(): void {
    this.tags(undefined);
  }

  /**
   * Calls `readField` for each tagged field at the end of a structure. It can read only the bytes of that field; those
   * that it leaves are skipped.
   */
  tags(readField: ((tag: number) => void) | undefined): void {
    if (!this.isFlexible) return;
    for (let left = this.#admit(this.uvarint()); left > 0; left--) {
      const tag = this.uvarint();
      const start = this.#take(this.uvarint());
      if (readField === undefined) continue;
      const fieldEnd = this.#at;
      const end = this.#end;
      [this.#at, this.#end] = [start, fieldEnd];
      readField(tag);
      [this.#at, this.#end] = [fieldEnd, end];
    }
  }

  #length(): number {
    return this.isFlexible ? this.uvarint() - 1 : this.int32();
  }

  #count(): number | null {
    const count = this.#length();
    return count < 0 ? null : this.#admit(count);
  }

  /** Checks a number of elements. Each takes at least one byte. */
  #admit(count: number): number {
    if (count > this.remaining)
      throw this.#malformed(`${count} elements are announced, but only ${this.remaining} bytes follow`);
    this.#elements += count;
    if (this.#elements > this.#elementsMax)
      throw this.#malformed(`its arrays have more than ${this.#elementsMax} elements; split it into several`);
    return count;
  }

  /** Moves past `length` bytes, and returns where they start. */
  #take(length: number): number {
    if (length > this.remaining)
      throw this.#malformed(`a field has ${length} bytes, but only ${this.remaining} follow`);
    const at = this.#at;
    this.#at += length;
    return at;
  }

  #required<Value>(value: Value | null, what: string): Value {
    if (value === null) throw this.#malformed(`${what} is null where this version does not allow it`);
    return value;
  }

  #malformed(problem: string): MalformedMessageError {
    return new MalformedMessageError(`${problem} (at byte ${this.#at} of ${this.#bytes.length})`);
  }
}
