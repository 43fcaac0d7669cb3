import { QuireError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { ownBuffer } from "../../base/own-buffer.ts";
import { writeVarint } from "../protobuf/proto-writer.ts";

/** Up to this length, a loop is faster than a call to the native copy. */
const SHORT_BYTES = 48;

/** The output of a conversion between the formats of batches. The writing methods rely on an earlier `reserve`. */
export class GrowingBytes {
  #buffer: Buffer;
  length = 0;

  constructor(expectedBytes: number) {
    this.#buffer = ownBuffer(Math.min(expectedBytes, limits.uncompressedBytes));
  }

  get written(): Buffer {
    return this.#buffer.subarray(0, this.length);
  }

  /** @throws QuireError CORRUPT_BATCH if the output would exceed `limits.uncompressedBytes` */
  reserve(bytes: number): void {
    const needed = this.length + bytes;
    if (needed <= this.#buffer.length) return;
    if (needed > limits.uncompressedBytes) {
      throw new QuireError(
        "CORRUPT_BATCH",
        `the converted records have more than ${limits.uncompressedBytes} bytes, which is the limit`,
      );
    }
    const larger = ownBuffer(Math.min(Math.ceil(needed * 1.5), limits.uncompressedBytes));
    larger.set(this.written);
    this.#buffer = larger;
  }

  byte(value: number): void {
    this.#buffer[this.length++] = value;
  }

  varint(value: number): void {
    this.length = writeVarint(this.#buffer, this.length, value);
  }

  /** Writes a zigzag varint. The first byte is computed separately, because twice a timestamp may exceed 2^53. */
  signed(value: number): void {
    const magnitude = value < 0 ? -value - 1 : value;
    const sign = value < 0 ? 1 : 0;
    if (magnitude < 64) return this.byte(2 * magnitude + sign);
    this.byte(0x80 + 2 * (magnitude % 64) + sign);
    this.varint(Math.floor(magnitude / 64));
  }

  copy(from: Buffer, start: number, end: number): void {
    const buffer = this.#buffer;
    if (end - start > SHORT_BYTES) from.copy(buffer, this.length, start, end);
    else for (let at = start, to = this.length; at < end; at++, to++) buffer[to] = from[at] as number;
    this.length += end - start;
  }
}

/** Returns the number of bytes that `GrowingBytes.signed` writes. */
export function signedSize(value: number): number {
  const magnitude = value < 0 ? -value - 1 : value;
  let size = 1;
  for (let limit = 64; magnitude >= limit; limit *= 128) size += 1;
  return size;
}
