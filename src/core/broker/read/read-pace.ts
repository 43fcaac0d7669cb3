import { MIB } from "../../../base/limits.ts";
import type { Clock } from "../../../base/ports.ts";
import { CatchUpPace } from "../../../base/scheduler/catch-up-pace.ts";
import type { BackgroundLane } from "../../../base/scheduler/scheduler.ts";

/**
 * The lowest pace is the higher of `BYTES_PER_SECOND_MIN` and the committed bytes per second × `WRITTEN_TIMES_MIN` ×
 * the largest number of readers of one partition. At this pace, each reader catches up.
 */
const BYTES_PER_SECOND_MIN = 16 * MIB;
const WRITTEN_TIMES_MIN = 1.5;

/** Permission to read from disk until `ReadPace.done` is called. */
export interface Turn {
  /** The requested size of the read. A single batch may be larger. */
  readonly bytesMax: number;
  readonly source: object;
}

/**
 * Limits how fast a broker reads records from disk for consumers, backups and compaction while producers write. Reads
 * from memory are not limited. All partitions of a broker share one pace.
 *
 * Catch-up reads yield to writes, but always get a share. On one stream, reads from memory still wait behind those from
 * disk. A search by time is not paced, because it has a deadline.
 */
export class ReadPace {
  readonly #pace: CatchUpPace;
  /**
   * The number of reads of each replica that are in progress or waiting. `#readersMax` is the highest of these numbers
   * in the current period.
   */
  readonly #readers = new Map<object, number>();
  #readersMax = 1;
  #isClosed = false;

  constructor(clock: Clock, lane: BackgroundLane) {
    this.#pace = new CatchUpPace({
      clock,
      lane,
      lowest: (committed) => Math.max(BYTES_PER_SECOND_MIN, committed * WRITTEN_TIMES_MIN * this.#readersMax),
      // A burst after a pause would delay producers. This only makes up for timers, which wait for whole milliseconds.
      savedMsMax: 1,
      adjusted: () => {
        this.#readersMax = 1;
        for (const readers of this.#readers.values()) this.#readersMax = Math.max(this.#readersMax, readers);
      },
    });
  }

  /** The current pace. Infinite while reads are not limited. */
  get bytesPerSecond(): number {
    return this.#pace.bytesPerSecond;
  }

  /** See `CatchUpPace.committed`. */
  committed(bytes: number, tookMs: number): void {
    this.#pace.committed(bytes, tookMs);
  }

  /**
   * Waits until the caller may read from disk, which can take seconds. Callers are served in order. After the read, the
   * caller must call `done`.
   *
   * @param source the partition's replica; the reads of each source are counted
   * @param bytesMax the requested size of the read
   * @param isWanted called at the end of a wait; if it returns false, the promise resolves with undefined, and nothing
   *   may be read
   */
  turn(source: object, bytesMax: number, isWanted: () => boolean): Promise<Turn | undefined> {
    const readers = (this.#readers.get(source) ?? 0) + 1;
    this.#readers.set(source, readers);
    this.#readersMax = Math.max(this.#readersMax, readers);
    const turn: Turn = { bytesMax, source };
    if (this.#isClosed) return Promise.resolve(turn);
    return new Promise((begin) => {
      this.#pace.whenAllowed((wasPaced) => {
        const isRead = !wasPaced || this.#isClosed || isWanted();
        if (isRead) this.#pace.count(bytesMax, 0);
        else this.#leave(source);
        begin(isRead ? turn : undefined);
      });
    });
  }

  /** Ends a turn in which `bytes` were read. */
  done({ bytesMax, source }: Turn, bytes: number): void {
    this.#leave(source);
    this.#pace.count(bytes - bytesMax, bytes);
  }

  /** Lets all waiting and all later callers read immediately. */
  close(): void {
    this.#isClosed = true;
    for (const begin of this.#pace.stop()) begin();
  }

  #leave(source: object): void {
    const readers = (this.#readers.get(source) ?? 1) - 1;
    if (readers > 0) this.#readers.set(source, readers);
    else this.#readers.delete(source);
  }
}
