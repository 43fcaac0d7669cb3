import { assert } from "../assert.ts";
import type { Clock } from "../ports.ts";

/** The minimum time between two adjustments of the rate. */
const PERIOD_MS = 100;
/**
 * A batch is late if its commit takes longer than `LATE_MS`, and more than `LATE_TIMES` times as long as the quickest
 * recent commit.
 */
const LATE_MS = 12;
const LATE_TIMES = 4;
/**
 * The remembered duration of the quickest commit is multiplied by this factor in each period, so that an old value
 * loses its effect. After 100 periods, the duration is 2.7 times as long.
 */
const QUICKEST_GROWTH = 1.01;
/**
 * The lower bound of the remembered duration of the quickest commit. A coarse clock can measure 0, which would stay 0
 * when multiplied.
 */
const QUICKEST_MS_MIN = 0.1;
/**
 * After a period with late batches, the new rate is `SLOWER` times the lower of two rates: the former one and the
 * measured one. After a period without late batches, the rate is multiplied by `FASTER` if reads have used more than
 * half of it.
 */
const SLOWER = 0.75;
const FASTER = 1.05;
/**
 * After this time without a write, reads are not limited. After this time without a read, the rate starts from its
 * minimum again.
 */
const QUIET_MS = 1_000;

/**
 * The rate at which a broker may read old records from disk while producers write. Such reads can wait, and producers
 * cannot.
 *
 * The rate rises in small steps until batches are late, and then falls in a large step. TCP congestion control works
 * similarly (Jacobson 1988). The comparison with the quickest batch comes from TCP Vegas (Brakmo and Peterson 1995).
 *
 * The batches of all partitions count. If one topic always commits slowly and another one quickly, the rate stays at
 * its minimum.
 */
export class YieldingRate {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #lowest: (committedBytesPerSecond: number) => number;
  #bytesPerSecond = Number.POSITIVE_INFINITY;
  /**
   * Measurements of the current period: its start, the bytes read and committed, and the durations of the quickest and
   * the slowest commit.
   */
  #periodStartMs: number;
  #readBytes = 0;
  #committedBytes = 0;
  #quickestMs = Number.POSITIVE_INFINITY;
  #slowestMs = 0;
  #quickestRecentMs = Number.POSITIVE_INFINITY;
  #lastCommitMs = Number.NEGATIVE_INFINITY;
  #lastReadMs = Number.NEGATIVE_INFINITY;

  /** @param lowest returns the minimum of the rate, which must be above 0 */
  constructor(clock: Pick<Clock, "monotonicMs">, lowest: (committedBytesPerSecond: number) => number) {
    this.#clock = clock;
    this.#lowest = lowest;
    this.#periodStartMs = clock.monotonicMs();
  }

  /** The rate that `adjust` has set. Infinite while reads are not limited. */
  get bytesPerSecond(): number {
    return this.#bytesPerSecond;
  }

  /** Reports a committed batch. `tookMs` is the time from its admission to its commit. */
  committed(bytes: number, tookMs: number): void {
    this.#committedBytes += bytes;
    this.#quickestMs = Math.min(this.#quickestMs, tookMs);
    this.#slowestMs = Math.max(this.#slowestMs, tookMs);
    this.#lastCommitMs = this.#clock.monotonicMs();
  }

  /** Reports bytes that were read, or corrects an earlier report if `bytes` is negative. */
  read(bytes: number): void {
    this.#readBytes += bytes;
    this.#lastReadMs = this.#clock.monotonicMs();
  }

  /**
   * Sets a new rate if the current period is over, and returns whether it was. Must be called before `committed`, and
   * before the rate is used.
   */
  adjust(): boolean {
    const nowMs = this.#clock.monotonicMs();
    const elapsedMs = nowMs - this.#periodStartMs;
    if (elapsedMs < PERIOD_MS) return false;
    this.#quickestRecentMs = Math.max(
      QUICKEST_MS_MIN,
      Math.min(this.#quickestMs, this.#quickestRecentMs * QUICKEST_GROWTH),
    );
    this.#bytesPerSecond = this.#nextRate(nowMs, elapsedMs / 1_000);
    assert(this.#bytesPerSecond > 0, "the rate is above 0");
    this.#periodStartMs = nowMs;
    this.#readBytes = 0;
    this.#committedBytes = 0;
    this.#quickestMs = Number.POSITIVE_INFINITY;
    this.#slowestMs = 0;
    return true;
  }

  #nextRate(nowMs: number, seconds: number): number {
    if (nowMs - this.#lastCommitMs > QUIET_MS) return Number.POSITIVE_INFINITY;
    const lowest = this.#lowest(this.#committedBytes / seconds);
    if (nowMs - this.#lastReadMs > QUIET_MS) return lowest;
    const used = this.#readBytes / seconds;
    if (this.#slowestMs > Math.max(LATE_MS, this.#quickestRecentMs * LATE_TIMES))
      return Math.max(lowest, Math.min(this.#bytesPerSecond, used) * SLOWER);
    // The rate rises only if reads have used more than half of it. Otherwise the period does not show that a higher
    // rate is harmless.
    return Math.max(lowest, used > this.#bytesPerSecond / 2 ? this.#bytesPerSecond * FASTER : this.#bytesPerSecond);
  }
}
