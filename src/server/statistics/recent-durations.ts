/**
 * The upper bound of the first bucket in seconds, and the ratio between the bounds of adjacent buckets. The last bucket
 * ends at about 30 minutes.
 */
const FIRST_SECONDS = 0.00001;
const RATIO = 1.1;
const BUCKETS = 200;
const LOG_RATIO = Math.log(RATIO);

/** Durations that were recorded since the last call of `take`. A recorded duration costs no memory. */
export class RecentDurations {
  readonly #counts = new Uint32Array(BUCKETS);
  #total = 0;

  record(seconds: number): void {
    const bucket =
      seconds <= FIRST_SECONDS ? 0 : Math.min(BUCKETS - 1, Math.ceil(Math.log(seconds / FIRST_SECONDS) / LOG_RATIO));
    this.#counts[bucket] = (this.#counts[bucket] ?? 0) + 1;
    this.#total += 1;
  }

  /** Returns a quantile in seconds, accurate to 10 %, and clears the samples. Undefined if nothing was recorded. */
  take(quantile: number): number | undefined {
    if (this.#total === 0) return undefined;
    let left = Math.ceil(this.#total * quantile);
    const bucket = this.#counts.findIndex((count) => {
      left -= count;
      return left <= 0;
    });
    this.#counts.fill(0);
    this.#total = 0;
    return FIRST_SECONDS * RATIO ** bucket;
  }
}
