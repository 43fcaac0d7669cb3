import type { Clock, Timer } from "../../src/base/ports.ts";

interface PendingTimer {
  atMs: number;
  /** Orders the timers with the same time. */
  readonly sequence: number;
  readonly periodMs: number | undefined;
  readonly run: () => void;
}

/** A clock that only the test moves. Callbacks of `soon` run in a later turn of the real event loop. */
export class FakeClock implements Clock {
  #nowMs: number;
  #wallAheadMs = 0;
  #created = 0;
  /** In the order in which they fire. */
  readonly #waiting: PendingTimer[] = [];

  constructor(nowMs = 1_700_000_000_000) {
    this.#nowMs = nowMs;
  }

  get timers(): number {
    return this.#waiting.length;
  }

  wallMs(): number {
    return this.#nowMs + this.#wallAheadMs;
  }

  monotonicMs(): number {
    return this.#nowMs;
  }

  /** Changes the wall clock, but neither the monotonic clock nor the timers. */
  adjustWallClock(byMs: number): void {
    this.#wallAheadMs += byMs;
  }

  after(delayMs: number, run: () => void): Timer {
    return this.#wait({ sequence: this.#created++, atMs: this.#nowMs + delayMs, periodMs: undefined, run });
  }

  every(periodMs: number, run: () => void): Timer {
    return this.#wait({ sequence: this.#created++, atMs: this.#nowMs + periodMs, periodMs, run });
  }

  soon(run: () => void): void {
    setImmediate(run);
  }

  /** Simulates a paused process. Each timer that was due in the pause fires once, at its end. */
  stall(forMs: number): void {
    this.#nowMs += forMs;
    for (const due of this.#waiting.filter(({ atMs }) => atMs <= this.#nowMs)) this.#fire(due, this.#nowMs);
  }

  /** Moves the time forwards and runs the timers that are due, in order. */
  advance(byMs: number): void {
    const untilMs = this.#nowMs + byMs;
    for (let next = this.#waiting[0]; next !== undefined && next.atMs <= untilMs; next = this.#waiting[0]) {
      this.#nowMs = Math.max(this.#nowMs, next.atMs);
      this.#fire(next, next.atMs);
    }
    this.#nowMs = untilMs;
  }

  /** Does nothing if the timer is cancelled. Its next period begins at `fromMs`. */
  #fire(timer: PendingTimer, fromMs: number): void {
    if (!this.#remove(timer)) return;
    if (timer.periodMs !== undefined) {
      timer.atMs = fromMs + timer.periodMs;
      this.#wait(timer);
    }
    timer.run();
  }

  #wait(timer: PendingTimer): Timer {
    this.#waiting.splice(this.#placeOf(timer), 0, timer);
    return { cancel: () => this.#remove(timer) };
  }

  #remove(timer: PendingTimer): boolean {
    const at = this.#placeOf(timer);
    if (this.#waiting[at] !== timer) return false;
    this.#waiting.splice(at, 1);
    return true;
  }

  /** A binary search, because a request for 10,000 partitions sets as many timers. */
  #placeOf({ atMs, sequence }: PendingTimer): number {
    let [low, high] = [0, this.#waiting.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      const other = this.#waiting[middle] as PendingTimer;
      if (other.atMs < atMs || (other.atMs === atMs && other.sequence < sequence)) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** Waits until the pending promises and callbacks have run that need no timer. */
export async function settle(): Promise<void> {
  for (let turn = 0; turn < 3; turn++) await new Promise((resolve) => setImmediate(resolve));
}
