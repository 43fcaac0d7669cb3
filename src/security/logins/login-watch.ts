import type { QuireError } from "../../base/errors.js";
import type { Clock, Timer } from "../../base/ports.js";

const PERIOD_MS = 1_000;

interface Watched {
  readonly refusal: () => QuireError | undefined;
  readonly end: (error: QuireError) => void;
}

/** Ends streams whose credentials were revoked or have expired. It checks all of them periodically, so the cost of a change does not depend on their number. */
export class LoginWatch {
  readonly #clock: Clock;
  readonly #watched = new Set<Watched>();
  #timer: Timer | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Calls `end` once, soon after `refusal` returns an error, unless the returned function was called before. */
  add(watched: Watched): () => void {
    this.#watched.add(watched);
    this.#timer ??= this.#clock.after(PERIOD_MS, () => this.#check());
    return () => this.#watched.delete(watched);
  }

  #check(): void {
    for (const watched of this.#watched) {
      const error = watched.refusal();
      if (error === undefined) continue;
      this.#watched.delete(watched);
      watched.end(error);
    }
    this.#timer = this.#watched.size === 0 ? undefined : this.#clock.after(PERIOD_MS, () => this.#check());
  }
}
