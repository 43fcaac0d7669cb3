import { firstPosition } from "../../formats/first-position.ts";
import type { BatchCache, Cached } from "./batch-cache.ts";

/** The entries of a cache that belong to one partition. They are sorted by offset, and do not overlap. */
export class BatchList<Batch extends Cached> {
  readonly #cache: BatchCache;
  readonly #dropped: ((batch: Batch) => void) | undefined;
  readonly #batches: Batch[] = [];

  constructor(cache: BatchCache, dropped?: (batch: Batch) => void) {
    this.#cache = cache;
    this.#dropped = dropped;
  }

  /** Returns the first batch that ends after `offset`. */
  next(offset: number): Batch | undefined {
    return this.#batches[this.#place(offset)];
  }

  /** Returns the batch whose range contains `offset`. */
  at(offset: number): Batch | undefined {
    const batch = this.next(offset);
    return batch !== undefined && batch.from <= offset ? batch : undefined;
  }

  /** Replaces the batches that overlap this one. */
  add(batch: Batch): void {
    for (let other = this.next(batch.from); other !== undefined && other.from < batch.to; other = this.next(batch.from))
      this.drop(other);
    this.#cache.add(batch, () => this.drop(batch));
    this.#batches.splice(this.#place(batch.from), 0, batch);
  }

  drop(batch: Batch): void {
    this.#batches.splice(this.#place(batch.from), 1);
    this.#cache.delete(batch);
    this.#dropped?.(batch);
  }

  retain(isWanted: (batch: Batch) => boolean): void {
    for (const batch of this.#batches.filter((cached) => !isWanted(cached)).reverse()) this.drop(batch);
  }

  #place(offset: number): number {
    return firstPosition(this.#batches.length, (at) => (this.#batches[at] as Batch).to > offset);
  }
}
