interface PinnedBatch {
  readonly bytes: number;
  readonly enteredMs: number;
}

/**
 * Measures the pinned batches in a window: those whose partition is given by a key or by the program. Fast partitions
 * acknowledge them at once while a slow one builds a queue, so the delays of the acknowledged batches show that queue
 * much too late.
 */
export class PinnedLoad {
  /** Oldest first. */
  readonly #batches = new Set<PinnedBatch>();
  #bytes = 0;
  #waitedByteMs = 0;
  #countedMs = 0;

  /** The time at which the oldest batch has entered, or infinity. */
  get oldestMs(): number {
    return this.#batches.values().next().value?.enteredMs ?? Number.POSITIVE_INFINITY;
  }

  add(batch: PinnedBatch): void {
    this.#count(batch.enteredMs);
    this.#batches.add(batch);
    this.#bytes += batch.bytes;
  }

  delete(batch: PinnedBatch, nowMs: number): void {
    if (!this.#batches.delete(batch)) return;
    this.#count(nowMs);
    this.#bytes -= batch.bytes;
  }

  /** Returns the integral of the bytes over the time since the last call. */
  takeWaitedByteMs(nowMs: number): number {
    this.#count(nowMs);
    const waitedByteMs = this.#waitedByteMs;
    this.#waitedByteMs = 0;
    return waitedByteMs;
  }

  #count(nowMs: number): void {
    this.#waitedByteMs += this.#bytes * (nowMs - this.#countedMs);
    this.#countedMs = nowMs;
  }
}
