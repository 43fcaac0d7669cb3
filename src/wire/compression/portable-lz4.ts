/**
 * LZ4 without native code, for processes that lack `lz4-napi` (LZ4 Frame Format 1.6, LZ4 Block Format). It blocks the
 * main thread for some milliseconds for each MiB. It neither writes nor verifies the optional checksums of a frame,
 * because batches have their own.
 */

import { KIB } from "../../base/limits.ts";
import { zeroedBuffer } from "../../base/own-buffer.ts";
import { LZ4_UNCOMPRESSED, lz4FrameBytes, visitLz4Blocks } from "./lz4-frame.ts";

/** The magic, the flags for independent blocks of 64 KiB, and the checksum of these flags. */
const HEADER = Buffer.from("04224d18604082", "hex");
const BLOCK_BYTES = 64 * KIB;
const MATCH_BYTES_MIN = 4;
/** The format demands that a block ends with five literals, and that no match begins in its last 12 bytes. */
const LAST_LITERALS = 5;
const MATCH_MARGIN = 12;
const HASH_BITS = 13;
/** Below this length, a loop copies faster than a call of the runtime. */
const LOOP_BYTES_MAX = 64;

/** The latest position in the current block for each hash of four bytes. */
const positions = new Uint16Array(1 << HASH_BITS);

export function compressLz4(body: Buffer): Buffer {
  // A block grows by at most one byte in 255 before it is replaced with its content.
  const frame = Buffer.allocUnsafe(HEADER.length + body.length + Math.ceil(body.length / 128) + 32);
  let at = HEADER.copy(frame);
  for (let from = 0; from < body.length; from += BLOCK_BYTES) {
    const block = body.subarray(from, from + BLOCK_BYTES);
    const bytes = compressBlock(block, frame.subarray(at + 4));
    at = frame.writeUInt32LE(bytes < block.length ? bytes : LZ4_UNCOMPRESSED + block.length, at);
    at += bytes < block.length ? bytes : block.copy(frame, at);
  }
  // A copy, so that a waiting batch does not keep the unused memory.
  return Buffer.from(frame.subarray(0, frame.writeUInt32LE(0, at)));
}

/** Returns the number of bytes written. */
function compressBlock(block: Buffer, output: Buffer): number {
  const words = new DataView(block.buffer, block.byteOffset, block.length);
  positions.fill(0);
  let written = 0;
  let literalsFrom = 0;
  for (let at = 1; at < block.length - MATCH_MARGIN;) {
    const word = words.getInt32(at, true);
    const hash = Math.imul(word, 0x9e3779b1) >>> (32 - HASH_BITS);
    const earlier = positions[hash] as number;
    positions[hash] = at;
    if (words.getInt32(earlier, true) !== word) {
      // The steps grow in data that does not compress.
      at += 1 + ((at - literalsFrom) >> 6);
      continue;
    }
    let length = MATCH_BYTES_MIN;
    while (at + length < block.length - LAST_LITERALS && block[at + length] === block[earlier + length]) length++;
    output[written] = (Math.min(at - literalsFrom, 15) << 4) | Math.min(length - MATCH_BYTES_MIN, 15);
    written = copy(block, literalsFrom, at, output, writeLength(output, written + 1, at - literalsFrom));
    written = writeLength(output, output.writeUInt16LE(at - earlier, written), length - MATCH_BYTES_MIN);
    at += length;
    literalsFrom = at;
  }
  output[written] = Math.min(block.length - literalsFrom, 15) << 4;
  return copy(block, literalsFrom, block.length, output, writeLength(output, written + 1, block.length - literalsFrom));
}

/** Writes the part of a length that does not fit into the token. Returns the next position. */
function writeLength(output: Buffer, start: number, length: number): number {
  let at = start;
  for (let rest = length - 15; rest >= 0; rest -= 255) output[at++] = Math.min(rest, 255);
  return at;
}

/** Returns the next position in the output. */
function copy(source: Buffer, from: number, to: number, output: Buffer, at: number): number {
  if (to - from > LOOP_BYTES_MAX) source.copy(output, at, from, to);
  else for (let index = from; index < to; index++) output[at + index - from] = source[index] as number;
  return at + to - from;
}

/** @throws Error if the frame is visibly damaged, or contains more than `bytesMax` */
export function uncompressLz4(frame: Buffer, bytesMax: number): Buffer {
  const bytes = lz4FrameBytes(frame, 0);
  if (bytes === undefined) throw new Error("not a whole LZ4 frame");
  if (bytes > bytesMax) throw new RangeError(`contains more than ${bytesMax} bytes`);
  const output = zeroedBuffer(bytes);
  let written = 0;
  visitLz4Blocks(frame, (from, to, isCompressed) => {
    written = isCompressed
      ? uncompressBlock(frame.subarray(from, to), output, written)
      : copy(frame, from, to, output, written);
  });
  return output;
}

/**
 * Returns the next position in the output, whose size is the sum of all lengths. A match may begin in an earlier block.
 */
function uncompressBlock(block: Buffer, output: Buffer, start: number): number {
  let written = start;
  let at = 0;
  const readLength = (nibble: number): number => {
    let length = nibble;
    for (let byte = nibble === 15 ? 255 : 0; byte === 255; length += byte) byte = block[at++] ?? 0;
    return length;
  };
  while (at < block.length) {
    const token = block[at++] as number;
    const literals = readLength(token >> 4);
    if (at + literals > block.length) break;
    written = copy(block, at, at + literals, output, written);
    at += literals;
    if (at === block.length) return written;
    const distance = (block[at++] as number) | ((block[at++] ?? 0) << 8);
    if (distance === 0 || distance > written) break;
    const from = written - distance;
    // A match that overlaps its own output repeats it, so each round can copy twice as much.
    for (const end = written + readLength(token & 15) + MATCH_BYTES_MIN; written < end;) {
      written = copy(output, from, Math.min(written, from + end - written), output, written);
    }
  }
  throw new Error("an LZ4 block is damaged");
}
