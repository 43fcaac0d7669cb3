import type { Clock } from "../../../base/ports.ts";

/** The time after which a search lets the event loop do other work. The console runs in the process of a broker. */
const SLICE_MS = 5;
const PROGRESS_MS = 200;
/** The number of records between two looks at the clock. */
const RECORDS_PER_LOOK = 64;

/** Interrupts a long search, so that the broker can work and the browser learns of the progress. */
export class SearchPace {
  readonly #clock: Clock;
  readonly #report: () => Promise<void>;
  #records = 0;
  #sliceEndMs: number;
  #reportMs: number;

  constructor(clock: Clock, report: () => Promise<void>) {
    this.#clock = clock;
    this.#report = report;
    this.#sliceEndMs = clock.monotonicMs() + SLICE_MS;
    this.#reportMs = clock.monotonicMs() + PROGRESS_MS;
  }

  /** Called after each record. Returns whether to call `pause`. */
  isDue(): boolean {
    this.#records += 1;
    return this.#records % RECORDS_PER_LOOK === 0 && this.#clock.monotonicMs() >= this.#sliceEndMs;
  }

  async pause(): Promise<void> {
    await new Promise<void>((resolve) => this.#clock.soon(resolve));
    const nowMs = this.#clock.monotonicMs();
    if (nowMs >= this.#reportMs) {
      await this.#report();
      this.#reportMs = this.#clock.monotonicMs() + PROGRESS_MS;
    }
    this.#sliceEndMs = this.#clock.monotonicMs() + SLICE_MS;
  }
}
