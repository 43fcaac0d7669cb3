import { assert } from "../../../base/assert.ts";
import { QuireError } from "../../../base/errors.ts";
import { indexPlus, type LogIndex } from "../../../base/ids.ts";
import { KIB } from "../../../base/limits.ts";
import { FRAME_HEADER_BYTES_MAX, readFrameHeader } from "../../../base/records/frame-codec.ts";
import type { TailWindow } from "../cache/tail-window.ts";
import type { Files } from "../files.ts";
import type { EntryPlace, LogState } from "./log-state.ts";
import { corruptSegment, emptyIndex, SEGMENT_HEADER_BYTES, type Segment, segmentName } from "./segment.ts";

/** The maximum size of a blocking read, in bytes. */
const BLOCKING_BYTES = 256 * KIB;
const INDEX_EVERY_BYTES = 32 * KIB;

interface CutPlaceOptions {
  readonly files: Files;
  readonly folder: string;
  readonly state: LogState;
  readonly window: TailWindow;
}

/**
 * Returns the place at which entry `from` begins, for a truncation. In the rare case that the entry is not in memory,
 * the process may block on reads from disk, because a truncation takes effect immediately. These reads also rebuild the
 * segment's offset index if that is not in memory either.
 *
 * @throws QuireError LOG_CORRUPT
 */
export function cutPlaceOf({ files, folder, state, window }: CutPlaceOptions, from: LogIndex): EntryPlace {
  const segment = state.segmentOf(from);
  if (segment === undefined) throw new QuireError("LOG_CORRUPT", `log index ${from} is not in any segment`);
  if (from === segment.first) return { position: SEGMENT_HEADER_BYTES, offset: segment.baseOffset };
  const frame = window.entry(from);
  if (frame === undefined) return findOnDisk(files, folder, segment, from);
  let position = segment.bytes;
  for (let index = from; index <= segment.last; index = indexPlus(index, 1)) {
    const bytes = window.bytesOf(index);
    assert(bytes !== undefined, "the frames in memory have no gap");
    position -= bytes;
  }
  return { position, offset: frame.baseOffset };
}

/**
 * Finds the place of entry `from` by reading frame headers, starting at the last known place at or before that entry.
 * Also sets `Segment.index` if it is undefined, because new entries are written to this segment after the truncation.
 */
function findOnDisk(files: Files, folder: string, segment: Segment, from: LogIndex): EntryPlace {
  const path = `${folder}/${segmentName(segment.first)}`;
  const index = segment.index ?? emptyIndex(segment);
  let { position } = index.atOrBeforeIndex(from);
  let chunk: Buffer = Buffer.alloc(0);
  let chunkAt = position;
  for (;;) {
    if (position + FRAME_HEADER_BYTES_MAX > chunkAt + chunk.length && chunkAt + chunk.length < segment.bytes) {
      chunkAt = position;
      chunk = files.readSync(path, position, Math.min(BLOCKING_BYTES, segment.bytes - position));
    }
    const header = readFrameHeader(chunk, position - chunkAt);
    if (typeof header === "string") throw corruptSegment(segment, position, header);
    if (segment.index === undefined)
      index.offer(
        { index: header.index, offset: header.baseOffset, position },
        segment.maxTimestampMs,
        INDEX_EVERY_BYTES,
      );
    if (header.index === from) {
      segment.index = index;
      return { position, offset: header.baseOffset };
    }
    position += header.bytes;
  }
}
