import type { Operation } from "../../../src/testing/disk/image-files.ts";
import type { RandomStream } from "../../../src/testing/kernel/random-stream.ts";

/** Calls that wait for the platter, one after the other. All others use the page cache and overlap. */
const USES_PLATTER: ReadonlySet<Operation> = new Set<Operation>([
  "sync",
  "sync-folder",
  "truncate",
  "write-database",
  "open-database",
]);

/** The speed of a disk: drawn once for the disk, with a random variation for each call. */
export class DiskSpeed {
  /** Multiplies the duration of each call; above 0. */
  slowness = 1;
  /** No call ends before this time, as if each thread of the pool waited for the disk. */
  hungUntilMs = 0;
  readonly #random: RandomStream;
  readonly #callMs: number;
  readonly #syncMs: number;
  readonly #bytesPerMs: number;
  /** One call in this many takes `hiccupMs` longer. */
  readonly #hiccupOneIn: number;
  readonly #hiccupMs: number;
  /** When the platter has finished all calls so far. */
  #idleMs = 0;

  constructor(random: RandomStream) {
    this.#random = random;
    this.#callMs = random.between(0.01, 0.2);
    this.#syncMs = random.pick([0.1, 0.5, 1, 2, 4, 8]) ?? 1;
    this.#bytesPerMs = random.between(100_000, 1_000_000);
    this.#hiccupOneIn = 200 + random.below(2_000);
    this.#hiccupMs = random.between(5, 100);
  }

  /** Ends a hang, and forgets the calls that wait for its end. */
  reset(): void {
    this.hungUntilMs = 0;
    this.#idleMs = 0;
  }

  /** The duration of a call that starts now, in simulated milliseconds. */
  delayMs(operation: Operation, bytes: number, nowMs: number): number {
    const hungMs = Math.max(0, this.hungUntilMs - nowMs);
    return hungMs + this.#workMs(operation, bytes, nowMs + hungMs);
  }

  #workMs(operation: Operation, bytes: number, nowMs: number): number {
    const jitter = this.#random.between(0.5, 2);
    const hiccupMs = this.#random.oneIn(this.#hiccupOneIn) ? this.#hiccupMs : 0;
    if (!USES_PLATTER.has(operation)) return (this.#callMs * jitter + hiccupMs) * this.slowness;
    const busyMs = (bytes / this.#bytesPerMs) * this.slowness;
    this.#idleMs = Math.max(this.#idleMs, nowMs) + busyMs;
    return this.#idleMs - nowMs + (this.#syncMs * jitter + hiccupMs) * this.slowness;
  }
}
