import { KIB } from "../../../base/limits.ts";
import {
  FRAME_HEADER_BYTES_MAX,
  type FrameHeader,
  type HeaderProblem,
  readFrameHeader,
} from "../../../base/records/frame-codec.ts";
import { type OpenFile, readFully } from "../files.ts";

const CHUNK_BYTES = 128 * KIB;

/**
 * The position at which `walkHeaders` ended, and the reason. `end`: after the last frame. `stopped`: at the frame for
 * which `visit` returned false. Otherwise, the next bytes are not a header that this release can read.
 */
export interface WalkEnd {
  readonly position: number;
  readonly problem: HeaderProblem | "end" | "stopped";
}

/**
 * Calls `visit` for each frame header of a file from `position` to `end`, until `visit` returns false or the next bytes
 * are not a header. Does not check the bodies. The first read call has `chunkBytes`, and each further one twice as
 * many, up to `chunkBytesMax`.
 */
export async function walkHeaders(
  file: OpenFile,
  {
    position,
    end,
    chunkBytes = CHUNK_BYTES,
    chunkBytesMax = chunkBytes,
  }: { position: number; end: number; chunkBytes?: number; chunkBytesMax?: number },
  visit: (header: FrameHeader, position: number) => boolean,
): Promise<WalkEnd> {
  let at = position;
  let chunk: Buffer = Buffer.alloc(0);
  let chunkAt = position;
  while (at < end) {
    if (at + FRAME_HEADER_BYTES_MAX > chunkAt + chunk.length && chunkAt + chunk.length < end) {
      chunkAt = at;
      chunk = await readFully(
        file,
        Buffer.allocUnsafe(Math.min(Math.max(chunkBytes, 2 * chunk.length), chunkBytesMax, end - at)),
        at,
      );
    }
    const header = readFrameHeader(chunk, at - chunkAt);
    if (typeof header === "string") return { position: at, problem: header };
    if (!visit(header, at)) return { position: at, problem: "stopped" };
    at += header.bytes;
  }
  return { position: at, problem: "end" };
}
