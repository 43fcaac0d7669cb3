import { Fifo } from "./fifo.ts";

/**
 * Limits the number of tasks that run concurrently, or their size. Waiting tasks get their slots in the order in which
 * they called `acquire`. A task that needs more slots than exist takes all.
 */
export class Slots {
  readonly #total: number;
  #free: number;
  readonly #waiting = new Fifo<{ readonly count: number; readonly resolve: () => void }>();

  constructor(count: number) {
    this.#total = count;
    this.#free = count;
  }

  /** Takes slots. Returns undefined if they were free, otherwise a promise that resolves when the caller has them. */
  acquire(wanted = 1): Promise<void> | undefined {
    const count = Math.min(wanted, this.#total);
    if (count > 0 && (count > this.#free || this.#waiting.size > 0))
      return new Promise((resolve) => this.#waiting.push({ count, resolve }));
    this.#free -= count;
    return undefined;
  }

  release(wanted = 1): void {
    this.#free += Math.min(wanted, this.#total);
    for (let next = this.#waiting.at(0); next !== undefined && next.count <= this.#free; next = this.#waiting.at(0)) {
      this.#waiting.shift();
      this.#free -= next.count;
      next.resolve();
    }
  }
}

export async function withSlot<Result>(slots: Slots, task: () => Promise<Result>, count = 1): Promise<Result> {
  await slots.acquire(count);
  try {
    return await task();
  } finally {
    slots.release(count);
  }
}
