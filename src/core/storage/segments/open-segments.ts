import { Slots } from "../../../base/algorithms/slots.ts";
import { assert } from "../../../base/assert.ts";
import { KIB } from "../../../base/limits.ts";
import { decodeCheckedJson, encodeCheckedJson } from "../checked-json.ts";
import { type Files, type OpenFile, writeFile } from "../files.ts";
import { OffsetIndex } from "./offset-index.ts";
import { emptyIndex, indexName, SEGMENT_HEADER_BYTES, type Segment, segmentName } from "./segment.ts";
import { walkHeaders } from "./segment-walk.ts";

/** The minimum distance between two frames in a rebuilt offset index, in bytes. */
const REBUILT_EVERY_BYTES = 128 * KIB;
/** Leaves threads for the writes and syncs of other logs. */
const LARGE_READS_MAX = 2;

interface OpenSegment {
  readonly file: Promise<OpenFile>;
  /** The offset index, loaded or rebuilt when a read first needs it. Used only while `Segment.index` is undefined. */
  index: Promise<OffsetIndex> | undefined;
  users: number;
  isForgotten: boolean;
}

interface SavedIndex {
  readonly first: number;
  readonly last: number;
  readonly bytes: number;
  readonly numbers: readonly number[];
}

/**
 * The most recently used segments of all logs of a broker: their files, open for reading, and the offset indexes of
 * complete segments.
 */
export class OpenSegments {
  /**
   * Limits the reads of large frames in all logs. A reader asks for a megabyte, and cannot know that it will get many
   * more.
   */
  readonly largeReads = new Slots(LARGE_READS_MAX);
  readonly #files: Files;
  readonly #max: number;
  /** The least recently used segment is the first. */
  readonly #open = new Map<Segment, OpenSegment>();

  /** @param max the maximum number of segments that stay open when no read is under way */
  constructor(files: Files, max: number) {
    this.#files = files;
    this.#max = max;
  }

  get size(): number {
    return this.#open.size;
  }

  /** Calls `read` with the segment's file and offset index. */
  async use<T>(folder: string, segment: Segment, read: (file: OpenFile, index: OffsetIndex) => Promise<T>): Promise<T> {
    const open = this.#openOf(folder, segment);
    open.users += 1;
    try {
      const file = await open.file;
      return await read(file, segment.index ?? (await this.#indexOf(folder, segment, open, file)));
    } finally {
      open.users -= 1;
      await this.#trim(segment, open);
    }
  }

  /**
   * Closes the segment's file as soon as no read uses it. Called when the file is removed or shortened, or its log is
   * closed.
   */
  forget(segment: Segment): void {
    const open = this.#open.get(segment);
    if (open === undefined) return;
    this.#open.delete(segment);
    open.isForgotten = true;
    if (open.users === 0) closeQuietly(open);
  }

  /**
   * Saves the offset index of a complete segment in a file beside it. The file is not synced, because the index can be
   * rebuilt.
   */
  async saveIndex(folder: string, segment: Segment): Promise<void> {
    if (segment.index === undefined) return;
    const saved: SavedIndex = {
      first: segment.first,
      last: segment.last,
      bytes: segment.bytes,
      numbers: segment.index.numbers,
    };
    try {
      await writeFile(this.#files, `${folder}/${indexName(segment.first)}`, encodeCheckedJson(saved), { sync: false });
    } catch {
      // The error is ignored, because a missing or damaged index is rebuilt.
    }
  }

  #openOf(folder: string, segment: Segment): OpenSegment {
    const known = this.#open.get(segment);
    if (known !== undefined) {
      this.#open.delete(segment);
      this.#open.set(segment, known);
      return known;
    }
    const open: OpenSegment = {
      file: this.#files.open(`${folder}/${segmentName(segment.first)}`, "read"),
      index: undefined,
      users: 0,
      isForgotten: false,
    };
    open.file.catch(() => this.#open.get(segment) === open && this.#open.delete(segment));
    this.#open.set(segment, open);
    return open;
  }

  #indexOf(folder: string, segment: Segment, open: OpenSegment, file: OpenFile): Promise<OffsetIndex> {
    open.index ??= this.#load(folder, segment, file);
    open.index.catch(() => {
      open.index = undefined;
    });
    return open.index;
  }

  async #load(folder: string, segment: Segment, file: OpenFile): Promise<OffsetIndex> {
    // An index that cannot be read is rebuilt.
    const bytes = await this.#files.readAll(`${folder}/${indexName(segment.first)}`).catch(() => undefined);
    const saved = bytes === undefined ? undefined : (decodeCheckedJson(bytes) as SavedIndex | undefined);
    const start = { index: segment.first, offset: segment.baseOffset, position: SEGMENT_HEADER_BYTES };
    if (saved?.first === segment.first && saved.last === segment.last && saved.bytes === segment.bytes)
      return new OffsetIndex(start, saved.numbers);
    return rebuildIndex(segment, file);
  }

  async #trim(used: Segment, open: OpenSegment): Promise<void> {
    if (open.isForgotten && open.users === 0) await closeOpened(open);
    for (const [segment, candidate] of this.#open) {
      if (this.#open.size <= this.#max) return;
      if (candidate.users > 0 || segment === used) continue;
      this.#open.delete(segment);
      await closeOpened(candidate);
    }
  }
}

/**
 * Builds the offset index of a segment from its frame headers. Stops at a damaged header without an error, because a
 * read that reaches this header reports the damage.
 */
async function rebuildIndex(segment: Segment, file: OpenFile): Promise<OffsetIndex> {
  const index = emptyIndex(segment);
  let maxTimestampMs = 0;
  await walkHeaders(file, { position: SEGMENT_HEADER_BYTES, end: segment.bytes }, (header, position) => {
    index.offer({ index: header.index, offset: header.baseOffset, position }, maxTimestampMs, REBUILT_EVERY_BYTES);
    if (header.batch.recordCount > 0) maxTimestampMs = Math.max(maxTimestampMs, header.batch.maxTimestampMs);
    return header.index < segment.last;
  });
  return index;
}

async function closeOpened(open: OpenSegment): Promise<void> {
  assert(open.users === 0, "a file in use is not closed");
  const file = await open.file.catch(() => undefined);
  await file?.close();
}

/** Closes a file and ignores errors, because the file was only read. */
function closeQuietly(open: OpenSegment): void {
  closeOpened(open).catch(() => undefined);
}
