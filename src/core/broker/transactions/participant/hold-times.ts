import type { Clock } from "../../../../base/ports.ts";
import type { TransactionReport } from "../transactions-port.ts";

const PERIOD_MS = 60_000;
/** The number of times that are kept of each period: the last ones. */
const KEPT_MAX = 2_000;

interface Period {
  readonly timesMs: number[];
  count: number;
}

/** The times for which transactions have held up readers, in the present minute and the one before. */
export class HoldTimes {
  readonly #clock: Clock;
  #number = 0;
  #present: Period = { timesMs: [], count: 0 };
  #previous: Period = { timesMs: [], count: 0 };

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(ms: number): void {
    this.#advance();
    this.#present.timesMs[this.#present.count++ % KEPT_MAX] = ms;
  }

  summary(): Pick<TransactionReport, "recentlyEnded" | "holdMsP50" | "holdMsP99"> {
    this.#advance();
    const sorted = [...this.#previous.timesMs, ...this.#present.timesMs].sort((a, b) => a - b);
    const quantile = (part: number): number => Math.round(10 * (sorted[Math.ceil(part * sorted.length) - 1] ?? 0)) / 10;
    return {
      recentlyEnded: this.#previous.count + this.#present.count,
      holdMsP50: quantile(0.5),
      holdMsP99: quantile(0.99),
    };
  }

  #advance(): void {
    const number = Math.floor(this.#clock.monotonicMs() / PERIOD_MS);
    if (number === this.#number) return;
    this.#previous = number === this.#number + 1 ? this.#present : { timesMs: [], count: 0 };
    this.#present = { timesMs: [], count: 0 };
    this.#number = number;
  }
}
