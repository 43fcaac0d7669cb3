/** The normal time between two samples. A rate usually covers one to two such intervals. */
const SAMPLE_MS = 15_000;
/**
 * The shortest time over which a rate is calculated. Without this limit, the first commits of a group would result in
 * an enormous rate.
 */
const SPAN_MS_MIN = 1_000;

interface Sample {
  readonly atMs: number;
  readonly value: number;
}

/** The rate at which a number has risen, normally over the last 15 to 30 seconds. */
export class RisingRate {
  #since: Sample;
  #next: Sample;

  constructor(value: number, atMs: number) {
    this.#since = { atMs, value };
    this.#next = this.#since;
  }

  /** Reports the current number, and returns its increase per second. */
  perSecond(value: number, nowMs: number): number {
    this.update(value, nowMs);
    const spanMs = Math.max(SPAN_MS_MIN, nowMs - this.#since.atMs);
    return ((value - this.#since.value) * 1_000) / spanMs;
  }

  /** Reports the current number. Without regular calls, the rate covers a longer time. */
  update(value: number, nowMs: number): void {
    const now: Sample = { atMs: nowMs, value };
    // The number was reset, so earlier samples say nothing about the rate.
    if (value < this.#next.value) this.#since = now;
    else if (nowMs - this.#next.atMs >= SAMPLE_MS) this.#since = this.#next;
    else return;
    this.#next = now;
  }
}
