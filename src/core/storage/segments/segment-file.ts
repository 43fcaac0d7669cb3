import { assert } from "../../../base/assert.ts";
import { logIndex } from "../../../base/ids.ts";
import type { Clock, Histogram } from "../../../base/ports.ts";
import { type Files, type OpenFile, writeFully } from "../files.ts";
import type { LogState } from "./log-state.ts";
import type { OpenSegments } from "./open-segments.ts";
import { type Segment, segmentName } from "./segment.ts";

interface SegmentFileOptions {
  readonly files: Files;
  readonly folder: string;
  readonly openSegments: OpenSegments;
  readonly state: LogState;
  readonly clock: Clock;
  readonly syncSeconds: Histogram;
}

/** The file of the segment that a log writes to. */
export class SegmentFile {
  readonly #options: SegmentFileOptions;
  #segment: Segment | undefined;
  #file: OpenFile | undefined;
  /** The start of the last write, if that may have done the work of the next sync. */
  #syncBeginMs: number | undefined;
  /**
   * Whether the segment is missing from the checkpoint on disk. If so, entries that only this segment contains must not
   * be reported yet.
   */
  isUnnamed = false;

  constructor(options: SegmentFileOptions) {
    this.#options = options;
  }

  /** The segment whose file is open or being opened. */
  get segment(): Segment | undefined {
    return this.#segment;
  }

  /**
   * Closes the file of the previous segment, which must be synced, and opens the file of this one. `begins`: whether
   * the file has to be created.
   */
  async open(segment: Segment, { begins }: { readonly begins: boolean }): Promise<void> {
    const { files, folder } = this.#options;
    const former = this.#file;
    this.#file = undefined;
    this.#segment = segment;
    await former?.close();
    if (begins) await this.#saveIndexBefore(segment);
    this.#file = await files.open(`${folder}/${segmentName(segment.first)}`, begins ? "create" : "write");
    this.isUnnamed = begins;
  }

  write(chunks: readonly Buffer[], position: number, isSyncNext: boolean, done: (error: Error | null) => void): void {
    this.#syncBeginMs = isSyncNext ? this.#options.clock.monotonicMs() : undefined;
    writeFully(this.#opened(), chunks, position, done, isSyncNext);
  }

  sync(done: (error: Error | null) => void): void {
    const { clock, syncSeconds } = this.#options;
    const beginMs = this.#syncBeginMs ?? clock.monotonicMs();
    this.#syncBeginMs = undefined;
    this.#opened().sync((error) => {
      if (error === null) syncSeconds.record((clock.monotonicMs() - beginMs) / 1_000);
      done(error);
    });
  }

  async close(): Promise<void> {
    const file = this.#file;
    this.#segment = undefined;
    this.#file = undefined;
    await file?.close();
  }

  /** Saves the offset index of the previous segment, which is now complete, and removes that index from memory. */
  async #saveIndexBefore({ first }: Segment): Promise<void> {
    const { folder, openSegments, state } = this.#options;
    const complete = state.segmentOf(logIndex(first - 1));
    if (complete === undefined) return;
    await openSegments.saveIndex(folder, complete);
    // If a truncation has made `complete` the last segment again, its index stays in memory.
    if (complete !== state.head) complete.index = undefined;
  }

  #opened(): OpenFile {
    assert(this.#file !== undefined, "a segment is open for writing");
    return this.#file;
  }
}
