import type { Throttle } from "../../../base/access/access.ts";
import type { QuireError } from "../../../base/errors.ts";
import { MIB } from "../../../base/limits.ts";
import type { Clock, Timer } from "../../../base/ports.ts";
import type { Account } from "./accounts.ts";
import type { Meter, Usage } from "./meter.ts";
import { type Excess, type QuotaReports, throttleOf } from "./quota-reports.ts";
import type { RateBucket } from "./rate-bucket.ts";

export const WAITING_CALLS_PER_ACCOUNT_MAX = 500;
/** The maximum size of the records in all waiting calls. */
const WAITING_BYTES_MAX = 64 * MIB;
/** A timer cannot be arbitrarily long, but a debt can. */
const TIMER_MS_MAX = 60_000;

export interface Waiter {
  /**
   * The longest possible wait of a call. Absent for the work of a stream, which is never refused, because the stream
   * itself bounds its memory.
   */
  readonly waitMsMax?: number;
  /** Called when the wait begins, when a changed quota alters it, and before a refusal. */
  throttled(throttle: Throttle): void;
  /** Called once, unless the wait is cancelled. There is an error if a lowered quota has made the wait too long. */
  done(error?: QuireError): void;
}

interface Delay extends Excess {
  readonly account: Account;
}

interface Wait {
  readonly meter: Meter;
  readonly usage: Usage;
  readonly waiter: Waiter;
  readonly places: ReadonlyMap<RateBucket, number>;
  readonly sinceMs: number;
  /** The limit that caused the wait. */
  readonly cause: Delay;
  timer?: Timer;
}

const heldBytes = ({ bytesInPerSecond = 0, bytesOutPerSecond = 0 }: Usage): number =>
  bytesInPerSecond + bytesOutPerSecond;

/**
 * Delays work until its turn. Work is counted when it arrives, so it passes in the order of arrival, and its wait is
 * known in advance.
 */
export class WaitingRoom {
  readonly #clock: Clock;
  readonly #reports: QuotaReports;
  readonly #callsMax: number;
  readonly #waits = new Set<Wait>();
  #calls = 0;
  #bytes = 0;

  constructor(clock: Clock, reports: QuotaReports, callsMax: number) {
    this.#clock = clock;
    this.#reports = reports;
    this.#callsMax = callsMax;
  }

  /**
   * Counts a piece of work. Returns undefined if it may be done now, and otherwise a function that cancels the wait.
   *
   * @throws QuireError THROTTLED if a call cannot wait; it is then not counted
   */
  enter(meter: Meter, usage: Usage, waiter: Waiter): (() => void) | undefined {
    const places = new Map<RateBucket, number>();
    for (const { rate, bucket } of meter.rates) if (usage[rate] !== undefined) places.set(bucket, bucket.nextPlace);
    const cause = this.#longestDelay(meter, places);
    if (cause !== undefined) {
      waiter.throttled(throttleOf(cause));
      if (waiter.waitMsMax !== undefined) this.#checkCall(cause, usage, waiter.waitMsMax);
    }
    meter.charge(usage);
    if (cause === undefined) return undefined;
    const wait: Wait = { meter, usage, waiter, places, cause, sinceMs: this.#clock.monotonicMs() };
    this.#waits.add(wait);
    this.#count(wait, 1);
    this.#reports.delayBegan(cause);
    this.#schedule(wait, cause);
    return () => this.#giveUp(wait);
  }

  /** Applies changed quotas to the waiting work. */
  update(): void {
    for (const wait of [...this.#waits]) if (this.#waits.has(wait)) this.#check(wait, true);
  }

  #checkCall(delay: Delay, usage: Usage, waitMsMax: number): void {
    if (delay.delayMs > waitMsMax) throw this.#tooLate(delay);
    const bytes = heldBytes(usage);
    // The account's own records count twice, so that it takes about half of the free room at most, and others can still
    // wait.
    const isFull =
      this.#calls >= this.#callsMax ||
      (bytes > 0 && this.#bytes + delay.account.waitingBytes + bytes > WAITING_BYTES_MAX);
    if (isFull || delay.account.waitingCalls >= WAITING_CALLS_PER_ACCOUNT_MAX) {
      throw this.#reports.refused(
        delay,
        `too many calls wait already; try again in ${delay.delayMs} ms, and make fewer calls at a time`,
      );
    }
  }

  #tooLate(delay: Delay): QuireError {
    return this.#reports.refused(
      delay,
      `the call would wait ${delay.delayMs} ms, which is too long for its deadline; try again after that time`,
    );
  }

  /** A bucket that no longer applies to the client delays nothing. */
  #longestDelay({ client, rates }: Meter, places: Wait["places"]): Delay | undefined {
    const nowMs = this.#clock.monotonicMs();
    let longest: Delay | undefined;
    for (const { rate, bucket, quota, account } of rates) {
      const place = places.get(bucket);
      const delayMs = place === undefined ? 0 : bucket.waitMs(place, nowMs);
      if (delayMs > (longest?.delayMs ?? 0)) longest = { client, quota, account, limit: rate, delayMs };
    }
    return longest;
  }

  #schedule(wait: Wait, { delayMs }: Delay): void {
    wait.timer?.cancel();
    wait.timer = this.#clock.after(Math.min(delayMs, TIMER_MS_MAX), () => this.#check(wait, false));
  }

  #check(wait: Wait, hasChanged: boolean): void {
    const { meter, places, waiter, sinceMs } = wait;
    const delay = this.#longestDelay(meter, places);
    if (delay === undefined) {
      this.#leave(wait);
      waiter.done();
    } else if (
      hasChanged &&
      this.#clock.monotonicMs() - sinceMs + delay.delayMs > (waiter.waitMsMax ?? Number.POSITIVE_INFINITY)
    ) {
      this.#giveUp(wait);
      waiter.done(this.#tooLate(delay));
    } else {
      this.#schedule(wait, delay);
      if (hasChanged) waiter.throttled(throttleOf(delay));
    }
  }

  #giveUp(wait: Wait): void {
    if (!this.#waits.has(wait)) return;
    this.#leave(wait);
    for (const { rate, bucket } of wait.meter.rates)
      if (wait.places.has(bucket)) bucket.giveBack(wait.usage[rate] ?? 0);
  }

  #leave(wait: Wait): void {
    wait.timer?.cancel();
    this.#waits.delete(wait);
    this.#count(wait, -1);
    this.#reports.delayEnded(wait.cause, this.#clock.monotonicMs() - wait.sinceMs);
  }

  #count({ waiter, usage, cause }: Wait, change: 1 | -1): void {
    if (waiter.waitMsMax === undefined) return;
    this.#calls += change;
    this.#bytes += change * heldBytes(usage);
    cause.account.waitingCalls += change;
    cause.account.waitingBytes += change * heldBytes(usage);
  }
}
