import { noTotals, type Totals } from "../../core/broker/queues/state/group-state.ts";
import type { QueueGroupReport } from "../../core/links/broker-report.ts";

/** The time between two samples. A rate covers one to two of these intervals, like the traffic of topics. */
const SAMPLE_MS = 5_000;
/** The shortest time over which a rate is calculated. */
const SPAN_MS_MIN = 1_000;
const NAMES = Object.keys(noTotals()) as (keyof Totals)[];

/** A queue group in one partition, during one term in which this broker leads the partition. */
export interface Leadership {
  readonly totalsAtStart: Totals;
  readonly state: { readonly totals: Totals };
}

interface Sample {
  readonly atMs: number;
  readonly totals: Totals;
}

/**
 * Counts what happens in a queue group while this broker leads its partitions.
 *
 * The replicated totals belong to partitions. Their sum on a broker would jump whenever a leader moves, and Prometheus
 * would take each jump for finished jobs or a restart. These counters add only what a total has grown by during a
 * leadership. They miss what happens between the last update and its end.
 */
export class QueueCounters {
  #totals = noTotals();
  readonly #counted = new WeakMap<Leadership, Totals>();
  #earlier: Sample;
  #later: Sample;
  #deadLetterMs: number | undefined;

  /** @param sinceMs a monotonic time at which nothing had happened yet */
  constructor(sinceMs: number) {
    this.#earlier = { atMs: sinceMs, totals: this.#totals };
    this.#later = this.#earlier;
  }

  /** Later updates do not change the returned object. */
  get totals(): Totals {
    return this.#totals;
  }

  /** Notes that nothing has happened until a time, so that the next rates do not cover the whole pause. */
  restedUntil(atMs: number): void {
    this.#earlier = { atMs, totals: this.#totals };
    this.#later = this.#earlier;
  }

  update(leaderships: readonly Leadership[], nowMs: number): void {
    const totals = { ...this.#totals };
    for (const leadership of leaderships) {
      const before = this.#counted.get(leadership) ?? leadership.totalsAtStart;
      const present = { ...leadership.state.totals };
      for (const name of NAMES) totals[name] += present[name] - before[name];
      this.#counted.set(leadership, present);
    }
    if (totals.deadLettered > this.#totals.deadLettered) this.#deadLetterMs = nowMs;
    this.#totals = totals;
    if (nowMs - this.#later.atMs < SAMPLE_MS) return;
    this.#earlier = this.#later;
    this.#later = { atMs: nowMs, totals };
  }

  recent(nowMs: number): Pick<QueueGroupReport, "donePerSecond" | "failedPerSecond" | "deadLetterAgeMs"> {
    const { atMs, totals: before } = this.#earlier;
    const seconds = Math.max(SPAN_MS_MIN, nowMs - atMs) / 1_000;
    return {
      donePerSecond: (this.#totals.done - before.done) / seconds,
      failedPerSecond: (this.#totals.failedAttempts - before.failedAttempts) / seconds,
      deadLetterAgeMs: this.#deadLetterMs === undefined ? undefined : Math.round(nowMs - this.#deadLetterMs),
    };
  }
}
