/** Reads segments during recovery, when a file may contain bytes that are not frames. */

import { MIB } from "../../../base/limits.ts";
import { ownBuffer } from "../../../base/own-buffer.ts";
import {
  contentAt,
  FRAME_HEADER_BYTES_MAX,
  FRAME_MAGIC,
  type FrameHeader,
  isContentIntact,
  readFrameHeader,
} from "../../../base/records/frame-codec.ts";
import { type OpenFile, readFully } from "../files.ts";

const CHUNK_BYTES = MIB;

/**
 * A buffer that all chunks of a scan share. A broker may read gigabytes when it starts. With a new buffer for each
 * chunk, hundreds of megabytes would wait for garbage collection.
 */
class ChunkMemory {
  #memory: Buffer = Buffer.alloc(0);

  /** Returns a buffer of this size, which may be used until the next call. */
  take(bytes: number): Buffer {
    if (this.#memory.length < bytes) this.#memory = ownBuffer(bytes);
    return this.#memory.subarray(0, bytes);
  }
}

/**
 * The position at which `scanFrames` ended, and the reason. `end`: the file ends after a frame. `bad`: the next bytes
 * are not the next frame of the log. `stale`: the next frame is an entry that was truncated or discarded earlier.
 * `newer`: a later release wrote the next frame.
 */
export interface ScanEnd {
  readonly position: number;
  readonly why: "end" | "bad" | "stale" | "newer";
}

/**
 * Reads the frames from `position` to `size`, and calls `accept` with the header of each valid frame. Stops at the
 * first frame that is damaged, that a newer release wrote, or for which `judge` does not return `next`.
 */
export async function scanFrames(
  file: OpenFile,
  { position, size }: { position: number; size: number },
  judge: (header: FrameHeader) => "next" | "stale" | "bad",
  accept: (header: FrameHeader) => void,
): Promise<ScanEnd> {
  const memory = new ChunkMemory();
  let at = position;
  let chunk: Buffer = Buffer.alloc(0);
  let chunkAt = position;
  const need = async (bytes: number): Promise<void> => {
    if (at + bytes <= chunkAt + chunk.length || chunkAt + chunk.length >= size) return;
    chunk = await readFully(file, memory.take(Math.min(Math.max(bytes, CHUNK_BYTES), size - at)), at);
    chunkAt = at;
  };
  while (at < size) {
    await need(FRAME_HEADER_BYTES_MAX);
    const header = readFrameHeader(chunk, at - chunkAt);
    if (header === "version") return { position: at, why: "newer" };
    if (typeof header === "string") return { position: at, why: "bad" };
    const verdict = judge(header);
    if (verdict !== "next") return { position: at, why: verdict };
    await need(header.bytes);
    if (!isContentIntact(header, contentAt(chunk, at - chunkAt, header))) return { position: at, why: "bad" };
    accept(header);
    at += header.bytes;
  }
  return { position: at, why: "end" };
}

/**
 * Searches all bytes from `position` to `size`, and calls `found` for every frame header that this release can read.
 */
export async function findHeaders(
  file: OpenFile,
  { position, size }: { position: number; size: number },
  found: (header: FrameHeader) => void,
): Promise<void> {
  const memory = new ChunkMemory();
  let at = position;
  while (at < size) {
    const chunk = await readFully(file, memory.take(Math.min(CHUNK_BYTES, size - at)), at);
    const isLast = at + chunk.length >= size || chunk.length < FRAME_HEADER_BYTES_MAX;
    // A header that may extend into the next chunk is read with that chunk.
    const end = isLast ? chunk.length : chunk.length - (FRAME_HEADER_BYTES_MAX - 1);
    for (let hit = chunk.indexOf(FRAME_MAGIC); hit >= 0 && hit < end; hit = chunk.indexOf(FRAME_MAGIC, hit + 1)) {
      const header = readFrameHeader(chunk, hit);
      if (typeof header !== "string") found(header);
    }
    if (isLast) return;
    at += end;
  }
}
