import { RecentMap } from "../../../base/algorithms/recent-map.ts";
import type { Clock } from "../../../base/ports.ts";

const KEYS_KEPT = 10_000;
/** A few mistakes cause no delay. */
const FREE_FAILURES = 5;
/** Above this count, failures add nothing, so that the delay ends at most 100 seconds after the last one. */
const FAILURES_MAX = 15;
/** One failure is forgiven after this time. */
const FORGIVE_MS = 10_000;
const DELAY_MS_MIN = 125;
/** Short enough for a correct password to pass within the deadline of its call. */
const DELAY_MS_MAX = 1_000;

/** Counts recent failed logins by a key, such as an address, and derives a delay from the count. */
export class FailureCounts {
  readonly #clock: Clock;
  /** For each key, the monotonic time at which all of its failures are forgiven. */
  readonly #forgivenAtMs = new RecentMap<number>(KEYS_KEPT);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(key: string): void {
    this.#forgivenAtMs.set(
      key,
      this.#clock.monotonicMs() + Math.min(this.#debtMs(key) + FORGIVE_MS, FAILURES_MAX * FORGIVE_MS),
    );
  }

  /** Returns 0 up to `FREE_FAILURES` failures. The delay then doubles with each further one. */
  delayMs(key: string): number {
    const excess = Math.ceil(this.#debtMs(key) / FORGIVE_MS) - FREE_FAILURES;
    return excess <= 0 ? 0 : Math.min(DELAY_MS_MIN * 2 ** (excess - 1), DELAY_MS_MAX);
  }

  #debtMs(key: string): number {
    const forgivenAtMs = this.#forgivenAtMs.get(key);
    return forgivenAtMs === undefined ? 0 : Math.max(0, forgivenAtMs - this.#clock.monotonicMs());
  }
}
