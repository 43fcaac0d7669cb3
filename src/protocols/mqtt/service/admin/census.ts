import type { Clock } from "../../../../base/ports.ts";
import type { Lane } from "../../../../base/scheduler/scheduler.ts";
import { runSliced, type Sliced } from "../../../../base/scheduler/sliced.ts";
import type { MqttTotals } from "../../model/descriptions.ts";

export type Sums = Record<"subscriptions" | "backlog" | "inflight", number>;

export function totalsOf(parts: readonly Partial<MqttTotals>[]): MqttTotals {
  const totals = { online: 0, offline: 0, subscriptions: 0, sharedGroups: 0, backlog: 0, inflight: 0, outbox: 0 };
  for (const part of parts)
    for (const key of Object.keys(totals) as (keyof MqttTotals)[]) totals[key] += part[key] ?? 0;
  return totals;
}

/**
 * A result is reused for this long for each item: ten seconds in a coordinator of a cluster with a million sessions.
 */
const REUSE_MS_PER_ITEM = 0.25;
const REUSE_MS_MAX = 15_000;

/** The sums that need a scan. It runs in turns and only on demand, and all readers share it. */
export class Census {
  readonly #clock: Clock;
  readonly #lane: Lane;
  readonly #items: () => Iterable<Partial<Sums>>;
  #sums: Sums = { subscriptions: 0, backlog: 0, inflight: 0 };
  #counted: Promise<Sums> | undefined;
  #freshUntilMs = 0;

  constructor(clock: Clock, lane: Lane, items: () => Iterable<Partial<Sums>>) {
    this.#clock = clock;
    this.#lane = lane;
    this.#items = items;
  }

  /** Does not wait for a scan that takes more than one turn. */
  latest(): Sums {
    void this.fresh();
    return this.#sums;
  }

  fresh(): Promise<Sums> {
    if (this.#counted !== undefined && this.#clock.monotonicMs() < this.#freshUntilMs) return this.#counted;
    this.#freshUntilMs = Number.POSITIVE_INFINITY;
    this.#counted = runSliced(this.#lane, this.#count());
    return this.#counted;
  }

  *#count(): Sliced<Sums> {
    const sums = { subscriptions: 0, backlog: 0, inflight: 0 };
    let count = 0;
    for (const { subscriptions = 0, backlog = 0, inflight = 0 } of this.#items()) {
      count += 1;
      sums.subscriptions += subscriptions;
      sums.backlog += backlog;
      sums.inflight += inflight;
      yield;
    }
    this.#freshUntilMs = this.#clock.monotonicMs() + Math.min(REUSE_MS_MAX, Math.floor(count * REUSE_MS_PER_ITEM));
    this.#sums = sums;
    return sums;
  }
}
