/** The data types of packets. */
import { isUtf8 } from "node:buffer";
import { malformed } from "../reason-codes.ts";
import { NO_BYTES } from "./packets.ts";

export const hex = (byte: number): string => `0x${byte.toString(16).padStart(2, "0")}`;

export const varintBytes = (value: number): number =>
  value < 0x80 ? 1 : value < 0x4000 ? 2 : value < 0x20_0000 ? 3 : 4;

/** Returns the position behind the number. */
export function writeVarint(into: Buffer, value: number, start: number): number {
  let at = start;
  let rest = value;
  for (; rest >= 0x80; rest >>>= 7) into[at++] = (rest & 0x7f) | 0x80;
  into[at] = rest;
  return at + 1;
}

/** Reads the fields of one packet. Each method throws MqttRefusal. */
export class FieldReader {
  readonly #bytes: Buffer;
  readonly #end: number;
  #at: number;

  constructor(bytes: Buffer, start: number, end: number) {
    this.#bytes = bytes;
    this.#at = start;
    this.#end = end;
  }

  get remaining(): number {
    return this.#end - this.#at;
  }

  byte(): number {
    return this.#bytes[this.#skip(1)] as number;
  }

  uint16(): number {
    return (this.byte() << 8) | this.byte();
  }

  uint32(): number {
    return this.#bytes.readUInt32BE(this.#skip(4));
  }

  varint(): number {
    let value = 0;
    for (let count = 1; count <= 4; count++) {
      const byte = this.byte();
      value |= (byte & 0x7f) << (7 * (count - 1));
      if (byte >= 0x80) continue;
      if (varintBytes(value) === count) return value;
      break;
    }
    throw malformed("a variable-length number has too many bytes");
  }

  text(): string {
    const start = this.#skip(this.uint16());
    const text = this.#bytes.toString("utf8", start, this.#at);
    // Decoding replaces each invalid sequence with U+FFFD, so other strings need no second look.
    if (text.includes("\ufffd") && !isUtf8(this.#bytes.subarray(start, this.#at)))
      throw malformed("a string is not valid UTF-8");
    if (text.includes("\0")) throw malformed("a string contains NUL");
    return text;
  }

  /**
   * Copies bytes that are a small part of the read buffer, because a waiting message would keep all of it in memory.
   */
  binary(length = this.uint16()): Buffer {
    if (length === 0) return NO_BYTES;
    const start = this.#skip(length);
    if (4 * length >= Buffer.poolSize && 4 * length >= this.#bytes.buffer.byteLength)
      return this.#bytes.subarray(start, this.#at);
    const copy = Buffer.allocUnsafe(length);
    this.#bytes.copy(copy, 0, start, this.#at);
    return copy;
  }

  section(length: number): FieldReader {
    return new FieldReader(this.#bytes, this.#skip(length), this.#at);
  }

  #skip(length: number): number {
    const start = this.#at;
    if (length > this.#end - start) throw malformed("a field reaches beyond the end of its packet or its properties");
    this.#at += length;
    return start;
  }
}
