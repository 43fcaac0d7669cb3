import { assert } from "../../../base/assert.ts";
import { indexPlus, type LogIndex, logIndex, type Offset, offset, type Term } from "../../../base/ids.ts";
import { KIB } from "../../../base/limits.ts";
import type { Moment } from "../../../base/ports.ts";
import { EntryKind } from "../../../base/records/entry-kind.ts";
import { endOffsetOf, type Frame } from "../../../base/records/frame.ts";
import type { LogPosition, TermRun } from "../../consensus/types.ts";
import type { LogSettings, SegmentInfo } from "../log.ts";
import {
  beginSegment,
  SEGMENT_HEADER_BYTES,
  type Segment,
  type SegmentExtent,
  type SegmentStart,
  segmentOfExtent,
} from "./segment.ts";

/** The fields of a frame, or of its header, that `LogState` uses. */
export type EntryExtent = Pick<Frame, "index" | "term" | "baseOffset" | "offsetSpan" | "batch">;

/** The place at which an entry begins or ends: the position in the segment's file, in bytes, and the offset. */
export interface EntryPlace {
  readonly position: number;
  readonly offset: Offset;
}

/**
 * The end of the synced part of a log's segments: the last entry, the place at which that entry ends, and the number of
 * the last write group that was synced or discarded.
 */
export interface Durable {
  readonly index: LogIndex;
  readonly place: EntryPlace;
  readonly group: number;
}

export interface LogStateImage {
  readonly logStart: LogPosition;
  readonly startOffset: Offset;
  readonly segments: readonly SegmentExtent[];
  readonly termRuns: readonly TermRun[];
}

/** The minimum distance between two frames in the offset index, in bytes. */
const INDEX_EVERY_BYTES_MIN = 16 * KIB;
/** The maximum number of frames in the offset index of a segment that has the configured size. */
const INDEX_ENTRIES = 1_024;

/**
 * The date of a segment that began at an unknown cluster time. It is later than every real date, so the segment cannot
 * expire before `date` corrects it.
 */
const UNDATED_MS = Number.MAX_SAFE_INTEGER;

/**
 * The start, the end, the segments and the term runs of a log. Contains no entries and does no IO. `append` decides to
 * which segment an entry belongs, before the entry is written. A segment is complete as soon as the entry after it is
 * appended.
 */
export class LogState {
  #logStart: LogPosition;
  #startOffset: Offset;
  #segments: Segment[];
  #termRuns: TermRun[];
  /** The result of `infos`. Cached until segments change, because it is needed for every applied entry. */
  #infos: readonly SegmentInfo[] | undefined;

  constructor(image: LogStateImage) {
    this.#logStart = image.logStart;
    this.#startOffset = image.startOffset;
    this.#segments = image.segments.map((extent) => segmentOfExtent(extent, undefined));
    this.#termRuns = [...image.termRuns];
  }

  get logStart(): LogPosition {
    return this.#logStart;
  }

  get startOffset(): Offset {
    return this.#startOffset;
  }

  get lastIndex(): LogIndex {
    return this.head?.last ?? this.#logStart.index;
  }

  get lastTerm(): Term {
    return this.head?.lastTerm ?? this.#logStart.term;
  }

  get endOffset(): Offset {
    return this.head?.endOffset ?? this.#startOffset;
  }

  get bytes(): number {
    return this.#segments.reduce((sum, segment) => sum + segment.bytes, 0);
  }

  get segments(): readonly Segment[] {
    return this.#segments;
  }

  get termRuns(): readonly TermRun[] {
    return this.#termRuns;
  }

  /** The last segment, to which entries are appended. */
  get head(): Segment | undefined {
    return this.#segments.at(-1);
  }

  infos(): readonly SegmentInfo[] {
    this.#infos ??= this.#makeInfos();
    return this.#infos;
  }

  /**
   * Returns the complete segments. Their `endedMs` never decreases, even if a slow clock gave a segment an earlier date
   * than the segment before it.
   */
  #makeInfos(): SegmentInfo[] {
    let endedMs = 0;
    return this.#segments.slice(0, -1).map((segment, i) => {
      endedMs = Math.max(endedMs, segment.createdMs, this.#segments[i + 1]?.createdMs ?? 0);
      return {
        last: { index: segment.last, term: segment.lastTerm },
        endOffset: segment.endOffset,
        bytes: segment.bytes,
        endedMs,
      };
    });
  }

  /** See `Log.date`. Returns whether any date changed. */
  date({ earliestMs, latestMs, isCertain }: Moment): boolean {
    if (earliestMs === 0) return false;
    let isChanged = false;
    for (const segment of this.#segments) {
      if (segment.createdMs <= latestMs || !(isCertain || segment.createdMs === UNDATED_MS)) continue;
      segment.createdMs = latestMs;
      isChanged = true;
    }
    if (isChanged) this.#infos = undefined;
    return isChanged;
  }

  /** See `Log.isHeadOld`. */
  isHeadOld({ segmentAgeMs }: LogSettings, now: Moment): boolean {
    const { head } = this;
    return head !== undefined && segmentAgeMs > 0 && now.earliestMs - head.createdMs >= segmentAgeMs;
  }

  /**
   * Adds the next entry. `bytes` is the size of its frame. Begins a new segment if there is none, if the last is full
   * or old, or for compaction.
   */
  append(entry: EntryExtent & Pick<Frame, "kind">, bytes: number, settings: LogSettings, now: Moment): void {
    const { head } = this;
    // The age counts from the first record of the log, or a quiet queue would begin a segment for nearly each one.
    const isFirstRecord = this.#segments.length === 1 && head?.endOffset === head?.baseOffset && entry.offsetSpan > 0;
    if (head !== undefined && isFirstRecord && this.isHeadOld(settings, now)) head.createdMs = now.latestMs;
    const isFull = head !== undefined && head.last >= head.first && head.bytes + bytes > settings.segmentBytes;
    // Only whole segments are dropped, so the records that a pass replaces must not share one with its chunks.
    const isReplaced = head !== undefined && head.last >= head.first && entry.kind === EntryKind.compactionBegin;
    if (head === undefined || isFull || this.isHeadOld(settings, now) || isReplaced)
      this.begin(now.earliestMs === 0 ? UNDATED_MS : now.latestMs);
    this.extend(entry, bytes, Math.max(INDEX_EVERY_BYTES_MIN, Math.floor(settings.segmentBytes / INDEX_ENTRIES)));
  }

  begin(createdMs: number): Segment {
    return this.beginFrom({
      first: indexPlus(this.lastIndex, 1),
      previousTerm: this.lastTerm,
      baseOffset: this.endOffset,
      createdMs,
    });
  }

  /** Begins a new segment with these properties, which must match the end of the log. */
  beginFrom(start: SegmentStart): Segment {
    assert(
      start.first === this.lastIndex + 1 && start.baseOffset === this.endOffset,
      "a segment begins where the one before it ends",
    );
    const segment = beginSegment(start);
    this.#segments.push(segment);
    this.#infos = undefined;
    return segment;
  }

  dropEmptyHead(): void {
    const { head } = this;
    if (head === undefined || head.last >= head.first) return;
    this.#segments = this.#segments.slice(0, -1);
    this.#infos = undefined;
  }

  /** Adds the next entry to the last segment. */
  extend(entry: EntryExtent, bytes: number, indexEveryBytes: number): void {
    const { head } = this;
    assert(head !== undefined, "an entry belongs to a segment");
    assert(entry.index === this.lastIndex + 1, () => `entry ${entry.index} does not follow entry ${this.lastIndex}`);
    assert(
      entry.term >= this.lastTerm,
      () => `entry ${entry.index} has term ${entry.term}, before term ${this.lastTerm} of the one before it`,
    );
    assert(
      entry.baseOffset === this.endOffset,
      () => `entry ${entry.index} begins at offset ${entry.baseOffset}, the log ends at ${this.endOffset}`,
    );
    if (entry.term !== this.lastTerm || this.#termRuns.length === 0)
      this.#termRuns.push({ term: entry.term, first: entry.index });
    const place = { index: entry.index, offset: entry.baseOffset, position: head.bytes };
    head.index?.offer(place, head.maxTimestampMs, indexEveryBytes);
    head.bytes += bytes;
    head.last = entry.index;
    head.lastTerm = entry.term;
    head.endOffset = endOffsetOf(entry);
    if (entry.batch.recordCount > 0) head.maxTimestampMs = Math.max(head.maxTimestampMs, entry.batch.maxTimestampMs);
  }

  /** Returns the segment that contains this entry; undefined if the log does not contain it. */
  segmentOf(index: LogIndex): Segment | undefined {
    if (index <= this.#logStart.index || index > this.lastIndex) return undefined;
    return this.#segments[lastWhere(this.#segments, (segment) => segment.first <= index)];
  }

  segmentOfOffset(at: Offset): Segment | undefined {
    return this.#segments[lastWhere(this.#segments, (segment) => segment.baseOffset <= at)];
  }

  termAt(index: LogIndex): Term | undefined {
    if (index === this.#logStart.index) return this.#logStart.term;
    if (index < this.#logStart.index || index > this.lastIndex) return undefined;
    return this.#termRuns[lastWhere(this.#termRuns, (run) => run.first <= index)]?.term;
  }

  /** Removes entry `from`, which begins at `place`, and all later entries. Returns the removed segments. */
  cut(from: LogIndex, place: EntryPlace): Segment[] {
    assert(
      from > this.#logStart.index && from <= this.lastIndex,
      () => `cannot cut at ${from}: the log holds ${this.#logStart.index + 1} to ${this.lastIndex}`,
    );
    const kept = this.#segments.filter((segment) => segment.first < from);
    const removed = this.#segments.slice(kept.length);
    const lastTerm = this.termAt(logIndex(from - 1)) ?? this.#logStart.term;
    this.#segments = kept;
    const head = kept.at(-1);
    if (head !== undefined && head.last >= from) {
      head.bytes = place.position;
      head.last = logIndex(from - 1);
      head.lastTerm = lastTerm;
      head.endOffset = place.offset;
      head.index?.cut(place.position);
    }
    this.#termRuns = this.#termRuns.filter((run) => run.first < from);
    this.#infos = undefined;
    return removed;
  }

  /**
   * Removes the segments whose last entry is at or before `through`, but never the last segment. Returns the removed
   * segments.
   */
  drop(through: LogIndex): Segment[] {
    const count = this.#segments.slice(0, -1).filter((segment) => segment.last <= through).length;
    const dropped = this.#segments.slice(0, count);
    const last = dropped.at(-1);
    if (last === undefined) return [];
    this.#segments = this.#segments.slice(count);
    this.#logStart = { index: last.last, term: last.lastTerm };
    this.#startOffset = last.endOffset;
    this.#termRuns = clipRuns(this.#termRuns, last.last, this.lastIndex);
    this.#infos = undefined;
    return dropped;
  }

  /** Removes all entries. The next entry is the one after `start`. Returns the removed segments. */
  reset(start: LogPosition, startOffset: Offset): Segment[] {
    const removed = this.#segments;
    this.#segments = [];
    this.#termRuns = [];
    this.#logStart = start;
    this.#startOffset = startOffset;
    this.#infos = undefined;
    return removed;
  }

  /** Returns the extent of the log up to and including entry `index`, which ends at `place`. Used for checkpoints. */
  imageThrough(index: LogIndex, place: EntryPlace): LogStateImage {
    const segments = this.#segments
      .filter((segment) => segment.first <= index)
      .map(({ index: _, ...extent }): SegmentExtent => {
        if (extent.last <= index) return extent;
        return {
          ...extent,
          last: index,
          lastTerm: this.termAt(index) ?? extent.previousTerm,
          endOffset: offset(place.offset),
          bytes: place.position,
        };
      });
    return {
      logStart: this.#logStart,
      startOffset: this.#startOffset,
      segments,
      termRuns: clipRuns(this.#termRuns, this.#logStart.index, index),
    };
  }

  get end(): EntryPlace {
    return { position: this.head?.bytes ?? SEGMENT_HEADER_BYTES, offset: this.endOffset };
  }
}

/** Returns the term runs of the entries after `start`, up to and including `last`. */
function clipRuns(runs: readonly TermRun[], start: LogIndex, last: LogIndex): TermRun[] {
  const clipped: TermRun[] = [];
  for (const [i, run] of runs.entries()) {
    const end = runs[i + 1]?.first ?? Number.POSITIVE_INFINITY;
    if (run.first <= last && end > start + 1)
      clipped.push({ term: run.term, first: logIndex(Math.max(run.first, start + 1)) });
  }
  return last <= start ? [] : clipped;
}

/**
 * Returns the position of the last item for which `holds` is true, or -1. `holds` must also be true for all items
 * before that one.
 */
function lastWhere<T>(items: readonly T[], holds: (item: T) => boolean): number {
  let low = 0;
  let high = items.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    const item = items[middle];
    if (item !== undefined && holds(item)) low = middle + 1;
    else high = middle;
  }
  return low - 1;
}
