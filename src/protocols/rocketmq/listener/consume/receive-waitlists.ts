import { onAbort } from "../../../../base/on-abort.ts";
import type { Clock } from "../../../../base/ports.ts";

/**
 * Lets one receive of each group wait at the leaders, and the others behind it. A new message would otherwise make
 * every idle consumer ask every leader.
 */
export class ReceiveWaitlists {
  readonly #clock: Clock;
  /** The receives behind the first one, by group. */
  readonly #waitlists = new Map<number, Set<() => void>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  has(group: number): boolean {
    return this.#waitlists.has(group);
  }

  /** Calls `take` when the earlier receives have ended. Returns nothing if the wait or the call ends before. */
  async run<Item>(group: number, waitMs: number, signal: AbortSignal, take: () => Promise<Item[]>): Promise<Item[]> {
    const known = this.#waitlists.get(group);
    const waitlist = known ?? new Set();
    if (known === undefined) this.#waitlists.set(group, waitlist);
    else if (!(await this.#turn(waitlist, waitMs, signal))) return [];
    try {
      return await take();
    } finally {
      const [next] = waitlist;
      if (next === undefined) this.#waitlists.delete(group);
      else next();
    }
  }

  #turn(waitlist: Set<() => void>, waitMs: number, signal: AbortSignal): Promise<boolean> {
    return new Promise((resolve) => {
      if (signal.aborted) return resolve(false);
      const leave = (isFirst = true): void => {
        waitlist.delete(leave);
        timer.cancel();
        unwatch();
        resolve(isFirst);
      };
      const timer = this.#clock.after(waitMs, () => leave(false));
      const unwatch = onAbort(signal, () => leave(false));
      waitlist.add(leave);
    });
  }
}
