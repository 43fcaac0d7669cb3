import { Fifo } from "../../../base/algorithms/fifo.js";
import { YieldingRate } from "../../../base/algorithms/yielding-rate.js";
import { MIB } from "../../../base/limits.js";
import type { Clock, Timer } from "../../../base/ports.js";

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

interface Waiting {
  readonly turn: Turn;
  readonly isWanted: () => boolean;
  readonly begin: (turn: Turn | undefined) => void;
}

/**
 * Limits how fast a broker reads records from disk while producers write, by a `YieldingRate`. Reads from memory are
 * not limited. All partitions of a broker share one pace. A timer runs only while a read waits.
 */
export class ReadPace {
  readonly #clock: Clock;
  readonly #rate: YieldingRate;
  /** The earliest time of the next read, on the monotonic clock. */
  #freeMs: number;
  readonly #waiting = new Fifo<Waiting>();
  /**
   * The number of reads of each replica that are in progress or waiting. `#readersMax` is the highest of these numbers
   * in the current period.
   */
  readonly #readers = new Map<object, number>();
  #readersMax = 1;
  #isClosed = false;
  #timer: Timer | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#rate = new YieldingRate(clock, (committed) =>
      Math.max(BYTES_PER_SECOND_MIN, committed * WRITTEN_TIMES_MIN * this.#readersMax),
    );
    this.#freeMs = clock.monotonicMs();
  }

  /** The current pace. Infinite while reads are not limited. */
  get bytesPerSecond(): number {
    return this.#rate.bytesPerSecond;
  }

  /** Reports a committed batch. `tookMs` is the time from its admission to its commit. */
  committed(bytes: number, tookMs: number): void {
    this.#adjust();
    this.#rate.committed(bytes, tookMs);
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
  async turn(source: object, bytesMax: number, isWanted: () => boolean): Promise<Turn | undefined> {
    this.#adjust();
    const readers = (this.#readers.get(source) ?? 0) + 1;
    this.#readers.set(source, readers);
    this.#readersMax = Math.max(this.#readersMax, readers);
    const turn: Turn = { bytesMax, source };
    if (this.#isClosed || (this.#waiting.size === 0 && this.#isFree)) {
      this.#charge(bytesMax);
      return turn;
    }
    return await new Promise((begin) => {
      this.#waiting.push({ turn, isWanted, begin });
      this.#arm();
    });
  }

  /** Ends a turn in which `bytes` were read. */
  done({ bytesMax, source }: Turn, bytes: number): void {
    this.#leave(source);
    this.#rate.read(bytes);
    this.#freeMs -= this.#costMs(bytesMax - bytes);
    this.#arm();
  }

  /** Lets all waiting and all later callers read immediately. */
  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    for (let next = this.#waiting.shift(); next !== undefined; next = this.#waiting.shift()) next.begin(next.turn);
  }

  #leave(source: object): void {
    const readers = (this.#readers.get(source) ?? 1) - 1;
    if (readers > 0) this.#readers.set(source, readers);
    else this.#readers.delete(source);
  }

  get #isFree(): boolean {
    return this.#freeMs <= this.#clock.monotonicMs();
  }

  #charge(bytes: number): void {
    this.#freeMs = Math.max(this.#freeMs, this.#clock.monotonicMs()) + this.#costMs(bytes);
  }

  #costMs(bytes: number): number {
    return (bytes * 1_000) / this.bytesPerSecond;
  }

  #arm(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    if (this.#waiting.size === 0) return;
    this.#timer = this.#clock.after(Math.max(0, this.#freeMs - this.#clock.monotonicMs()), () => {
      this.#adjust();
      for (let next = this.#waiting.at(0); next !== undefined && this.#isFree; next = this.#waiting.at(0)) {
        this.#waiting.shift();
        const isWanted = next.isWanted();
        if (isWanted) this.#charge(next.turn.bytesMax);
        else this.#leave(next.turn.source);
        next.begin(isWanted ? next.turn : undefined);
      }
      this.#arm();
    });
  }

  /** Sets a new pace if the current period is over. */
  #adjust(): void {
    const before = this.bytesPerSecond;
    if (!this.#rate.adjust()) return;
    const nowMs = this.#clock.monotonicMs();
    if (this.#freeMs > nowMs) this.#freeMs = nowMs + (this.#freeMs - nowMs) * (before / this.bytesPerSecond);
    this.#readersMax = Math.max(1, ...this.#readers.values());
  }
}
