import { QuireError } from "../../base/errors.js";
import type { Clock } from "../../base/ports.js";
import { delay } from "../../base/waiting.js";
import { FailureCounts } from "./failure-counts.js";

/** Delayed calls count towards the broker's limit of calls in progress, so strangers may occupy only a part of it. */
const HELD_PER_SOURCE_MAX = 100;
const HELD_MAX = 2_000;

/** Slows down the sources of failed logins, and the guessing of a user's password from many sources. It never refuses a login because of its user. */
export class LoginThrottle {
  readonly #clock: Clock;
  readonly #bySource: FailureCounts;
  readonly #byUser: FailureCounts;
  readonly #heldBySource = new Map<string, number>();
  #held = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#bySource = new FailureCounts(clock);
    this.#byUser = new FailureCounts(clock);
  }

  /** @param user identifies the name that was presented with a password, whether or not such a user exists */
  failed(source: string, user?: string): void {
    this.#bySource.add(source);
    if (user !== undefined) this.#byUser.add(user);
  }

  /** Waits as long as the recent failures of the source or the user demand. */
  async delay(source: string, user?: string): Promise<void> {
    const delayMs = Math.max(this.#bySource.delayMs(source), user === undefined ? 0 : this.#byUser.delayMs(user));
    if (delayMs > 0) await delay(this.#clock, delayMs);
  }

  /** Runs a check that may wait. @throws QuireError THROTTLED if the source is slowed down and too many checks of such sources are waiting */
  async hold<Result>(source: string, check: () => Promise<Result>): Promise<Result> {
    if (this.#bySource.delayMs(source) === 0) return await check();
    if ((this.#heldBySource.get(source) ?? 0) >= HELD_PER_SOURCE_MAX || this.#held >= HELD_MAX) {
      throw new QuireError("THROTTLED", "too many logins from this address have failed; check the credentials, and try again later", { retryAfterMs: 1_000 });
    }
    this.#count(source, 1);
    try {
      return await check();
    } finally {
      this.#count(source, -1);
    }
  }

  #count(source: string, change: number): void {
    const held = (this.#heldBySource.get(source) ?? 0) + change;
    this.#held += change;
    if (held === 0) this.#heldBySource.delete(source);
    else this.#heldBySource.set(source, held);
  }
}
