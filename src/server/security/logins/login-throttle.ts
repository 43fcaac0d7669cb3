import { RecentMap } from "../../../base/algorithms/recent-map.ts";
import { QuireError } from "../../../base/errors.ts";
import type { Clock } from "../../../base/ports.ts";
import { delay } from "../../../base/waiting.ts";
import { FailureCounts } from "./failure-counts.ts";
import { FirstFailures } from "./first-failures.ts";

/** Delayed calls count towards the broker's limit of calls in progress, so strangers may occupy only a part of it. */
const HELD_PER_SOURCE_MAX = 100;
const HELD_MAX = 2_000;
const SOURCES_KEPT = 10_000;

/** Names the queue for the unsuspected checks of a source. Its other checks wait under the name of the source. */
export const quickQueueOf = (source: string): string => `${source} quick`;

/**
 * Slows down the sources of failed logins, and the guessing of a user's password from many sources. It never refuses a
 * login because of its user.
 *
 * A source (an IPv4 address or IPv6 network) has two queues, each with one check at a time. The quick one is for users
 * who have not failed from that source for ten minutes, while its allowance of `FirstFailures` lasts. In the other,
 * after five failures, a source waits up to a second after each further one, and a user before each check.
 *
 * A guesser at the user's own address can delay that user's password logins, or make them fail with THROTTLED, by
 * failing for that user or by using up the allowance.
 */
export class LoginThrottle {
  readonly #clock: Clock;
  readonly #bySource: FailureCounts;
  readonly #byUser: FailureCounts;
  readonly #firstFailures: FirstFailures;
  /** The failures that are no guesses, by source. */
  readonly #mistakes: FailureCounts;
  /** Whether a source has waited since its last wrong guess. */
  readonly #hasWaited = new RecentMap<boolean>(SOURCES_KEPT);
  readonly #heldBySource = new Map<string, number>();
  #held = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#bySource = new FailureCounts(clock);
    this.#mistakes = new FailureCounts(clock);
    this.#byUser = new FailureCounts(clock);
    this.#firstFailures = new FirstFailures(clock);
  }

  /** Whether a check for this user must take its turn among the guesses of the source, and wait for `delay`. */
  suspects(source: string, user: string): boolean {
    return !this.#firstFailures.allows(source, user) || this.#byUser.delayMs(user) > 0;
  }

  /** Call it for a user's first login from a source. A large fleet thereby has room for more outdated devices. */
  admitted(source: string): void {
    this.#firstFailures.forgiveOne(source);
  }

  /** @param user identifies the name that was presented with a password, whether or not such a user exists */
  failed(source: string, user: string): void {
    this.#firstFailures.add(source, user);
    this.#bySource.add(source);
    this.#byUser.add(user);
    this.#hasWaited.set(source, false);
  }

  /**
   * Waits as long as the recent guesses of the source, or for the user, demand. A source has one check at a time, so
   * one wait after each wrong guess limits its rate of guesses. A wait before every check would also limit the correct
   * passwords of a fleet behind that address.
   */
  async delay(source: string, user: string): Promise<void> {
    const delayMs = Math.max(
      this.#hasWaited.get(source) === true ? 0 : this.#bySource.delayMs(source),
      this.#byUser.delayMs(user),
    );
    if (delayMs === 0) return;
    await delay(this.#clock, delayMs);
    this.#hasWaited.set(source, true);
  }

  /**
   * Delays a refusal that is no guess: that of a token, a certificate, a JWT, or a password that was refused before.
   * The delay limits the lines of the audit log, and holds up no other login. @throws QuireError THROTTLED if too many
   * refusals are waiting
   */
  async delayRefusal(source: string): Promise<void> {
    this.#mistakes.add(source);
    const delayMs = Math.max(this.#bySource.delayMs(source), this.#mistakes.delayMs(source));
    if (delayMs > 0) await this.#hold(`refusals of ${source}`, () => delay(this.#clock, delayMs));
  }

  /**
   * Call it before an unsuspected check, and the result if the check fails. The refusal then waits as long as a
   * suspected check would have, but holds up no other login.
   */
  firstRefusalDelay(source: string): () => Promise<void> {
    const key = `refusals of ${source}`;
    const delayMs = this.#bySource.delayMs(source);
    return async () => {
      if (delayMs > 0 && !this.#isFull(key)) await this.#hold(key, () => delay(this.#clock, delayMs));
    };
  }

  /**
   * Runs a check that may wait in `queue`.
   *
   * @throws QuireError THROTTLED if the source is slowed down and too many checks of such sources are waiting
   */
  hold<Result>({ source, queue }: { source: string; queue: string }, check: () => Promise<Result>): Promise<Result> {
    return this.#bySource.delayMs(source) === 0 && this.#mistakes.delayMs(source) === 0
      ? check()
      : this.#hold(queue, check);
  }

  #isFull(key: string): boolean {
    return (this.#heldBySource.get(key) ?? 0) >= HELD_PER_SOURCE_MAX || this.#held >= HELD_MAX;
  }

  async #hold<Result>(source: string, check: () => Promise<Result>): Promise<Result> {
    if (this.#isFull(source)) {
      throw new QuireError(
        "THROTTLED",
        "too many logins from this address have failed; check the credentials, and try again later",
        { retryAfterMs: 1_000 },
      );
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
