import { Fifo } from "../../../../base/algorithms/fifo.ts";
import type { Offset } from "../../../../base/ids.ts";
import type { Clock, Timer } from "../../../../base/ports.ts";
import { followLimits } from "./follow-limits.ts";

interface Window {
  /** Drops the batches before `end`, if the window still has them. */
  dropBefore(end: Offset): void;
}

/**
 * Bounds the windows of all feeds of a broker by dropping their oldest batches, read or not. Dropping loses nothing,
 * because a reader can read the batches from the leader again. No reader therefore waits for memory that another one
 * holds.
 */
export class FeedMemory {
  /** The size of all windows. Feeds keep it up to date. */
  bytes = 0;
  /**
   * The size of the batches that no reader has taken yet, including the requested part of backlogs. Feeds keep it up to
   * date.
   */
  unreadBytes = 0;
  readonly #clock: Clock;
  readonly #arrivals = new Fifo<{ readonly window: Window; readonly end: Offset; readonly atMs: number }>();
  #expiry: Timer | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get mayReadAhead(): boolean {
    return this.unreadBytes < followLimits.unreadBytes;
  }

  /** Notes that a window has grown up to `end`, and makes room for it. */
  arrived(window: Window, end: Offset): void {
    while (this.bytes > followLimits.memoryBytes && this.#arrivals.size > 0) this.#dropOldest();
    this.#arrivals.push({ window, end, atMs: this.#clock.monotonicMs() });
    this.#expiry ??= this.#clock.every(followLimits.windowMs / 10, () => this.#expire());
  }

  /** Called when the last feed is closed. */
  clear(): void {
    this.#arrivals.clear();
    this.#expiry?.cancel();
    this.#expiry = undefined;
  }

  #expire(): void {
    const oldestMs = this.#clock.monotonicMs() - followLimits.windowMs;
    while ((this.#arrivals.at(0)?.atMs ?? Number.POSITIVE_INFINITY) <= oldestMs) this.#dropOldest();
    if (this.#arrivals.size === 0) this.clear();
  }

  #dropOldest(): void {
    const oldest = this.#arrivals.shift();
    oldest?.window.dropBefore(oldest.end);
  }
}
