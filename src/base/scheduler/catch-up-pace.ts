import { Fifo } from "../algorithms/fifo.ts";
import type { Clock, Timer } from "../ports.ts";
import type { BackgroundLane } from "./scheduler.ts";
import { YieldingRate } from "./yielding-rate.ts";

/** The longest wait before the rate is read again, so that a raised throttle takes effect soon. */
const WAIT_MS_MAX = 500;

export interface CatchUpPaceOptions {
  readonly clock: Pick<Clock, "monotonicMs" | "after">;
  readonly lane: BackgroundLane;
  /** Returns the lowest rate without a throttle, which must be above 0. */
  readonly lowest: (committedBytesPerSecond: number) => number;
  /** Returns the operator's limit in bytes per second; 0 if there is none. */
  readonly throttle?: () => number;
  /** The time for which unused allowance is kept. */
  readonly savedMsMax: number;
  /** Called after each adjustment of the rate. */
  readonly adjusted?: () => void;
}

/**
 * Paces reads of old records, which load the disk and the network more than the event loop. A read begins when its
 * bytes are allowed, by a throttle or else by a `YieldingRate`, and when its lane has a turn. Reads keep their order.
 */
export class CatchUpPace {
  readonly #options: CatchUpPaceOptions;
  readonly #yielding: YieldingRate;
  readonly #waiting = new Fifo<() => void>();
  /** The bytes that were read beyond the allowance. Negative for unused allowance. */
  #debtBytes = 0;
  #updatedMs = 0;
  /** Runs only while a read waits for its bytes. */
  #wait: { readonly timer: Timer; readonly sinceMs: number } | undefined;
  #waits = 0;
  #hasStep = false;

  constructor(options: CatchUpPaceOptions) {
    this.#options = options;
    this.#yielding = new YieldingRate(options.clock, options.lowest);
  }

  /** Infinite while reads are not limited. */
  get bytesPerSecond(): number {
    return this.#options.throttle?.() || this.#yielding.bytesPerSecond;
  }

  get isLimited(): boolean {
    this.#adjust();
    return Number.isFinite(this.bytesPerSecond);
  }

  /** Reports a producer's committed batch. `tookMs` is the time from its admission to its commit. */
  committed(bytes: number, tookMs: number): void {
    this.#adjust();
    this.#yielding.committed(bytes, tookMs);
  }

  /**
   * Calls `read` when it may begin, which may be at once. `read` must `count` its bytes. `wasPaced` is false if it has
   * waited only for a turn, which is short.
   */
  whenAllowed(read: (wasPaced: boolean) => void): void {
    const waits = this.#waits;
    this.#waiting.push(() => read(this.#waits > waits));
    this.#serveInTurn();
  }

  /**
   * Charges bytes, or returns them if `bytes` is negative.
   *
   * @param readBytes the bytes that were really read, if the charge is an estimate or its correction
   */
  count(bytes: number, readBytes = bytes): void {
    this.#debtBytes += bytes;
    if (readBytes !== 0) this.#yielding.read(readBytes);
    if (bytes >= 0 || this.#wait === undefined) return;
    // The wait was computed with the returned bytes. If it continued, a small partition would take as long as a full
    // read.
    this.#endWait();
    this.#serveInTurn();
  }

  /** Returns the reads that wait, and forgets them. */
  stop(): (() => void)[] {
    this.#endWait();
    return Array.from({ length: this.#waiting.size }, () => this.#waiting.shift() as () => void);
  }

  #serveInTurn(): void {
    if (this.#hasStep || this.#wait !== undefined) return;
    this.#hasStep = true;
    this.#options.lane.run(this.#serve);
  }

  readonly #serve = (): void => {
    const { clock, lane } = this.#options;
    try {
      while (this.#waiting.size > 0 && this.#wait === undefined) {
        const waitMs = this.#waitMs();
        if (waitMs > 0) {
          const timer = clock.after(Math.min(Math.ceil(waitMs), WAIT_MS_MAX), this.#waited);
          this.#wait = { timer, sinceMs: clock.monotonicMs() };
        } else {
          lane.account.addWork(1);
          this.#waiting.shift()?.();
        }
      }
    } finally {
      this.#hasStep = false;
    }
  };

  readonly #waited = (): void => {
    this.#endWait();
    this.#serveInTurn();
  };

  #endWait(): void {
    if (this.#wait === undefined) return;
    this.#wait.timer.cancel();
    this.#options.lane.account.addWait(this.#options.clock.monotonicMs() - this.#wait.sinceMs);
    this.#wait = undefined;
    this.#waits += 1;
  }

  #adjust(): void {
    if (this.#yielding.adjust()) this.#options.adjusted?.();
  }

  #waitMs(): number {
    this.#adjust();
    const bytesPerMs = this.bytesPerSecond / 1_000;
    const nowMs = this.#options.clock.monotonicMs();
    this.#debtBytes = Number.isFinite(bytesPerMs)
      ? Math.max(this.#debtBytes - (nowMs - this.#updatedMs) * bytesPerMs, -this.#options.savedMsMax * bytesPerMs)
      : 0;
    this.#updatedMs = nowMs;
    return this.#debtBytes <= 0 ? 0 : this.#debtBytes / bytesPerMs;
  }
}
