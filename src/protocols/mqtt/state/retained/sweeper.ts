import { carryValues, heldSegments } from "./carry-values.ts";
import type { Row } from "./name-table.ts";
import { retainedLimits } from "./retained-limits.ts";
import type { RetainedStore } from "./retained-store.ts";

/** A sweep visits every row, so a large table rests longer between two of them: a minute for a million rows. */
const REST_MS_PER_ROW = 0.06;

/**
 * Removes the rows of deleted and expired messages, and frees segments. It visits no row while nothing changes and
 * nothing is due.
 */
export class Sweeper {
  readonly #store: RetainedStore;
  readonly #haveAllArrived: () => Promise<boolean>;
  #restsUntilMs = 0;
  /** No row can be removed before this cluster time, as of a revision. */
  #due = { revision: -1, timeMs: 0 };
  #carriedAt = "";

  /**
   * @param haveAllArrived whether the other partitions have handed over all earlier messages. Until then, a row must
   *   keep an older message out.
   */
  constructor(store: RetainedStore, haveAllArrived: () => Promise<boolean>) {
    this.#store = store;
    this.#haveAllArrived = haveAllArrived;
  }

  /** Calls must not overlap. @throws QuireError */
  async sweep(): Promise<void> {
    const { state, local } = this.#store;
    if (state.table.size === 0 || local.clock.monotonicMs() < this.#restsUntilMs) return;
    this.#restsUntilMs = local.clock.monotonicMs() + state.table.size * REST_MS_PER_ROW;
    try {
      await this.#removeEnded();
    } finally {
      await this.#carry();
    }
  }

  async #removeEnded(): Promise<void> {
    const store = this.#store;
    const { earliestMs } = store.local.time.now();
    const due = { revision: store.state.progress.revision, timeMs: Number.POSITIVE_INFINITY };
    if (due.revision === this.#due.revision && earliestMs < this.#due.timeMs) return;
    const isDue = ({ bytes, acceptedMs, expiresMs }: Row): boolean => {
      if (bytes > 0 && expiresMs === 0) return false;
      const timeMs = Math.max(expiresMs, acceptedMs + retainedLimits.deletedMs);
      due.timeMs = Math.min(due.timeMs, timeMs);
      return timeMs <= earliestMs;
    };
    let mayRemove = false;
    for await (const rows of store.slices(isDue)) {
      mayRemove ||= await this.#haveAllArrived();
      if (!mayRemove) return;
      await store.exclusively(() => store.write(rows.filter((row) => store.has(row)).map(({ key }) => key)));
    }
    this.#due = due;
    if (mayRemove && store.state.count === 0) await store.local.cutLog(store.at);
  }

  async #carry(): Promise<void> {
    const last = heldSegments(this.#store).at(-1);
    const situation = `${last?.last.index}/${this.#store.state.progress.revision}`;
    if (last === undefined || situation === this.#carriedAt) return;
    await carryValues(this.#store);
    this.#carriedAt = situation;
  }
}
