import { assert } from "../../../base/assert.ts";
import { QuireError } from "../../../base/errors.ts";
import { type LogIndex, logIndex, type Offset } from "../../../base/ids.ts";
import { EntryKind } from "../../../base/records/entry-kind.ts";
import { endOffsetOf, type Frame } from "../../../base/records/frame.ts";
import { firstWhere, frameWithOffset } from "../cache/tail-search.ts";
import type { TailWindow } from "../cache/tail-window.ts";
import { dropped, isDamage, type LogCallbacks, type ReadDetail } from "../log.ts";
import type { LogReader } from "./log-reader.ts";
import type { LogState } from "./log-state.ts";
import type { Segment } from "./segment.ts";

interface LogReadsOptions {
  readonly state: LogState;
  readonly window: TailWindow;
  readonly reader: LogReader;
  readonly onDamaged: LogCallbacks["onDamaged"];
}

/**
 * Reads entries of a log from memory or from its files. If entries are removed during a read from files, the read is
 * repeated, because its result may be wrong.
 */
export class LogReads {
  readonly #options: LogReadsOptions;
  /** The number of calls to `repeat`. If it changes during a read, the read is repeated. */
  #epoch = 0;
  #isClosed = false;

  constructor(options: LogReadsOptions) {
    this.#options = options;
  }

  /**
   * Repeats all file reads that are under way or, after `close`, makes them fail. Called when entries are removed from
   * the log or its files are closed.
   */
  repeat(removed: readonly Segment[] = []): void {
    this.#epoch += 1;
    this.#options.reader.forget(removed);
  }

  /**
   * Stops reporting damage, and makes reads that would be repeated fail with SHUTTING_DOWN. Called when the log is
   * being closed.
   */
  close(): void {
    this.#isClosed = true;
  }

  /** See `Log.readCached`. */
  readCached(from: LogIndex, through: LogIndex, bytesMax: number, detail: ReadDetail): Frame[] | undefined {
    const { state, window } = this.#options;
    this.#assertKept(from);
    const last = logIndex(Math.min(through, state.lastIndex));
    return from > last ? [] : window.read(from, last, bytesMax, detail);
  }

  /** See `Log.read`. */
  async read(
    from: LogIndex,
    through: LogIndex,
    bytesMax: number,
    detail: ReadDetail,
    memory?: Buffer,
  ): Promise<Frame[]> {
    const cached = this.readCached(from, through, bytesMax, detail);
    if (cached !== undefined) return cached;
    return this.#repeated(() => this.#readFiles(from, through, bytesMax, detail, memory));
  }

  /** See `Log.readForRepair`. */
  async readForRepair(from: LogIndex, through: LogIndex, bytesMax: number): Promise<Frame[]> {
    return (
      this.readCached(from, through, bytesMax, "whole") ??
      this.#repeated(() => this.#readFiles(from, through, bytesMax, "whole"), { reportsDamage: false })
    );
  }

  /** See `Log.indexOfOffset`. */
  indexOfOffset(offset: Offset): Promise<LogIndex> {
    const { state, window, reader } = this.#options;
    return this.#repeated(async () => {
      assert(offset < state.endOffset, () => `offset ${offset} does not exist; the log ends at ${state.endOffset}`);
      // The record may have been dropped before the call or, if the read is repeated, during the call.
      if (offset < state.startOffset) throw dropped(`offset ${offset}`, state.startOffset);
      const inMemory = frameWithOffset(window, offset, this.#range());
      if (inMemory !== undefined) return inMemory.index;
      const segment = state.segmentOfOffset(offset);
      assert(segment !== undefined, "every offset of the log is in a segment");
      const found = await reader.find(
        segment,
        (index, ends) => ends.atOffset(segment, offset) ?? index.atOrBeforeOffset(offset),
        (header) => header.offsetSpan > 0 && endOffsetOf(header) > offset,
      );
      if (found !== undefined) return found.index;
      throw new QuireError(
        "LOG_CORRUPT",
        `the log has no entry with offset ${offset}, although it is within the range of the log; ` +
          "other replicas may still have the entry",
        { details: { offset } },
      );
    });
  }

  /** See `Log.findTimestamp`. */
  findTimestamp(timestampMs: number, from: LogIndex): Promise<{ index: LogIndex; baseOffset: Offset } | undefined> {
    const { state, window, reader } = this.#options;
    return this.#repeated(async () => {
      const isLate = ({ index, kind, batch }: Pick<Frame, "index" | "kind" | "batch">): boolean =>
        index >= from && kind === EntryKind.records && batch.maxTimestampMs >= timestampMs;
      // Memory is searched first, because its entries may be written and released while the files are searched.
      const { writtenIndex } = reader;
      const frame = firstWhere(
        window,
        { after: logIndex(Math.max(writtenIndex, from - 1)), last: state.lastIndex },
        isLate,
      );
      for (const segment of state.segments) {
        if (segment.last < from || segment.maxTimestampMs < timestampMs) continue;
        if (Math.max(segment.first, from) > writtenIndex) break;
        // A segment that was removed during the search must not be opened again. The search is repeated in that case.
        if (state.segmentOf(segment.first) !== segment) return undefined;
        const found = await reader.find(
          segment,
          (index) => index.atOrBeforeIndex(Math.max(from, index.beforeTimestamp(timestampMs).index)),
          isLate,
        );
        if (found !== undefined) return { index: found.index, baseOffset: found.baseOffset };
      }
      return frame && { index: frame.index, baseOffset: frame.baseOffset };
    });
  }

  async #readFiles(
    from: LogIndex,
    through: LogIndex,
    bytesMax: number,
    detail: ReadDetail,
    memory?: Buffer,
  ): Promise<Frame[]> {
    const { state, reader } = this.#options;
    this.#assertKept(from);
    const last = logIndex(Math.min(through, state.lastIndex));
    return from > last ? [] : reader.read(from, last, bytesMax, detail, memory);
  }

  async #repeated<T>(read: () => Promise<T>, { reportsDamage = true } = {}): Promise<T> {
    for (;;) {
      const epoch = this.#epoch;
      try {
        const found = await read();
        if (epoch === this.#epoch) return found;
      } catch (error) {
        if (epoch === this.#epoch) throw reportsDamage ? this.#reported(error) : error;
      }
      if (this.#isClosed) throw closing();
    }
  }

  #reported(error: unknown): unknown {
    if (!isDamage(error)) return error;
    return this.#isClosed ? closing() : (this.#options.onDamaged?.(error) ?? error);
  }

  /** The entries of the log: those after `after`, up to and including `last`. */
  #range(): { after: LogIndex; last: LogIndex } {
    const { state } = this.#options;
    return { after: state.logStart.index, last: state.lastIndex };
  }

  #assertKept(from: LogIndex): void {
    const { logStart } = this.#options.state;
    if (from <= logStart.index) throw dropped(`log index ${from}`, logStart.index + 1);
  }
}

const closing = (): QuireError => new QuireError("SHUTTING_DOWN", "the log is being closed");
