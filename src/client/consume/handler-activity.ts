/** The positions of the two numbers in `HandlerActivity.memory`. */
const CHANGES = 0;
const RUNNING = 1;

/**
 * Counts handler calls in shared memory. The thread of the group member reads the counts and detects a handler that
 * hangs, even if the handler blocks the main thread. The memory has two numbers: a counter of starts and ends, which
 * wraps around, and the number of running calls.
 *
 * Only one thread writes, and a reader never sees half of an element of an `Int32Array`. The writes therefore need no
 * `Atomics`, which would take a tenth of the time of a small record.
 */
export class HandlerActivity {
  readonly memory = new Int32Array(new SharedArrayBuffer(8));

  started(): void {
    this.#change(1);
  }

  ended(): void {
    this.#change(-1);
  }

  #change(running: number): void {
    const { memory } = this;
    memory[RUNNING] = (memory[RUNNING] as number) + running;
    memory[CHANGES] = (memory[CHANGES] as number) + 1;
  }
}

/** Uses the counts of a `HandlerActivity` to detect handler calls that hang. */
export class HangDetector {
  readonly #memory: Int32Array;
  readonly #intervalMs: number;
  #changes: number;
  #stuckMs = 0;
  #checkedMs: number;

  /** @param intervalMs the usual time in milliseconds between two calls to `check` */
  constructor(memory: Int32Array, intervalMs: number, nowMs: number) {
    this.#memory = memory;
    this.#intervalMs = intervalMs;
    this.#changes = Atomics.load(memory, CHANGES);
    this.#checkedMs = nowMs;
  }

  /**
   * Compares the counts with those of the previous check. Returns the approximate time in milliseconds since a handler
   * call last started or ended; 0 if no call is running. The time since the previous check counts as at most two
   * intervals, because the whole process may have been suspended.
   */
  check(nowMs: number): number {
    const changes = Atomics.load(this.#memory, CHANGES);
    const isStuck = changes === this.#changes && Atomics.load(this.#memory, RUNNING) > 0;
    this.#stuckMs = isStuck ? this.#stuckMs + Math.min(nowMs - this.#checkedMs, 2 * this.#intervalMs) : 0;
    this.#changes = changes;
    this.#checkedMs = nowMs;
    return this.#stuckMs;
  }
}
