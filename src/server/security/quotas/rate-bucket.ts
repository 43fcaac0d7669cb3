/**
 * A token bucket that holds one second of its rate, and can go into debt. Work of any size therefore passes in one
 * piece, and later work waits longer. It counts totals instead of a balance, so that each waiting request has a place
 * in line that stays valid when the rate changes.
 */
export class RateBucket {
  #perSecond: number;
  #taken = 0;
  /** The total that may be taken up to `#updatedMs`. */
  #granted: number;
  #updatedMs: number;
  #unreported = 0;

  constructor(perSecond: number, nowMs: number) {
    this.#perSecond = perSecond;
    this.#granted = perSecond;
    this.#updatedMs = nowMs;
  }

  /**
   * The place in line of the next request. Its turn comes when all earlier debt is paid and one more unit is granted.
   */
  get nextPlace(): number {
    return this.#taken + 1;
  }

  setRate(perSecond: number, nowMs: number): void {
    this.#refill(nowMs);
    this.#perSecond = perSecond;
  }

  take(amount: number, nowMs: number): void {
    this.#refill(nowMs);
    this.#taken += amount;
    this.#unreported += amount;
  }

  /** Counts what another broker of the machine has taken, or given back if the amount is negative. */
  takeElsewhere(amount: number, nowMs: number): void {
    this.#refill(nowMs);
    if (amount > 0) this.#taken += amount;
    else this.#granted -= amount;
  }

  /** Returns what this broker has taken and not given back since the last call. */
  report(): number {
    const amount = this.#unreported;
    this.#unreported = 0;
    return amount;
  }

  /** Returns an amount that was taken for work that is not done. */
  giveBack(amount: number): void {
    this.#granted += amount;
    this.#unreported -= amount;
  }

  /** Returns the whole milliseconds until the turn of a place. */
  waitMs(place: number, nowMs: number): number {
    this.#refill(nowMs);
    return Math.max(0, Math.ceil(((place - this.#granted) * 1_000) / this.#perSecond - ROUNDING_MS));
  }

  /** Whether a new bucket would behave in the same way. */
  isFull(nowMs: number): boolean {
    this.#refill(nowMs);
    return this.#granted >= this.#taken + this.#perSecond;
  }

  #refill(nowMs: number): void {
    this.#granted = Math.min(
      this.#taken + this.#perSecond,
      this.#granted + ((nowMs - this.#updatedMs) * this.#perSecond) / 1_000,
    );
    this.#updatedMs = nowMs;
  }
}

/** Keeps a rounding error from becoming a wait of one millisecond. */
const ROUNDING_MS = 1e-6;
