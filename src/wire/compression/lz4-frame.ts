/**
 * Calculates the size of the content of an LZ4 frame without uncompressing it (LZ4 Frame Format 1.6, LZ4 Block Format).
 * Does not trust the content size that the frame states.
 */

const MAGIC = 0x184d2204;
const VERSION = 1;
/** The bit in the size of a block that marks it as uncompressed. */
export const LZ4_UNCOMPRESSED = 0x8000_0000;
/** The maximum number of output bytes for each byte of a block. A length byte of 255 makes a match 255 bytes longer. */
const GROWTH_MAX = 255;

type BlockBytes = (frame: Buffer, from: number, to: number, blockBytesMax: number) => number;

/**
 * Returns the size of the content in bytes. If an upper bound of the size is at most `enough`, returns that bound,
 * which is faster to calculate. Returns undefined if the buffer is not exactly one complete frame.
 */
export function lz4FrameBytes(frame: Buffer, enough: number): number | undefined {
  const upperBound = sumBlocks(frame, (_, from, to, blockBytesMax) =>
    Math.min(blockBytesMax, (to - from) * GROWTH_MAX),
  );
  return upperBound === undefined || upperBound <= enough ? upperBound : sumBlocks(frame, blockBytes);
}

function sumBlocks(frame: Buffer, bytesOf: BlockBytes): number | undefined {
  let total = 0;
  const isWhole = visitLz4Blocks(frame, (from, to, isCompressed, blockBytesMax) => {
    total += isCompressed ? bytesOf(frame, from, to, blockBytesMax) : to - from;
  });
  return isWhole ? total : undefined;
}

/** Returns whether the buffer is exactly one complete frame. */
export function visitLz4Blocks(
  frame: Buffer,
  visit: (from: number, to: number, isCompressed: boolean, blockBytesMax: number) => void,
): boolean {
  if (frame.length < 7 || frame.readUInt32LE(0) !== MAGIC) return false;
  const flags = frame[4] ?? 0;
  const sizeCode = ((frame[5] ?? 0) >> 4) & 7;
  if (flags >> 6 !== VERSION || sizeCode < 4) return false;
  const blockBytesMax = 1 << (8 + 2 * sizeCode);
  const hasBlockChecksums = (flags & 0x10) !== 0;
  let at = 7 + ((flags & 0x08) === 0 ? 0 : 8) + ((flags & 0x01) === 0 ? 0 : 4);
  while (at + 4 <= frame.length) {
    const size = frame.readUInt32LE(at);
    at += 4;
    if (size === 0) return at + ((flags & 0x04) === 0 ? 0 : 4) === frame.length;
    const bytes = size % LZ4_UNCOMPRESSED;
    if (bytes > frame.length - at) return false;
    visit(at, at + bytes, size < LZ4_UNCOMPRESSED, blockBytesMax);
    at += bytes + (hasBlockChecksums ? 4 : 0);
  }
  return false;
}

/** Returns the uncompressed size of a block, which is the sum of the lengths of its sequences. */
function blockBytes(frame: Buffer, from: number, to: number): number {
  let total = 0;
  let at = from;
  const length = (nibble: number): number => {
    let value = nibble;
    for (let more = nibble === 15; more && at < to; at++) {
      const byte = frame[at] ?? 0;
      value += byte;
      more = byte === 255;
    }
    return value;
  };
  while (at < to) {
    const token = frame[at] ?? 0;
    at += 1;
    const literals = length(token >> 4);
    total += literals;
    at += literals;
    // The last sequence has literals only.
    if (at >= to) break;
    at += 2;
    total += length(token & 15) + 4;
  }
  return total;
}
