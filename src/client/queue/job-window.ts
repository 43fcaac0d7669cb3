import { MIB } from "../../base/limits.ts";

/** The period of a worker's timer. @internal */
export const TICK_MS = 50;
/** With one more tick, still less than the time after which a worker returns a job that has not begun. */
const TICKS_AHEAD_MAX = 3;
const AHEAD_MAX = 10_000;
const AHEAD_BYTES_MAX = 16 * MIB;
const UNSTARTED_MIN = 500;

/** What a worker has done since the last tick, and what it has now. @internal */
export interface WorkerTick {
  readonly elapsedMs: number;
  readonly started: number;
  readonly ended: number;
  readonly buffered: number;
  readonly running: number;
  /** Whether a broker has jobs that wait for credit. */
  readonly isAwaited: boolean;
}

/**
 * Decides how many jobs a worker asks for. Beyond its slots, it fetches what it completes in one tick. If it still runs
 * dry while jobs wait, the brokers take longer than that to answer, and it fetches for more ticks.
 *
 * @internal
 */
export class JobWindow {
  readonly #concurrency: number;
  readonly #unstartedMin: number;
  #ticksAhead = 1;
  #ahead = 0;
  #jobBytes = 0;
  /** It falls slowly, so that one long pause of the process does not count as the worker's pace. */
  #startsPerTick = 0;
  /** The jobs that ended in the previous tick. */
  #endedBefore = 0;

  constructor(concurrency: number, batchSize = 1) {
    this.#unstartedMin = Math.max(UNSTARTED_MIN, batchSize);
    this.#concurrency = concurrency;
  }

  /** Returns the number of further jobs that the worker wants. `held` are those that are buffered or run. */
  room(held: number, buffered: number): number {
    // Free slots do not help if the event loop cannot keep up.
    const unstartedMax = Math.max(this.#unstartedMin, Math.floor(this.#startsPerTick * (1 + this.#ticksAhead)));
    return Math.min(this.#concurrency + this.#ahead - held, unstartedMax - buffered);
  }

  get startsPerMs(): number {
    return this.#startsPerTick / TICK_MS;
  }

  received(jobs: number, bytes: number): void {
    this.#jobBytes = Math.max(0.9 * this.#jobBytes, bytes / jobs);
  }

  tick({ elapsedMs, started, ended, buffered, running, isAwaited }: WorkerTick): void {
    const ticks = Math.max(1, elapsedMs / TICK_MS);
    if (isAwaited && buffered === 0 && running < this.#concurrency)
      this.#ticksAhead = Math.min(TICKS_AHEAD_MAX, this.#ticksAhead + 1);
    else if (!isAwaited || buffered > started / ticks) this.#ticksAhead = Math.max(1, this.#ticksAhead - 1);
    this.#startsPerTick = Math.max(started / ticks, this.#startsPerTick / 2);
    // Jobs that end together now and then say nothing about the next ones, so one round of the slots does not count.
    const steady = Math.min(ended / ticks, this.#endedBefore);
    const wanted = Math.max(Math.max(ended / ticks, steady * this.#ticksAhead) - this.#concurrency, this.#ahead / 2);
    this.#endedBefore = ended / ticks;
    this.#ahead = Math.floor(Math.min(wanted, AHEAD_MAX, AHEAD_BYTES_MAX / Math.max(1, this.#jobBytes)));
  }
}
