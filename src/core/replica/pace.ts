import type { Clock, Timer } from "../../base/ports.ts";

export interface PaceOptions<Item> {
  readonly clock: Clock;
  readonly tickMs: number;
  /** The maximum number of items that run at a time, and thus also of those that start in one tick. */
  readonly runningMax: number;
  /** An item that is not done after this many ticks makes room for the next one. */
  readonly ticksMax: number;
  readonly isDone: (item: Item) => boolean;
  /** Called when it is the turn of an item that had to wait. */
  readonly start: (item: Item) => void;
}

/**
 * Lets a limited number of items run at a time. The others wait by rank, and then in order of arrival. Room is made
 * only once per tick, so the pace is bounded on an idle broker, and falls on a busy one.
 */
export class Pace<Item> {
  readonly #options: PaceOptions<Item>;
  /** The running items, each with the tick in which it started. */
  readonly #running = new Map<Item, number>();
  /** The waiting items by rank. Rank 0 comes first. */
  readonly #waiting: Set<Item>[] = [];
  #ticks = 0;
  #timer: Timer | undefined;
  #isStopped = false;
  /** While this is true, no further item starts. */
  isPaused = false;

  constructor(options: PaceOptions<Item>) {
    this.#options = options;
  }

  isRunning(item: Item): boolean {
    return this.#running.has(item);
  }

  /**
   * Returns true if the item may run now. Otherwise it waits for `start`, and keeps its place if its rank is the same.
   */
  enter(item: Item, rank = 0): boolean {
    if (this.#isStopped) return false;
    if (this.#running.has(item)) return true;
    if (this.#waiting[rank]?.has(item) === true) return false;
    this.leave(item);
    const { clock, tickMs } = this.#options;
    this.#timer ??= clock.every(tickMs, () => this.#tick());
    if (this.#hasRoom()) {
      this.#running.set(item, this.#ticks);
      return true;
    }
    while (this.#waiting.length <= rank) this.#waiting.push(new Set());
    this.#waiting[rank]?.add(item);
    return false;
  }

  /** Removes an item that waits. */
  leave(item: Item): void {
    for (const items of this.#waiting) items.delete(item);
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
    this.#running.clear();
    this.#waiting.length = 0;
  }

  #hasRoom(): boolean {
    return !this.isPaused && this.#running.size < this.#options.runningMax;
  }

  #tick(): void {
    const { ticksMax, isDone, start } = this.#options;
    this.#ticks += 1;
    for (const [item, since] of this.#running)
      if (isDone(item) || this.#ticks - since >= ticksMax) this.#running.delete(item);
    for (const items of this.#waiting) {
      for (const item of items) {
        if (!this.#hasRoom()) return;
        items.delete(item);
        this.#running.set(item, this.#ticks);
        start(item);
      }
    }
    if (this.#running.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }
}
