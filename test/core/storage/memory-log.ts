import { assert } from "../../../src/base/assert.ts";
import { QuireError } from "../../../src/base/errors.ts";
import { type LogIndex, logIndex, type Offset, offset, type Term, term } from "../../../src/base/ids.ts";
import type { Clock, ClusterTime, Moment } from "../../../src/base/ports.ts";
import { EntryKind } from "../../../src/base/records/entry-kind.ts";
import { endOffsetOf, type Frame } from "../../../src/base/records/frame.ts";
import { frameBytes } from "../../../src/base/records/frame-codec.ts";
import type { Doubt, LogPosition, TermRun } from "../../../src/core/consensus/types.ts";
import {
  dropped,
  type Log,
  type LogCallbacks,
  type LogSettings,
  type ReadDetail,
  type SegmentInfo,
} from "../../../src/core/storage/log.ts";
import { LogState } from "../../../src/core/storage/segments/log-state.ts";
import { SEGMENT_HEADER_BYTES } from "../../../src/core/storage/segments/segment.ts";

interface MemoryLogOptions {
  readonly clock: Clock;
  readonly time: ClusterTime;
  readonly settings: LogSettings;
  readonly callbacks: LogCallbacks;
}

/** A log in memory, for tests. */
export class MemoryLog implements Log {
  readonly #options: MemoryLogOptions;
  readonly #state = new LogState({
    logStart: { index: logIndex(0), term: term(0) },
    startOffset: offset(0),
    segments: [],
    termRuns: [],
  });
  #settings: LogSettings;
  #frames: Frame[] = [];
  #syncedIndex: LogIndex = logIndex(0);
  #isSyncing = false;
  #isClosed = false;
  readonly doubt: Doubt | undefined = undefined;
  syncs = 0;

  constructor(options: MemoryLogOptions) {
    this.#options = options;
    this.#settings = options.settings;
  }

  get logStart(): LogPosition {
    return this.#state.logStart;
  }

  get lastIndex(): LogIndex {
    return this.#state.lastIndex;
  }

  get syncedIndex(): LogIndex {
    return this.#syncedIndex;
  }

  get startOffset(): Offset {
    return this.#state.startOffset;
  }

  get endOffset(): Offset {
    return this.#state.endOffset;
  }

  get bytes(): number {
    return this.#state.bytes;
  }

  get termRuns(): readonly TermRun[] {
    return this.#state.termRuns;
  }

  append(frames: readonly Frame[]): void {
    this.#assertUsable();
    const now = this.#options.time.now();
    for (const frame of frames) {
      this.#state.append(frame, frameBytes(frame), this.#settings, now);
      this.#frames.push(frame);
    }
    this.#syncSoon();
  }

  truncate(from: LogIndex): void {
    this.#assertUsable();
    assert(
      from > this.logStart.index,
      () => `cannot truncate from ${from}: the log begins after ${this.logStart.index}`,
    );
    const frame = this.#frames[this.#slotOf(from)];
    if (frame === undefined) return;
    const segment = this.#state.segmentOf(from);
    assert(segment !== undefined, "every entry is in a segment");
    const before = this.#frames.slice(this.#slotOf(segment.first), this.#slotOf(from));
    const position = before.reduce((sum, kept) => sum + frameBytes(kept), SEGMENT_HEADER_BYTES);
    this.#state.cut(from, { position, offset: frame.baseOffset });
    this.#frames.length = this.#slotOf(from);
    this.#syncedIndex = logIndex(Math.min(this.#syncedIndex, from - 1));
  }

  readCached(from: LogIndex, through: LogIndex, bytesMax: number): Frame[] {
    if (from <= this.logStart.index) throw dropped(`log index ${from}`, this.logStart.index + 1);
    const found: Frame[] = [];
    let bytesLeft = bytesMax;
    for (const frame of this.#frames.slice(this.#slotOf(from), Math.max(0, this.#slotOf(through) + 1))) {
      bytesLeft -= frameBytes(frame);
      if (bytesLeft < 0 && found.length > 0) break;
      found.push(frame);
    }
    return found;
  }

  /** Copies bodies to `memory`, so that a caller who uses them for too long fails as it would with files. */
  async read(
    from: LogIndex,
    through: LogIndex,
    bytesMax: number,
    _detail?: ReadDetail,
    memory?: Buffer,
  ): Promise<Frame[]> {
    let used = 0;
    return this.readCached(from, through, bytesMax).map((frame) => {
      if (memory === undefined || used + frame.body.length > memory.length) return frame;
      used += frame.body.copy(memory, used);
      return { ...frame, body: memory.subarray(used - frame.body.length, used) };
    });
  }

  /** Does nothing: all frames stay in memory. */
  release(): void {}

  releaseBodies(): void {}

  async indexOfOffset(at: Offset): Promise<LogIndex> {
    assert(at < this.endOffset, () => `offset ${at} does not exist; the log ends at ${this.endOffset}`);
    if (at < this.startOffset) throw dropped(`offset ${at}`, this.startOffset);
    const frame = this.#frames.find((candidate) => candidate.offsetSpan > 0 && endOffsetOf(candidate) > at);
    assert(frame !== undefined, "a frame holds every offset of the log");
    return frame.index;
  }

  async findTimestamp(
    timestampMs: number,
    from: LogIndex,
  ): Promise<{ index: LogIndex; baseOffset: Offset } | undefined> {
    const frame = this.#frames.find(
      ({ index, kind, batch }) => index >= from && kind === EntryKind.records && batch.maxTimestampMs >= timestampMs,
    );
    return frame && { index: frame.index, baseOffset: frame.baseOffset };
  }

  termAt(index: LogIndex): Term | undefined {
    return this.#state.termAt(index);
  }

  segments(): readonly SegmentInfo[] {
    return this.#state.infos();
  }

  isHeadOld(now: Moment): boolean {
    return this.#state.isHeadOld(this.#settings, now);
  }

  date(now: Moment): void {
    this.#state.date(now);
  }

  async dropThrough(through: LogIndex): Promise<LogPosition> {
    this.#assertUsable();
    const before = this.logStart.index;
    this.#state.drop(logIndex(Math.min(through, this.#syncedIndex)));
    this.#frames = this.#frames.slice(this.logStart.index - before);
    return this.logStart;
  }

  async reset(start: LogPosition, startOffset: Offset): Promise<void> {
    this.#assertUsable();
    this.#state.reset(start, startOffset);
    this.#frames = [];
    this.#syncedIndex = start.index;
  }

  async clearDoubt(): Promise<void> {}

  configure(settings: LogSettings): void {
    this.#settings = settings;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
  }

  #slotOf(index: LogIndex): number {
    return index - this.logStart.index - 1;
  }

  #syncSoon(): void {
    if (this.#isSyncing || this.#syncedIndex === this.lastIndex) return;
    this.#isSyncing = true;
    const group = this.lastIndex;
    this.#options.clock.soon(() => {
      this.#isSyncing = false;
      if (this.#isClosed) return;
      this.syncs += 1;
      const last = logIndex(Math.min(group, this.lastIndex));
      const termOf = this.termAt(last);
      if (last > this.#syncedIndex && termOf !== undefined) {
        this.#syncedIndex = last;
        this.#options.callbacks.onSynced({ index: last, term: termOf });
      }
      this.#syncSoon();
    });
  }

  #assertUsable(): void {
    if (this.#isClosed) throw new QuireError("SHUTTING_DOWN", "the log is being closed");
  }
}
