import { assert } from "../../../base/assert.ts";
import type { Clock, Timer } from "../../../base/ports.ts";

/** An object with a deadline, after which `Deadlines` calls `expire`. */
export interface Expiring {
  expire(): void;
}

/**
 * The objects whose deadlines are in the same period of `Deadlines`. Deleting an object from its slot cancels its
 * deadline.
 */
export type Slot = Set<Expiring>;

/**
 * Manages many deadlines with one timer, which runs only while there are deadlines. Calls `expire` for each object
 * whose deadline has passed: never early, and less than two periods late unless the event loop is blocked.
 */
export class Deadlines {
  readonly #clock: Clock;
  readonly #periodMs: number;
  readonly #slots = new Map<number, Slot>();
  #timer: Timer | undefined;
  #sweptThrough = 0;

  constructor(clock: Clock, periodMs = 50) {
    assert(periodMs > 0, "the sweep has a period");
    this.#clock = clock;
    this.#periodMs = periodMs;
  }

  add(entry: Expiring, delayMs: number): Slot {
    const now = this.#clock.monotonicMs();
    if (this.#timer === undefined) {
      this.#sweptThrough = Math.floor(now / this.#periodMs);
      this.#timer = this.#clock.every(this.#periodMs, () => this.#sweep());
    }
    const at = Math.max(Math.ceil((now + delayMs) / this.#periodMs), this.#sweptThrough + 1);
    const slot = this.#slots.getOrInsertComputed(at, () => new Set());
    slot.add(entry);
    return slot;
  }

  /**
   * Calls `begin` with the functions that settle the returned promise. If neither is called within `delayMs`, the
   * promise rejects with the result of `late`.
   */
  within<T>(
    delayMs: number,
    late: () => Error,
    begin: (resolve: (value: T) => void, reject: (error: Error) => void) => void,
  ): Promise<T> {
    return new Promise((resolve, reject) => {
      const entry = { expire: () => reject(late()) };
      const slot = this.add(entry, delayMs);
      const settled = (): void => {
        slot.delete(entry);
      };
      begin(
        (value) => {
          settled();
          resolve(value);
        },
        (error) => {
          settled();
          reject(error);
        },
      );
    });
  }

  /** Removes all deadlines without calling `expire`. */
  close(): void {
    this.#slots.clear();
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #sweep(): void {
    const through = Math.floor(this.#clock.monotonicMs() / this.#periodMs);
    // Visits the slots, not the periods since the last sweep: after a long pause of the process, there are far more
    // periods than slots.
    for (const [at, slot] of this.#slots) {
      if (at <= through) {
        this.#slots.delete(at);
        for (const entry of slot) entry.expire();
      } else if (slot.size === 0) this.#slots.delete(at);
    }
    this.#sweptThrough = through;
    if (this.#slots.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }
}
