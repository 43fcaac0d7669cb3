import { onAbort } from "../../../../base/on-abort.js";
import type { Clock } from "../../../../base/ports.js";

/**
 * Lets one receive of each group wait at the leaders, and the others behind it. A new message would otherwise make
 * every idle consumer ask every leader.
 */
export class WaitingLines {
  readonly #clock: Clock;
  /** The receives behind the first one, by group. */
  readonly #lines = new Map<number, Set<() => void>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  has(group: number): boolean {
    return this.#lines.has(group);
  }

  /** Calls `take` when the earlier receives have ended. Returns nothing if the wait or the call ends before. */
  async run<Item>(group: number, waitMs: number, signal: AbortSignal, take: () => Promise<Item[]>): Promise<Item[]> {
    const known = this.#lines.get(group);
    const line = known ?? new Set();
    if (known === undefined) this.#lines.set(group, line);
    else if (!(await this.#turn(line, waitMs, signal))) return [];
    try {
      return await take();
    } finally {
      const [next] = line;
      if (next === undefined) this.#lines.delete(group);
      else next();
    }
  }

  #turn(line: Set<() => void>, waitMs: number, signal: AbortSignal): Promise<boolean> {
    return new Promise((resolve) => {
      if (signal.aborted) return resolve(false);
      const leave = (isFirst = true): void => {
        line.delete(leave);
        timer.cancel();
        unwatch();
        resolve(isFirst);
      };
      const timer = this.#clock.after(waitMs, () => leave(false));
      const unwatch = onAbort(signal, () => leave(false));
      line.add(leave);
    });
  }
}
