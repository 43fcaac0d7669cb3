import { QuireError } from "../../../../base/errors.js";
import { writeLimits } from "../../../../base/limits.js";

interface Line {
  /** Resolves after the last write in the line. Never rejects. */
  end: Promise<void>;
  length: number;
}

/**
 * Keeps the writes of each session in order while one of them waits. A session is known by its signal, and has a line
 * only during such a wait.
 */
export class WriteLines {
  readonly #lines = new Map<AbortSignal, Line>();

  endOf(session: AbortSignal): Promise<void> | undefined {
    return this.#lines.get(session)?.end;
  }

  /**
   * Calls `admit` after the earlier writes of the session, and at once if none of them waits. `refuse` gets its error
   * before the next write begins.
   */
  run(session: AbortSignal, admit: () => Promise<unknown> | undefined, refuse: (thrown: unknown) => void): void {
    const line = this.#lines.get(session);
    try {
      if (line !== undefined && line.length > writeLimits.waitingPerSession) throw tooMany();
      const waiting = line === undefined ? admit() : line.end.then(admit);
      if (waiting !== undefined) this.#extend(session, waiting.catch(refuse));
    } catch (thrown) {
      refuse(thrown);
    }
  }

  #extend(session: AbortSignal, waiting: Promise<unknown>): void {
    const end = waiting.then(() => {
      if (--line.length === 0) this.#lines.delete(session);
    });
    const line: Line = this.#lines.get(session) ?? { end, length: 0 };
    line.end = end;
    line.length += 1;
    this.#lines.set(session, line);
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
