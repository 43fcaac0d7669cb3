/**
 * Writes and reads the binary formats of queue groups: unsigned LEB128 numbers up to 2^53, little-endian 32-bit hashes,
 * and bytes after their length.
 */
import { corruptEntry } from "./corrupt-entry.ts";

const NUMBER_BYTES_MAX = 8;
const SCALE_MAX = 128 ** (NUMBER_BYTES_MAX - 1);

export class ByteWriter {
  #buffer = Buffer.allocUnsafe(256);
  #length = 0;

  number(value: number): void {
    this.#reserve(NUMBER_BYTES_MAX);
    let rest = value;
    // A byte keeps the lowest bits of any safe integer, and `%` is slow beyond 32 bits.
    for (; rest >= 128; rest = Math.floor(rest / 128)) this.#buffer[this.#length++] = rest | 128;
    this.#buffer[this.#length++] = rest;
  }

  /** Writes a number of at most ±2^52 in zigzag encoding. */
  signed(value: number): void {
    this.number(value < 0 ? -2 * value - 1 : 2 * value);
  }

  hash(value: number): void {
    this.#reserve(4);
    this.#length = this.#buffer.writeInt32LE(value, this.#length);
  }

  bytes(value: Uint8Array): void {
    this.number(value.length);
    this.#reserve(value.length);
    this.#buffer.set(value, this.#length);
    this.#length += value.length;
  }

  text(value: string): void {
    this.bytes(Buffer.from(value));
  }

  /** Writes a text whose characters are bytes. */
  latin1(value: string): void {
    this.number(value.length);
    this.#reserve(value.length);
    this.#length += this.#buffer.write(value, this.#length, "latin1");
  }

  get length(): number {
    return this.#length;
  }

  get written(): Buffer {
    return this.#buffer.subarray(0, this.#length);
  }

  #reserve(bytes: number): void {
    if (this.#length + bytes <= this.#buffer.length) return;
    const larger = Buffer.allocUnsafe(Math.max(2 * this.#buffer.length, this.#length + bytes));
    larger.set(this.written);
    this.#buffer = larger;
  }
}

/** A writer that can refer to large buffers instead of copying them. Only `parts` includes these buffers. */
export class PartsWriter extends ByteWriter {
  readonly #parts: Buffer[] = [];
  #partStart = 0;

  /** Like `bytes`, without a copy. The bytes must never change. */
  sharedBytes(value: Buffer): void {
    this.number(value.length);
    this.#parts.push(this.written.subarray(this.#partStart), value);
    this.#partStart = this.length;
  }

  get parts(): Buffer[] {
    return [...this.#parts, this.written.subarray(this.#partStart)];
  }
}

/** Its methods throw a `QuireError` LOG_CORRUPT if the bytes are invalid. */
export class ByteReader {
  readonly #buffer: Buffer;
  #position = 0;

  constructor(buffer: Buffer) {
    this.#buffer = buffer;
  }

  get position(): number {
    return this.#position;
  }

  /** The number of unread bytes. */
  get left(): number {
    return this.#buffer.length - this.#position;
  }

  get hasMore(): boolean {
    return this.#position < this.#buffer.length;
  }

  number(): number {
    let value = 0;
    for (let scale = 1; ; scale *= 128) {
      const byte = this.#buffer[this.#position++];
      if (byte === undefined || scale > SCALE_MAX) throw corruptEntry("a number is incomplete or too long");
      if (byte < 128) return value + byte * scale;
      value += (byte - 128) * scale;
    }
  }

  signed(): number {
    const value = this.number();
    return (value & 1) === 0 ? value / 2 : -(value + 1) / 2;
  }

  hash(): number {
    this.#position += 4;
    if (this.#position > this.#buffer.length) throw corruptEntry("a hash is incomplete");
    return this.#buffer.readInt32LE(this.#position - 4);
  }

  /** Returns a slice of the buffer. */
  bytes(): Buffer {
    const length = this.number();
    return this.#buffer.subarray(this.#position, this.skip(length));
  }

  latin1(): string {
    const length = this.number();
    return this.#buffer.toString("latin1", this.#position, this.skip(length));
  }

  /** Returns the new position. */
  skip(bytes: number): number {
    this.#position += bytes;
    if (this.#position > this.#buffer.length) throw corruptEntry("bytes are incomplete");
    return this.#position;
  }

  text(): string {
    return this.bytes().toString();
  }
}

/** Returns each number minus the one before it. Sorted offsets then take one or two characters each in JSON. */
export function toDifferences(values: readonly number[]): number[] {
  const differences = values.slice();
  for (let at = 1; at < values.length; at++) differences[at] = (values[at] as number) - (values[at - 1] as number);
  return differences;
}

export function fromDifferences(differences: readonly number[]): number[] {
  const values = differences.slice();
  for (let at = 1; at < values.length; at++) values[at] = (values[at] as number) + (values[at - 1] as number);
  return values;
}
