import { Fifo } from "./fifo.js";

/**
 * Limits the number of tasks that run concurrently. Waiting tasks get a slot in the order in which they called
 * `acquire`.
 */
export class Slots {
  #free: number;
  readonly #waiting = new Fifo<() => void>();

  constructor(count: number) {
    this.#free = count;
  }

  /**
   * Takes a slot. Returns undefined if a slot was free, otherwise a promise that resolves when the caller has its slot.
   */
  acquire(): Promise<void> | undefined {
    if (this.#free > 0) {
      this.#free -= 1;
      return undefined;
    }
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  release(): void {
    const next = this.#waiting.shift();
    if (next === undefined) this.#free += 1;
    else next();
  }
}

export async function withSlot<Result>(slots: Slots, task: () => Promise<Result>): Promise<Result> {
  await slots.acquire();
  try {
    return await task();
  } finally {
    slots.release();
  }
}
