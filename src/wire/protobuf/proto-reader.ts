import { recentText } from "../../base/text/recent-text.ts";
import { WireType } from "./tags.ts";

/** The error for bytes that do not encode the expected message. */
export class MalformedError extends Error {
  override name = "MalformedError";
  /** The path of the invalid field. Empty if it is unknown. */
  readonly field: string;

  constructor(message: string, field = "") {
    super(message);
    this.field = field;
  }
}

const TWO_TO_32 = 2 ** 32;
const GROUP_DEPTH_MAX = 32;
/**
 * Room for items that are too small to be valid. A handler refuses a few thousand of them with a more precise error.
 */
const TINY_ITEMS_BYTES = 131_072;
const NO_BYTES = Buffer.alloc(0);

/** Reads protobuf fields from a part of a buffer. Bytes are returned as slices of the buffer, without a copy. */
export class ProtoReader {
  readonly buffer: Buffer;
  position: number;
  end: number;
  /** The lower and the upper 32 bits of the varint that `#varint` has read last. */
  #low = 0;
  #high = 0;
  /** The reader of the outermost message, which counts the items of all nested lists. */
  readonly #root: ProtoReader;
  #itemBytes = 0;

  constructor(buffer: Buffer, position = 0, end = buffer.length, root?: ProtoReader) {
    this.#root = root ?? this;
    this.buffer = buffer;
    this.position = position;
    this.end = end;
  }

  /** Reads the tag of the next field. Returns 0 at the end of the message. */
  tag(): number {
    if (this.position >= this.end) return 0;
    const first = this.buffer[this.position] as number;
    if (first < 0x80 && first >= 8) {
      this.position += 1;
      return first;
    }
    this.#varint();
    if (this.#high !== 0 || this.#low >>> 3 === 0) throw this.#malformed("has an invalid tag");
    return this.#low;
  }

  /** Reads an int64. @throws MalformedError if it is invalid or beyond ±(2^53 − 1) */
  integer(): number {
    const byte = this.buffer[this.position] as number;
    if (byte < 0x80 && this.position < this.end) {
      this.position += 1;
      return byte;
    }
    this.#varint();
    // Small numbers are returned without a calculation. V8 would store the result of the calculation as a double, which
    // takes more memory than a small integer.
    return this.#high === 0 ? this.#low : this.#safe((this.#high | 0) * TWO_TO_32 + this.#low);
  }

  /** Adds the int64 values after `tag` to a list: one value, or several packed ones. */
  integers(tag: number, values: number[]): void {
    if ((tag & 7) === WireType.varint) values.push(this.integer());
    else for (const packed = this.message(); packed.position < packed.end;) values.push(packed.integer());
  }

  /** Reads an int32 or an enum. Of a longer value, only the lower 32 bits are used, as in every protobuf library. */
  int32(): number {
    this.#varint();
    return this.#low | 0;
  }

  uint32(): number {
    this.#varint();
    return this.#low;
  }

  /** Reads a sint64, which has zigzag encoding. @throws MalformedError if it is invalid or beyond ±(2^53 − 1) */
  sint64(): number {
    this.#varint();
    const half = this.#high * (TWO_TO_32 / 2) + (this.#low >>> 1);
    return this.#safe((this.#low & 1) === 0 ? half : -half - 1);
  }

  bool(): boolean {
    this.#varint();
    return this.#low !== 0 || this.#high !== 0;
  }

  fixed32(): number {
    this.#need(4);
    const value = this.buffer.readUInt32LE(this.position);
    this.position += 4;
    return value;
  }

  double(): number {
    this.#need(8);
    this.position += 8;
    return this.buffer.readDoubleLE(this.position - 8);
  }

  /** Returns a slice, which keeps the whole buffer in memory. */
  bytes(): Buffer {
    const start = this.span();
    return start === this.position ? NO_BYTES : this.buffer.subarray(start, this.position);
  }

  string(): string {
    const start = this.span();
    return this.buffer.toString("utf8", start, this.position);
  }

  /** Like `string`, for a name that most messages repeat. See `recentText`. */
  name(): string {
    const start = this.span();
    return recentText(this.buffer, start, this.position) ?? this.buffer.toString("utf8", start, this.position);
  }

  /** Returns a reader for the nested message at the current position, and skips the message. */
  message(): ProtoReader {
    const start = this.span();
    return new ProtoReader(this.buffer, start, this.position, this.#root);
  }

  /**
   * Like `message`, for an item of a list. An empty item takes two bytes and becomes an object of a hundred or more. A
   * message is therefore refused as soon as it has more items than fit into it if they are valid.
   *
   * @param bytesMin the size of the smallest valid item with its tag and length, without the items of its own lists
   */
  item(bytesMin: number): ProtoReader {
    this.#root.#itemBytes += bytesMin;
    if (this.#root.#itemBytes > this.buffer.length + TINY_ITEMS_BYTES)
      throw this.#malformed("has too many items that lack required fields");
    return this.message();
  }

  /** Skips the value of the field whose tag was just read. */
  skip(tag: number): void {
    this.#skip(tag, 0);
  }

  #skip(tag: number, depth: number): void {
    switch (tag & 7) {
      case WireType.varint:
        this.#varint();
        return;
      case WireType.fixed64:
        this.#need(8);
        this.position += 8;
        return;
      case WireType.bytes:
        this.span();
        return;
      case WireType.fixed32:
        this.#need(4);
        this.position += 4;
        return;
      case WireType.startGroup:
        this.#skipGroup(tag, depth + 1);
        return;
      default:
        throw this.#malformed("has an unknown wire type");
    }
  }

  #skipGroup(start: number, depth: number): void {
    if (depth > GROUP_DEPTH_MAX) throw this.#malformed("nests groups too deeply");
    for (;;) {
      const tag = this.tag();
      if (tag === 0) throw this.#malformed("ends within a group");
      if ((tag & 7) === WireType.endGroup) {
        if (tag >>> 3 !== start >>> 3) throw this.#malformed("ends another group");
        return;
      }
      this.#skip(tag, depth);
    }
  }

  /**
   * Skips a length-delimited value, and returns the position of its first byte. `position` is then the end of the
   * value. Unlike `bytes`, this method allocates no object.
   */
  span(): number {
    this.#varint();
    const length = this.#low;
    if (this.#high !== 0 || length > this.end - this.position) {
      throw this.#malformed(`announces ${this.#high * TWO_TO_32 + length} bytes and has ${this.end - this.position}`);
    }
    const start = this.position;
    this.position += length;
    return start;
  }

  /** Small enough for V8 to inline it. Most numbers have one byte. */
  #varint(): void {
    const byte = this.buffer[this.position] as number;
    if (byte < 0x80 && this.position < this.end) {
      this.position += 1;
      this.#low = byte;
      this.#high = 0;
    } else this.#longVarint();
  }

  #longVarint(): void {
    let low = 0;
    let high = 0;
    let position = this.position;
    for (let shift = 0; shift < 70; shift += 7) {
      if (position >= this.end) throw this.#malformed("ends within a number");
      const byte = this.buffer[position++] as number;
      const bits = byte & 0x7f;
      if (shift < 28) low |= bits << shift;
      else if (shift === 28) {
        low |= bits << 28;
        high = bits >>> 4;
      } else if (shift < 63) high |= bits << (shift - 32);
      else high |= (bits & 1) << 31;
      if (byte < 0x80) {
        this.position = position;
        this.#low = low >>> 0;
        this.#high = high >>> 0;
        return;
      }
    }
    throw this.#malformed("has a number longer than 10 bytes");
  }

  #need(bytes: number): void {
    if (bytes > this.end - this.position)
      throw this.#malformed(`ends ${bytes - (this.end - this.position)} bytes early`);
  }

  #safe(value: number): number {
    if (!Number.isSafeInteger(value)) throw this.#malformed(`has the number ${value}, beyond ±(2^53 − 1)`);
    return value;
  }

  #malformed(what: string): MalformedError {
    return new MalformedError(`the message ${what} (at byte ${this.position} of ${this.end})`);
  }
}
