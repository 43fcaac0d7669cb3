import type { Slots } from "../../../base/algorithms/slots.ts";
import { QuireError } from "../../../base/errors.ts";
import { indexPlus, type LogIndex } from "../../../base/ids.ts";
import { KIB, MIB } from "../../../base/limits.ts";
import { ownBuffer } from "../../../base/own-buffer.ts";
import { EntryKind } from "../../../base/records/entry-kind.ts";
import { endOffsetOf, type Frame } from "../../../base/records/frame.ts";
import {
  asOutline,
  FRAME_HEADER_BYTES_MAX,
  type FrameHeader,
  frameBytes,
  frameOf,
  headerBytesOf,
  isContentIntact,
  isRecordIndexIntact,
  readFrameHeader,
} from "../../../base/records/frame-codec.ts";
import type { TailWindow } from "../cache/tail-window.ts";
import { type OpenFile, readFully } from "../files.ts";
import { READ_SLACK_BYTES, type ReadDetail } from "../log.ts";
import type { LogState } from "./log-state.ts";
import type { OffsetIndex, Place } from "./offset-index.ts";
import type { OpenSegments } from "./open-segments.ts";
import { corruptSegment, type Segment } from "./segment.ts";
import { walkHeaders } from "./segment-walk.ts";

/** The maximum size of a read call, in bytes. Only a single larger frame exceeds it. */
const CHUNK_BYTES_MAX = 4 * MIB;
/**
 * The usual size of a read call for an outline (`ReadDetail`), in bytes. All chunks of an outline use the same memory.
 */
const OUTLINE_BYTES = 256 * KIB;
/**
 * The minimum average frame size, in bytes, for which an outline skips the bodies and reads each header with its own
 * call. A read call costs about as much as copying this many bytes.
 */
const SKIPPED_BODY_BYTES_MIN = 64 * KIB;
/** The size of a read call for a single header in an outline, in bytes. */
const HEADER_READ_BYTES = 4 * KIB;
/**
 * The sizes of the read calls in a search. The wanted header is often the first one, but a search by time may pass most
 * of a segment.
 */
const SEARCH_CHUNKS = { chunkBytes: 32 * KIB, chunkBytesMax: MIB };
const NO_MEMORY = Buffer.alloc(0);

interface LogReaderOptions {
  readonly folder: string;
  readonly state: LogState;
  readonly window: TailWindow;
  readonly openSegments: OpenSegments;
  /** Returns the log index of the last entry that can be read from files. Later entries are in memory. */
  readonly writtenIndex: () => LogIndex;
}

/**
 * Reads entries of a log: written ones from its files, later ones from memory. If entries are removed during a read,
 * its result may be wrong; `LogReads` repeats such a read.
 */
export class LogReader {
  readonly #options: LogReaderOptions;
  #ends: ReadEnds | undefined;
  #isClosed = false;

  constructor(options: LogReaderOptions) {
    this.#options = options;
  }

  get writtenIndex(): LogIndex {
    return this.#options.writtenIndex();
  }

  /**
   * Must be called when entries are removed. Closes the removed segments, and forgets all places, including those that
   * reads under way find afterwards.
   */
  forget(removed: readonly Segment[]): void {
    this.#ends = undefined;
    for (const segment of removed) this.#options.openSegments.forget(segment);
  }

  /**
   * Closes the segments, and refuses to open them again. An open file would keep its space on disk after the log is
   * deleted.
   */
  close(): void {
    this.#isClosed = true;
    this.forget(this.#options.state.segments);
  }

  /** Returns the frames from `from` through `through` that fit into `bytesMax`, but at least one. */
  async read(
    from: LogIndex,
    through: LogIndex,
    bytesMax: number,
    detail: ReadDetail,
    memory: Buffer = NO_MEMORY,
  ): Promise<Frame[]> {
    const { state, window } = this.#options;
    this.#ends ??= new ReadEnds();
    const ends = this.#ends;
    const found: Frame[] = [];
    let bytesLeft = bytesMax;
    let next = from;
    while (next <= through && next <= this.writtenIndex && (bytesLeft > 0 || found.length === 0)) {
      const segment = state.segmentOf(next);
      if (segment === undefined) break;
      const last = Math.min(through, segment.last, this.writtenIndex) as LogIndex;
      const request = { from: next, through: last, bytesMax: bytesLeft, atLeastOne: found.length === 0, detail };
      const frames = await this.#readSegment(segment, request, found.length === 0 ? memory : NO_MEMORY, ends);
      for (const frame of frames) bytesLeft -= frameBytes(frame);
      found.push(...frames);
      next = indexPlus(next, frames.length);
      if (next <= last) return found;
    }
    const rest = next <= through ? window.read(next, through, bytesLeft) : undefined;
    const [first] = rest ?? [];
    if (rest !== undefined && first !== undefined && (found.length === 0 || frameBytes(first) <= bytesLeft))
      found.push(...rest);
    return found;
  }

  /**
   * Returns the header of the first entry in the segment's file for which `isMatch` is true. The search begins at the
   * place that `start` returns.
   */
  async find(
    segment: Segment,
    start: (index: OffsetIndex, ends: ReadEnds) => Place,
    isMatch: (header: FrameHeader) => boolean,
  ): Promise<FrameHeader | undefined> {
    this.#ends ??= new ReadEnds();
    const ends = this.#ends;
    return this.#use(segment, async (file, index) => {
      let found: FrameHeader | undefined;
      const last = Math.min(segment.last, this.writtenIndex);
      const place = start(index, ends);
      if (place.index > last) return undefined;
      let expected = place.index;
      const end = await walkHeaders(
        file,
        { position: place.position, end: segment.bytes, ...SEARCH_CHUNKS },
        (header, position) => {
          if (header.index > last) return false;
          if (header.index !== expected) throw corruptSegment(segment, position, "the log index of another entry");
          expected += 1;
          if (isMatch(header)) found = header;
          return found === undefined && header.index < last;
        },
      );
      if (end.problem !== "end" && end.problem !== "stopped") throw corruptSegment(segment, end.position, end.problem);
      if (found !== undefined && found.index > place.index)
        ends.add({ index: found.index, offset: found.baseOffset, position: end.position });
      return found;
    });
  }

  #readSegment(segment: Segment, request: FrameRequest, memory: Buffer, ends: ReadEnds): Promise<Frame[]> {
    const { state, openSegments } = this.#options;
    // A complete segment is usually read once, by a consumer of old records or by a follower that catches up.
    const isReadOnce = segment !== state.head;
    return this.#use(segment, (file, index) =>
      readFrames(file, { segment, index, ends, isReadOnce, memory, largeReads: openSegments.largeReads }, request),
    );
  }

  #use<T>(segment: Segment, read: (file: OpenFile, index: OffsetIndex) => Promise<T>): Promise<T> {
    const { folder, openSegments } = this.#options;
    if (this.#isClosed) return Promise.reject(new QuireError("SHUTTING_DOWN", "the log is being closed"));
    return openSegments.use(folder, segment, read);
  }
}

interface SegmentRead {
  readonly segment: Segment;
  readonly index: OffsetIndex;
  readonly ends: ReadEnds;
  readonly isReadOnce: boolean;
  /** Used for chunks that fit into it, until one contains a requested frame. */
  readonly memory: Buffer;
  readonly largeReads: Slots;
}

/**
 * Reads the requested frames in chunks. If the first frame is intact and a later one is damaged, the result ends before
 * the damage, and the next read reports it. If frames are missing at the end of the file, the whole read fails, even if
 * it has found intact frames.
 */
async function readFrames(
  file: OpenFile,
  { segment, index, ends, isReadOnce, memory: given, largeReads }: SegmentRead,
  request: FrameRequest,
): Promise<Frame[]> {
  const isOutline = request.detail === "outline";
  const found: Frame[] = [];
  const start = ends.find(segment, request.from) ?? index.atOrBeforeIndex(request.from);
  let { position, index: expected } = start;
  let bytesLeft = request.bytesMax;
  let memory = given;
  let chunkBytes = isOutline ? OUTLINE_BYTES : Math.min(CHUNK_BYTES_MAX, usefulBytes(index, start, request));
  while (expected <= request.through) {
    const bytes = Math.max(0, Math.min(chunkBytes, segment.bytes - position));
    const slots = bytes > CHUNK_BYTES_MAX ? largeReads : undefined;
    if (slots !== undefined) await slots.acquire();
    let chunk: Buffer;
    try {
      if ((!isOutline && found.length > 0) || memory.length < bytes) memory = ownBuffer(bytes);
      chunk = await readFully(file, memory.subarray(0, bytes), position, isReadOnce && !isOutline);
    } finally {
      slots?.release();
    }
    const part = framesIn(chunk, {
      ...request,
      expected,
      bytesMax: bytesLeft,
      atLeastOne: request.atLeastOne && found.length === 0,
    });
    if (part.problem !== undefined && found.length + part.frames.length === 0)
      throw corruptSegment(segment, position + part.bytes, part.problem);
    found.push(...part.frames);
    for (const frame of part.frames) bytesLeft -= frameBytes(frame);
    position += part.bytes;
    expected += part.count;
    if (part.problem !== undefined || part.isFull) break;
    if (part.bytes === 0 && chunk.length < part.bytesNeeded && chunk.length < chunkBytes)
      throw corruptSegment(segment, position, "the file ends");
    const outlineBytes = part.bytes >= SKIPPED_BODY_BYTES_MIN * part.count ? HEADER_READ_BYTES : OUTLINE_BYTES;
    chunkBytes = Math.max(
      part.bytesNeeded,
      isOutline ? outlineBytes : Math.min(CHUNK_BYTES_MAX, READ_SLACK_BYTES + bytesLeft),
    );
  }
  const last = found.at(-1);
  if (last !== undefined) ends.add({ index: expected, offset: endOffsetOf(last), position });
  return found;
}

/**
 * Estimates how many bytes from `start` on contain the requested frames and the next header. Without the index, a read
 * would also fetch most of a large frame that does not fit into `bytesMax`, and the next read would fetch it again.
 */
function usefulBytes(index: OffsetIndex, start: FramePlace, { from, bytesMax }: FrameRequest): number {
  const limit = start.position + bytesMax + (start.index < from ? READ_SLACK_BYTES : 0);
  const last = index.atOrBeforePosition(limit);
  const endsBeyondLimit = index.atOrBeforeIndex(last.index + 1).index > last.index;
  // Without a known place after the first frame, that frame may exceed `bytesMax`.
  const end =
    last.index > from ? (endsBeyondLimit ? last.position : limit) + FRAME_HEADER_BYTES_MAX : Number.POSITIVE_INFINITY;
  return Math.min(end - start.position, READ_SLACK_BYTES + bytesMax);
}

interface FrameRequest {
  readonly from: LogIndex;
  readonly through: LogIndex;
  readonly bytesMax: number;
  /** Whether to return the first frame even if it is larger than `bytesMax`. */
  readonly atLeastOne: boolean;
  readonly detail: ReadDetail;
}

interface ChunkPart {
  readonly frames: Frame[];
  /**
   * The size of all frames that were returned or skipped, in bytes. The last of these frames may extend beyond the
   * chunk.
   */
  readonly bytes: number;
  /** The number of frames that were returned or skipped. */
  readonly count: number;
  /** Whether the last requested frame is read or the next frame does not fit into `bytesMax`. */
  readonly isFull: boolean;
  /** The number of bytes that are needed to read the next frame or, if its size is not known yet, its header. */
  readonly bytesNeeded: number;
  readonly problem: string | undefined;
}

/**
 * Returns the requested frames of a chunk that begins with entry `expected`, and checks their checksums. Record indexes
 * and bodies are slices of the chunk. An outline contains copies instead, and omits the bodies of record batches.
 */
function framesIn(
  chunk: Buffer,
  { from, through, bytesMax, atLeastOne, detail, expected }: FrameRequest & { expected: number },
): ChunkPart {
  const frames: Frame[] = [];
  let at = 0;
  let index = expected;
  let bytesLeft = bytesMax;
  const part = (rest: { isFull?: boolean; bytesNeeded?: number; problem?: string }): ChunkPart => ({
    frames,
    bytes: at,
    count: index - expected,
    isFull: rest.isFull ?? false,
    bytesNeeded: rest.bytesNeeded ?? FRAME_HEADER_BYTES_MAX,
    problem: rest.problem,
  });
  while (index <= through) {
    const header = readFrameHeader(chunk, at);
    if (header === "short") return part({});
    if (typeof header === "string") return part({ problem: header });
    if (header.index !== index) return part({ problem: `log index ${header.index} in the place of ${index}` });
    if (index >= from) {
      const isLeftOut = detail === "outline" && header.kind === EntryKind.records;
      const bytesRead = isLeftOut ? header.bytes - header.bodyBytes : header.bytes;
      if (bytesRead > bytesLeft && !(atLeastOne && frames.length === 0)) return part({ isFull: true });
      if (at + bytesRead > chunk.length) return part({ bytesNeeded: bytesRead });
      const content = chunk.subarray(at + headerBytesOf(header.version), at + bytesRead);
      if (!(isLeftOut ? isRecordIndexIntact(header, content) : isContentIntact(header, content)))
        return part({ problem: "body checksum" });
      const frame = frameOf(header, detail === "outline" && content.length > 0 ? Buffer.from(content) : content);
      frames.push(isLeftOut ? asOutline(frame, header) : frame);
      bytesLeft -= bytesRead;
    }
    at += header.bytes;
    index += 1;
  }
  return part({ isFull: true });
}

type FramePlace = Pick<Place, "index" | "position">;

const ENDS_MAX = 8;

/**
 * The places at which the latest reads and searches of a log have ended. Most reads continue there. From the nearest
 * place of the offset index, they would fetch a part of the previous read again.
 */
class ReadEnds {
  readonly #ends: Place[] = [];

  add(end: Place): void {
    if (this.#ends.push(end) > ENDS_MAX) this.#ends.shift();
  }

  /** Returns a place in the segment with no record between it and `offset`, if one is known. */
  atOffset(segment: Segment, offset: number): Place | undefined {
    return this.#ends.find((end) => end.offset === offset && end.index > segment.first && end.index <= segment.last);
  }

  /**
   * Returns the place of an entry, if it is known. The read before the first entry of a segment has ended in another
   * file.
   */
  find(segment: Segment, index: number): FramePlace | undefined {
    return index === segment.first ? undefined : this.#ends.find((end) => end.index === index);
  }
}
