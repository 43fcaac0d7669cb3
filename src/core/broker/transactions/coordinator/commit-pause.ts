import type { Deadlines } from "../../partition/deadlines.ts";

/**
 * Lets the commits of one coordinator wait while a backup captures the partitions. A pause ends by itself, so a backup
 * that dies holds up nothing for long. A backup does not rely on the pause: it compares `admitted` before and after its
 * capture.
 */
export class CommitPause {
  /** The number of commits that were admitted in this term. */
  admitted = 0;
  readonly #deadlines: Deadlines;
  #current: { readonly ended: Promise<void>; readonly end: () => void } | undefined;

  constructor(deadlines: Deadlines) {
    this.#deadlines = deadlines;
  }

  /** Resolves when the present pause ends. Undefined without a pause. */
  get ended(): Promise<void> | undefined {
    return this.#current?.ended;
  }

  /** Does not extend a pause that has begun, so no commit waits longer than the longest pause. */
  begin(pauseMs: number): void {
    if (this.#current !== undefined) return;
    const { promise: ended, resolve: release } = Promise.withResolvers<void>();
    const entry = { expire: () => this.end() };
    const slot = this.#deadlines.add(entry, pauseMs);
    const end = (): void => {
      slot.delete(entry);
      release();
    };
    this.#current = { ended, end };
  }

  end(): void {
    this.#current?.end();
    this.#current = undefined;
  }
}
