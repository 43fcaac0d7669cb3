import type { CachedBatch } from "./job-batch.js";

/** Limits the memory of the cached batches of all partitions on one broker. The batch that was used longest ago is dropped first. */
export class BatchCache {
  readonly #bytesMax: number;
  /** In the order of their last use, each with the function that removes it from its partition. */
  readonly #batches = new Map<CachedBatch, (batch: CachedBatch) => void>();
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get bytes(): number {
    return this.#bytes;
  }

  hasRoom(bytes: number): boolean {
    return this.#bytes + bytes <= this.#bytesMax;
  }

  /** The added batch stays at least until the next call, even if it is larger than the limit. */
  add(batch: CachedBatch, drop: (batch: CachedBatch) => void): void {
    for (const [oldest, dropOldest] of this.#batches) {
      if (this.hasRoom(batch.bytes)) break;
      dropOldest(oldest);
    }
    this.#batches.set(batch, drop);
    this.#bytes += batch.bytes;
  }

  touch(batch: CachedBatch): void {
    const drop = this.#batches.get(batch);
    if (drop !== undefined && this.#batches.delete(batch)) this.#batches.set(batch, drop);
  }

  delete(batch: CachedBatch): void {
    if (this.#batches.delete(batch)) this.#bytes -= batch.bytes;
  }
}
