import { QuireError } from "../../../../base/errors.ts";
import type { Clock } from "../../../../base/ports.ts";

const PAUSE_MS_MAX = 10_000;

/** Runs work one at a time, with a pause after failures that grows with their duration. */
export class RetriedTask {
  failure: { readonly message: string; readonly sinceMs: number } | undefined;
  readonly #clock: Clock;
  readonly #began: (failure: QuireError) => void;
  #notBeforeMs = 0;

  /** @param began called for the first of a series of failures */
  constructor(clock: Clock, began: (failure: QuireError) => void) {
    this.#clock = clock;
    this.#began = began;
  }

  /** Does nothing while earlier work runs or the pause lasts. Rejects only for a broken invariant. */
  async run(work: () => Promise<void>): Promise<void> {
    if (this.#clock.monotonicMs() < this.#notBeforeMs) return;
    this.#notBeforeMs = Number.POSITIVE_INFINITY;
    try {
      await work();
      this.failure = undefined;
    } catch (thrown) {
      if (!(thrown instanceof QuireError)) throw thrown;
      this.#failed(thrown);
    }
    const nowMs = this.#clock.monotonicMs();
    this.#notBeforeMs = nowMs + Math.min(PAUSE_MS_MAX, (nowMs - (this.failure?.sinceMs ?? nowMs)) / 4);
  }

  /** Retention and elections interrupt the work in the normal course of things. */
  #failed(error: QuireError): void {
    if (
      ["OFFSET_OUT_OF_RANGE", "CANCELLED", "NOT_LEADER", "SHUTTING_DOWN", "WRITE_OUTCOME_UNKNOWN"].includes(
        error.reason,
      )
    )
      return;
    if (this.failure === undefined) this.#began(error);
    this.failure = { message: error.message, sinceMs: this.failure?.sinceMs ?? this.#clock.monotonicMs() };
  }
}
