import { QuireError } from "../../../../base/errors.ts";
import { writeLimits } from "../../../../base/limits.ts";

interface Waitlist {
  /** Resolves after the last write in the waitlist. Never rejects. */
  end: Promise<void>;
  length: number;
}

/**
 * Keeps the writes of each session in order while one of them waits. A session is known by its signal, and has a
 * waitlist only during such a wait.
 */
export class WriteWaitlists {
  readonly #waitlists = new Map<AbortSignal, Waitlist>();

  endOf(session: AbortSignal): Promise<void> | undefined {
    return this.#waitlists.get(session)?.end;
  }

  /**
   * Calls `admit` after the earlier writes of the session, and at once if none of them waits. `refuse` gets its error
   * before the next write begins.
   */
  run(session: AbortSignal, admit: () => Promise<unknown> | undefined, refuse: (thrown: unknown) => void): void {
    const waitlist = this.#waitlists.get(session);
    try {
      if (waitlist !== undefined && waitlist.length > writeLimits.waitingPerSession) throw tooMany();
      const waiting = waitlist === undefined ? admit() : waitlist.end.then(admit);
      if (waiting !== undefined) this.#extend(session, waiting.catch(refuse));
    } catch (thrown) {
      refuse(thrown);
    }
  }

  #extend(session: AbortSignal, waiting: Promise<unknown>): void {
    const end = waiting.then(() => {
      if (--waitlist.length === 0) this.#waitlists.delete(session);
    });
    const waitlist: Waitlist = this.#waitlists.getOrInsertComputed(session, () => ({ end, length: 0 }));
    waitlist.end = end;
    waitlist.length += 1;
  }
}

const tooMany = (): QuireError =>
  new QuireError(
    "THROTTLED",
    `${writeLimits.waitingPerSession} writes of this client wait already, which is the limit; wait for their results`,
    {
      details: { limit: writeLimits.waitingPerSession },
      retryAfterMs: 100,
    },
  );
