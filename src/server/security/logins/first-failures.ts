/** Lets each user fail once from an address without delaying the other users behind it. */

import { RecentMap } from "../../../base/algorithms/recent-map.ts";
import type { Clock } from "../../../base/ports.ts";

const SOURCES_KEPT = 10_000;
const PAIRS_KEPT = 50_000;
/** The first failures that a source may have at once. It bounds how many users a guesser can try without waiting. */
const ALLOWANCE = 1_000;
/** One first failure is forgiven after this time. */
const FORGIVE_MS = 10_000;
/** A user who has not failed for this long counts as new. The allowance still bounds the quick guesses of a source. */
const FORGET_MS = 600_000;

/**
 * Tells outdated passwords from guessing. Each device behind a shared address fails for its own user, whereas a guesser
 * needs many attempts for one user, or very many users. A source therefore has an allowance of first failures, one for
 * each user. Whether the user exists makes no difference, so the timing reveals no names.
 */
export class FirstFailures {
  readonly #clock: Clock;
  /** For each source and user, the monotonic time at which its last failure is forgotten. */
  readonly #forgottenAtMs = new RecentMap<number>(PAIRS_KEPT);
  /** For each source, the monotonic time at which its allowance is whole again. */
  readonly #wholeAtMs = new RecentMap<number>(SOURCES_KEPT);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether a failure would be the first for this user from this source, and within the allowance. */
  allows(source: string, user: string): boolean {
    const forgottenAtMs = this.#forgottenAtMs.get(`${source} ${user}`) ?? -Infinity;
    return forgottenAtMs <= this.#clock.monotonicMs() && this.#debtMs(source) <= (ALLOWANCE - 1) * FORGIVE_MS;
  }

  add(source: string, user: string): void {
    if (this.allows(source, user)) this.#change(source, FORGIVE_MS);
    this.#forgottenAtMs.set(`${source} ${user}`, this.#clock.monotonicMs() + FORGET_MS);
  }

  forgiveOne(source: string): void {
    if (this.#debtMs(source) > 0) this.#change(source, -FORGIVE_MS);
  }

  #change(source: string, byMs: number): void {
    this.#wholeAtMs.set(source, this.#clock.monotonicMs() + this.#debtMs(source) + byMs);
  }

  #debtMs(source: string): number {
    const wholeAtMs = this.#wholeAtMs.get(source);
    return wholeAtMs === undefined ? 0 : Math.max(0, wholeAtMs - this.#clock.monotonicMs());
  }
}
