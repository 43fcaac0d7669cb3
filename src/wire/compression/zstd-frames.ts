/** Finds the frames in Zstandard data and bounds their sizes, without uncompressing them (RFC 8878, section 3.1). */
import { KIB } from "../../base/limits.ts";

const MAGIC = 0xfd2fb528;
const SKIPPABLE_MAGIC = 0x184d2a5;
const BLOCK_BYTES_MAX = 128 * KIB;
const BlockType = { raw: 0, repeated: 1, compressed: 2 } as const;
/** Producers write one frame, or one for each flush. Each costs a call to the decoder, which is not interrupted. */
const FRAMES_MAX = 4_096;

export interface ZstdFrame {
  readonly bytes: Buffer;
  /** The uncompressed size, if the frame states it. Streaming encoders, such as that of Kafka's Java client, do not. */
  readonly statedBytes: number | undefined;
  /** The most that the blocks of the frame can contain. */
  readonly possibleBytes: number;
}

/** @throws Error unless the data consists of complete frames */
export function zstdFrames(data: Buffer): ZstdFrame[] {
  const frames: ZstdFrame[] = [];
  for (let at = 0; at < data.length;) {
    if (data.length - at < 8) throw cutOff();
    const magic = data.readUInt32LE(at);
    if (magic >>> 4 === SKIPPABLE_MAGIC) {
      at += 8 + data.readUInt32LE(at + 4);
      continue;
    }
    if (magic !== MAGIC) throw new Error("not a Zstandard frame");
    if (frames.length >= FRAMES_MAX) throw new RangeError(`has more than ${FRAMES_MAX} frames`);
    const frame = firstFrame(data.subarray(at));
    frames.push(frame);
    at += frame.bytes.length;
  }
  if (frames.length === 0) throw cutOff();
  return frames;
}

function firstFrame(data: Buffer): ZstdFrame {
  const flags = data[4] as number;
  const isSingleSegment = (flags & 0x20) !== 0;
  const sizeBytes = flags >> 6 === 0 ? Number(isSingleSegment) : 1 << (flags >> 6);
  const sizeAt = (isSingleSegment ? 5 : 6) + ((1 << (flags & 3)) >> 1);
  let at = sizeAt + sizeBytes;
  let possibleBytes = 0;
  for (let isLast = false; !isLast;) {
    if (at + 3 > data.length) throw cutOff();
    const header = data.readUIntLE(at, 3);
    const type = (header >> 1) & 3;
    isLast = (header & 1) === 1;
    possibleBytes += type === BlockType.compressed ? BLOCK_BYTES_MAX : header >> 3;
    at += 3 + (type === BlockType.repeated ? 1 : header >> 3);
  }
  // The checksum of the content.
  if ((flags & 4) !== 0) at += 4;
  if (at > data.length) throw cutOff();
  const statedBytes = readSize(data, sizeAt, sizeBytes);
  if (statedBytes !== undefined && statedBytes > possibleBytes) throw new Error("a frame states an impossible size");
  return { bytes: data.subarray(0, at), statedBytes, possibleBytes };
}

function readSize(data: Buffer, at: number, bytes: number): number | undefined {
  if (bytes === 0) return undefined;
  return bytes === 8 ? Number(data.readBigUInt64LE(at)) : data.readUIntLE(at, bytes) + (bytes === 2 ? 256 : 0);
}

const cutOff = (): Error => new Error("not a whole Zstandard frame");
