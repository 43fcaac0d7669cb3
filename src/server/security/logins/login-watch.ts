import type { QuireError } from "../../../base/errors.js";
import type { Clock, Timer } from "../../../base/ports.js";
import { visitInTurns } from "../../../base/visit-in-turns.js";
import type { Login } from "./login.js";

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
  readonly #refusalOf: (login: Login) => QuireError | undefined;
  readonly #watched = new Set<Watched>();
  #timer: Timer | undefined;

  constructor(clock: Clock, refusalOf: (login: Login) => QuireError | undefined) {
    this.#refusalOf = refusalOf;
    this.#clock = clock;
  }

  /** Calls `end` once, soon after the login is refused, unless the returned function was called before. */
  add(watched: Watched): () => void {
    this.#watched.add(watched);
    this.#timer ??= this.#clock.after(PERIOD_MS, () => this.#check());
    return () => this.#watched.delete(watched);
  }

  #check(): void {
    const check = (watched: Watched): void => {
      const error = this.#refusalOf(watched.login);
      if (error === undefined) return;
      this.#watched.delete(watched);
      watched.end(error);
    };
    visitInTurns(this.#clock, this.#watched.values(), check, () => {
      this.#timer = this.#watched.size === 0 ? undefined : this.#clock.after(PERIOD_MS, () => this.#check());
    });
  }
}
