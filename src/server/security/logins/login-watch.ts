import type { QuireError } from "../../../base/errors.ts";
import type { Clock, Timer } from "../../../base/ports.ts";
import type { Lane } from "../../../base/scheduler/scheduler.ts";
import { runSliced, type Sliced, visitEach } from "../../../base/scheduler/sliced.ts";
import type { Login } from "./login.ts";

const PERIOD_MS = 1_000;

interface Watched {
  readonly login: Login;
  readonly end: (error: QuireError) => void;
}

/**
 * Ends streams whose credentials were revoked or have expired. It checks all of them periodically, so the cost of a
 * change does not depend on their number.
 */
export class LoginWatch {
  readonly #clock: Clock;
  readonly #lane: Lane;
  readonly #refusalOf: (login: Login) => QuireError | undefined;
  readonly #watched = new Set<Watched>();
  #timer: Timer | undefined;

  constructor(clock: Clock, lane: Lane, refusalOf: (login: Login) => QuireError | undefined) {
    this.#refusalOf = refusalOf;
    this.#clock = clock;
    this.#lane = lane;
  }

  /** Calls `end` once, soon after the login is refused, unless the returned function was called before. */
  add(watched: Watched): () => void {
    this.#watched.add(watched);
    this.#schedule();
    return () => this.#watched.delete(watched);
  }

  #schedule(): void {
    this.#timer ??= this.#clock.after(PERIOD_MS, () => void runSliced(this.#lane, this.#check()));
  }

  *#check(): Sliced<void> {
    yield* visitEach(this.#watched, (watched) => {
      const error = this.#refusalOf(watched.login);
      if (error === undefined) return;
      this.#watched.delete(watched);
      watched.end(error);
    });
    this.#timer = undefined;
    if (this.#watched.size > 0) this.#schedule();
  }
}
