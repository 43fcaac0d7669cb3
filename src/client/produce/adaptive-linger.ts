/**
 * The maximum wait in milliseconds that `AdaptiveLinger` returns. The wait is 0 if the last full batch took longer than
 * `FILL_MS_MAX` to fill, or became full more than `FILL_MS_MAX` ago.
 */
const FILL_MS_MAX = 5;
/**
 * The wait that `AdaptiveLinger` returns is this many times as long as the last full batch took to fill, but at most
 * `FILL_MS_MAX`.
 */
const FILL_FACTOR = 2;

/**
 * Calculates how long a new batch should wait for more records. Many small batches cost brokers more writes, syncs and
 * messages than a few large ones. If records fill a batch within milliseconds, fewer and larger batches save more time
 * than the wait costs. If records arrive more slowly, the wait is 0.
 */
export class AdaptiveLinger {
  readonly #batchBytes: number;
  /** The size in bytes of the records since the last full batch. */
  #bytes = 0;
  /** The monotonic time at which the last full batch became full. */
  #fullMs = Number.NEGATIVE_INFINITY;
  /** The time in milliseconds that the last full batch took to fill. */
  #fillMs = Number.POSITIVE_INFINITY;

  constructor(batchBytes: number) {
    this.#batchBytes = batchBytes;
  }

  /** Counts a record of this size. `nowMs` is monotonic. */
  add(bytes: number, nowMs: number): void {
    this.#bytes += bytes;
    if (this.#bytes < this.#batchBytes) return;
    this.#bytes = 0;
    this.#fillMs = nowMs - this.#fullMs;
    this.#fullMs = nowMs;
  }

  /** Returns how long a new batch should wait, in milliseconds. `nowMs` is monotonic. */
  lingerMs(nowMs: number): number {
    if (this.#fillMs > FILL_MS_MAX || nowMs - this.#fullMs > FILL_MS_MAX) return 0;
    return Math.min(this.#fillMs * FILL_FACTOR, FILL_MS_MAX);
  }
}
