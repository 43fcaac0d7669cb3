import { KIB } from "../../../../base/limits.js";
import type { BatchCache } from "./batch-cache.js";

/**
 * The usual size of one read. Further batches in it are kept too, because small batches would otherwise need a read
 * each.
 */
const READ_BYTES = 128 * KIB;
const SHORT_READ_BYTES = 16 * KIB;
/** Groups, priorities and keys each advance at their own place in the log. */
const PLACES_MAX = 64;

/**
 * Chooses the size of a partition's reads. If jobs are taken out of log order, further batches would only evict others
 * that are just as useful.
 */
export class ReadAhead {
  readonly #cache: BatchCache;
  /**
   * For each recent read, the log indexes at which another read continues it. A gap of about one usual read is allowed,
   * because retries skip batches.
   */
  readonly #places: { readonly from: number; readonly to: number }[] = [];

  constructor(cache: BatchCache) {
    this.#cache = cache;
  }

  bytesAt(index: number): number {
    const isUseful =
      this.#cache.hasRoom(READ_BYTES) || this.#places.some(({ from, to }) => index > from && index <= to);
    return isUseful ? READ_BYTES : SHORT_READ_BYTES;
  }

  add({
    index,
    bytesMax,
    entries,
  }: {
    readonly index: number;
    readonly bytesMax: number;
    readonly entries: number;
  }): void {
    if (this.#places.push({ from: index, to: index + entries * (1 + READ_BYTES / bytesMax) }) > PLACES_MAX)
      this.#places.shift();
  }
}
