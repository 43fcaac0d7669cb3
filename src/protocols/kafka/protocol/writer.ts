import type { Sliced } from "../../../base/scheduler/sliced.ts";
import { shortTextBytes, writeShortText } from "../../../base/text/short-text.ts";
import { NO_BYTES } from "./empty-values.ts";
import { STRING_BYTES_MAX } from "./reader.ts";

const CHUNK_BYTES_MIN = 256;
const CHUNK_BYTES_MAX = 64 * 1024;
/** Fewer bytes are copied, because that is cheaper than another buffer in the list. */
const SLICE_BYTES_MIN = 512;

export interface TaggedField {
  readonly tag: number;
  write(writer: KafkaWriter): void;
}

/** An array whose items belong before the part with the index `at`. */
interface Postponed {
  readonly at: number;
  readonly items: readonly unknown[];
  writeItem(item: unknown): void;
}

/**
 * Writes the primitive types of Kafka's protocol into a list of buffers. A value that its type cannot express throws a
 * `RangeError`.
 */
export class KafkaWriter {
  /** Whether lengths are compact and structures end with tagged fields. A codec sets it from the version. */
  isFlexible = false;
  /** The items of arrays that may still be written at once. `writePostponed` writes the others. */
  itemsLeft = Number.POSITIVE_INFINITY;
  #postponed: Postponed[] | undefined;
  readonly #parts: Buffer[] = [];
  #partsBytes = 0;
  /** The bytes of `#chunk` from `#start` to `#at` are written, and not yet in `#parts`. */
  #chunk = NO_BYTES;
  #start = 0;
  #at = 0;

  /** The number of bytes written. */
  get length(): number {
    return this.#partsBytes + this.#at - this.#start;
  }

  /** Returns all bytes written, in order. */
  finish(): Buffer[] {
    this.#closePart();
    return this.#parts;
  }

  /** Call it after the last field, and before `finish`. Yields only if `itemsLeft` was exceeded. */
  *writePostponed(): Sliced<void> {
    if (this.#postponed === undefined) return;
    const written = this.finish().splice(0);
    this.itemsLeft = Number.POSITIVE_INFINITY;
    let next = 0;
    for (const { at, items, writeItem } of this.#postponed) {
      while (next < at) this.#parts.push(written[next++] as Buffer);
      for (const item of items) {
        yield;
        writeItem(item);
      }
      this.#closePart();
    }
    while (next < written.length) this.#parts.push(written[next++] as Buffer);
    this.#postponed = undefined;
  }

  /** Like `finish`, copied into one buffer. */
  toBuffer(): Buffer {
    return Buffer.concat(this.finish());
  }

  bool(value: boolean): void {
    this.int8(value ? 1 : 0);
  }

  int8(value: number): void {
    this.#at = this.#room(1).writeInt8(value, this.#at);
  }

  uint16(value: number): void {
    this.#at = this.#room(2).writeUInt16BE(value, this.#at);
  }

  int16(value: number): void {
    this.#at = this.#room(2).writeInt16BE(value, this.#at);
  }

  int32(value: number): void {
    this.#at = this.#room(4).writeInt32BE(value, this.#at);
  }

  int64(value: number): void {
    const high = Math.floor(value / 2 ** 32);
    const chunk = this.#room(8);
    chunk.writeInt32BE(high, this.#at);
    this.#at = chunk.writeUInt32BE(Math.floor(value - high * 2 ** 32), this.#at + 4);
  }

  float64(value: number): void {
    this.#at = this.#room(8).writeDoubleBE(value, this.#at);
  }

  uvarint(value: number): void {
    const chunk = this.#room(5);
    let rest = value;
    for (; rest > 0x7f; rest >>>= 7) chunk[this.#at++] = (rest & 0x7f) | 0x80;
    chunk[this.#at++] = rest;
  }

  /** Takes the text of 36 characters. */
  uuid(value: string): void {
    const written = this.#room(16).write(value.replaceAll("-", ""), this.#at, 16, "hex");
    if (written !== 16) throw new RangeError(`"${value}" is not a UUID`);
    this.#at += 16;
  }

  string(value: string): void {
    const length = shortTextBytes(value);
    if (length > STRING_BYTES_MAX)
      throw new RangeError(`a string has ${length} bytes; the limit of Kafka's protocol is ${STRING_BYTES_MAX}`);
    this.#stringLength(length);
    this.#at = writeShortText(this.#room(length), this.#at, value);
  }

  nullableString(value: string | null): void {
    if (value === null) this.#stringLength(-1);
    else this.string(value);
  }

  /** Writes the length, then the bytes like `slice`. */
  bytes(value: Uint8Array): void {
    this.bytesLength(value.length);
    this.slice(value);
  }

  nullableBytes(value: Uint8Array | null): void {
    if (value === null) this.bytesLength(-1);
    else this.bytes(value);
  }

  /** Writes the length of a field of bytes whose content follows by `slice`. −1 means null. */
  bytesLength(length: number): void {
    if (this.isFlexible) this.uvarint(length + 1);
    else this.int32(length);
  }

  /** Appends bytes without a length. All but short ones are not copied, so they must not change until they are sent. */
  slice(bytes: Uint8Array): void {
    if (bytes.length < SLICE_BYTES_MIN) {
      this.#room(bytes.length).set(bytes, this.#at);
      this.#at += bytes.length;
      return;
    }
    this.#closePart();
    this.#parts.push(Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length));
    this.#partsBytes += bytes.length;
  }

  /** Writes the number of elements that follow. −1 means null. */
  arrayLength(count: number): void {
    this.bytesLength(count);
  }

  array<Item>(items: readonly Item[], writeItem: (item: Item) => void): void {
    this.arrayLength(items.length);
    if (items.length <= this.itemsLeft) {
      this.itemsLeft -= items.length;
      for (const item of items) writeItem(item);
      return;
    }
    this.#closePart();
    this.#postponed ??= [];
    this.#postponed.push({ at: this.#parts.length, items: items.slice(), writeItem });
  }

  nullableArray<Item>(items: readonly Item[] | null, writeItem: (item: Item) => void): void {
    if (items === null) this.arrayLength(-1);
    else this.array(items, writeItem);
  }

  nullableStruct<Value>(value: Value | null, write: (value: Value) => void): void {
    this.int8(value === null ? -1 : 1);
    if (value !== null) write(value);
  }

  /** Ends a structure without tagged fields. Writes nothing unless the version is flexible. */
  noTags(): void {
    if (this.isFlexible) this.int8(0);
  }

  /**
   * Ends a structure with tagged fields, which must be in the order of their tags. `false` stands for an absent field.
   */
  tags(fields: readonly (TaggedField | false)[]): void {
    if (!this.isFlexible) return;
    const present = fields.filter((field) => field !== false);
    this.uvarint(present.length);
    for (const field of present) {
      const content = new KafkaWriter();
      content.isFlexible = true;
      field.write(content);
      this.uvarint(field.tag);
      this.uvarint(content.length);
      for (const part of content.finish()) this.slice(part);
    }
  }

  #stringLength(length: number): void {
    if (this.isFlexible) this.uvarint(length + 1);
    else this.int16(length);
  }

  /** Returns the chunk, with room for `length` bytes at `#at`. It may change `#at`, so call it before reading that. */
  #room(length: number): Buffer {
    if (this.#at + length <= this.#chunk.length) return this.#chunk;
    this.#closePart();
    this.#chunk = Buffer.allocUnsafe(
      Math.max(length, CHUNK_BYTES_MIN, Math.min(this.#chunk.length * 4, CHUNK_BYTES_MAX)),
    );
    this.#start = 0;
    this.#at = 0;
    return this.#chunk;
  }

  #closePart(): void {
    if (this.#at === this.#start) return;
    this.#parts.push(this.#chunk.subarray(this.#start, this.#at));
    this.#partsBytes += this.#at - this.#start;
    this.#start = this.#at;
  }
}
