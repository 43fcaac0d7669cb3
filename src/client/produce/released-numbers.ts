import type { ProducerEpochs } from "./sequence-counter.ts";

/**
 * The highest epoch and run number of all released partition producers. Brokers still remember these numbers, so a new
 * partition producer begins above them. In a used epoch, a broker would take new batches for duplicates, and
 * acknowledge them without writing them.
 */
export class ReleasedNumbers {
  readonly #epochs = new WeakMap<ProducerEpochs, number>();
  #run = 0;

  get firstRun(): number {
    return this.#run + 1;
  }

  /** Returns the epoch in which a partition producer begins. It is above `epochs.lastEpoch` if none is left. */
  firstEpoch(epochs: ProducerEpochs): number {
    return (this.#epochs.get(epochs) ?? epochs.firstEpoch - 1) + 1;
  }

  addEpoch(epochs: ProducerEpochs, epoch: number): void {
    if (epoch >= this.firstEpoch(epochs)) this.#epochs.set(epochs, epoch);
  }

  addRun(run: number): void {
    this.#run = Math.max(this.#run, run);
  }
}
