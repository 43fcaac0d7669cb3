import { assert } from "../../../base/assert.ts";
import { indexPlus, type LogIndex } from "../../../base/ids.ts";
import { MIB } from "../../../base/limits.ts";
import { endOffsetOf, type Frame } from "../../../base/records/frame.ts";
import { frameBytes, headerBytesOf, type WriteGroupMark, writeFrameHeader } from "../../../base/records/frame-codec.ts";
import type { TailWindow } from "../cache/tail-window.ts";
import { encodeSegmentHeader, SEGMENT_HEADER_BYTES, type Segment } from "./segment.ts";
import type { PendingGroup } from "./write-state.ts";

/**
 * A write group ends after this many chunks. One `writev` accepts at most 1,024. The difference leaves room for the
 * segment's header and the chunks of the last frame.
 */
const CHUNKS_MAX = 1_000;
const BYTES_MAX = 4 * MIB;

/** Frames of one segment that are written together. */
export interface WriteGroup extends PendingGroup {
  readonly chunks: readonly Buffer[];
  readonly position: number;
  readonly bytes: number;
  readonly frames: number;
}

interface GroupRequest {
  readonly first: LogIndex;
  /** The log index of the last entry that the group may contain. */
  readonly through: LogIndex;
  /** The position in the file at which the group is written. Ignored if the group begins the segment. */
  readonly position: number;
}

/**
 * Returns the next write group of a segment. The frame headers are encoded here, because they contain the number of the
 * group, which is known only now. The bodies are not copied.
 */
export function takeWriteGroup(
  segment: Segment,
  window: TailWindow,
  { first, through, position }: GroupRequest,
  mark: WriteGroupMark,
): WriteGroup {
  const { frames, headerBytes } = framesOfGroup(window, first, Math.min(segment.last, through));
  const last = frames.at(-1);
  assert(last !== undefined, "a write group has a frame");
  const begins = first === segment.first;
  const headers = Buffer.allocUnsafe(headerBytes);
  const chunks: Buffer[] = begins ? [encodeSegmentHeader(segment, mark.group)] : [];
  let end = begins ? SEGMENT_HEADER_BYTES : position;
  let at = 0;
  for (const [i, frame] of frames.entries()) {
    const headerAt = at;
    at = writeFrameHeader(headers, at, frame, { group: mark.group, groupPosition: mark.groupPosition + i });
    chunks.push(headers.subarray(headerAt, at));
    if (frame.recordIndex !== undefined) chunks.push(frame.recordIndex.bytes);
    if (frame.body.length > 0) chunks.push(frame.body);
    end += frameBytes(frame);
  }
  const start = begins ? 0 : position;
  return {
    first,
    last: last.index,
    end: { position: end, offset: endOffsetOf(last) },
    chunks,
    position: start,
    bytes: end - start,
    frames: frames.length,
  };
}

function framesOfGroup(window: TailWindow, first: LogIndex, last: number): { frames: Frame[]; headerBytes: number } {
  const frames: Frame[] = [];
  let headerBytes = 0;
  let chunks = 0;
  let bytes = 0;
  for (let index = first; index <= last && chunks < CHUNKS_MAX && bytes < BYTES_MAX; index = indexPlus(index, 1)) {
    const frame = window.get(index);
    assert(frame !== undefined, "a frame stays in memory until it is written");
    frames.push(frame);
    headerBytes += headerBytesOf(frame.version);
    chunks += frame.recordIndex === undefined ? 2 : 3;
    bytes += frameBytes(frame);
  }
  return { frames, headerBytes };
}
