export interface Cached {
  readonly from: number;
  readonly to: number;
  /** The approximate size in memory. */
  readonly bytes: number;
}

const NEARLY_FULL = 0.8;

/**
 * Limits the memory of the cached batches of all partitions on one broker. The batch that was used longest ago is
 * dropped first.
 */
export class BatchCache {
  readonly #bytesMax: number;
  /** In the order of their last use, each with the function that removes it from its partition. */
  readonly #batches = new Map<Cached, () => void>();
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get isNearlyFull(): boolean {
    return this.#bytes >= NEARLY_FULL * this.#bytesMax;
  }

  /** The fair size of one more entry. It leaves room, so that the number of entries can grow. */
  get shareBytes(): number {
    return (NEARLY_FULL * this.#bytesMax) / (this.#batches.size + 1);
  }

  hasRoom(bytes: number): boolean {
    return this.#bytes + bytes <= this.#bytesMax;
  }

  /** The added batch stays at least until the next call, even if it is larger than the limit. */
  add(batch: Cached, drop: () => void): void {
    for (const dropOldest of this.#batches.values()) {
      if (this.hasRoom(batch.bytes)) break;
      dropOldest();
    }
    this.#batches.set(batch, drop);
    this.#bytes += batch.bytes;
  }

  touch(batch: Cached): void {
    const drop = this.#batches.get(batch);
    if (drop !== undefined && this.#batches.delete(batch)) this.#batches.set(batch, drop);
  }

  delete(batch: Cached): void {
    if (this.#batches.delete(batch)) this.#bytes -= batch.bytes;
  }
}
