import type { ReplicaSetId } from "../../base/ids.ts";
import type { Clock } from "../../base/ports.ts";
import type { TrafficCounters } from "../../core/broker/partition/partition-traffic.ts";
import type { ClusterView } from "../../core/cluster/view.ts";
import type { Traffic } from "../../core/links/broker-report.ts";
import { Rotation } from "./rotation.ts";
import { NO_TRAFFIC } from "./traffic.ts";

/** The time between two samples. A rate covers one to two of these intervals, which is the last ten seconds. */
const SAMPLE_MS = 5_000;
/**
 * The shortest time over which a rate is calculated. Without this limit, the first batches of a partition would result
 * in an enormous rate.
 */
const SPAN_MS_MIN = 1_000;

/** The totals of a partition in the last two samples. */
interface Samples {
  readonly earlier: Traffic;
  readonly later: Traffic;
}

export interface TrafficRatesOptions {
  readonly counters: TrafficCounters;
  readonly view: Pick<ClusterView, "ready" | "partitionOf">;
  readonly clock: Clock;
}

/** Calculates the traffic of partitions from their counters. */
export class TrafficRates {
  readonly #options: TrafficRatesOptions;
  readonly #samples = new Map<ReplicaSetId, Samples>();
  readonly #active = new Set<ReplicaSetId>();
  readonly #rotation: Rotation<ReplicaSetId>;
  #earlierMs: number;
  #laterMs: number;

  constructor(options: TrafficRatesOptions) {
    this.#options = options;
    this.#rotation = new Rotation(options.clock, () => this.#samples.keys());
    this.#earlierMs = options.clock.monotonicMs();
    this.#laterMs = this.#earlierMs;
  }

  /** The partitions that had traffic at the last update. The samples of all others equal their counters. */
  get active(): ReadonlySet<ReplicaSetId> {
    return this.#active;
  }

  /** Takes a sample if the last one is old enough. Without regular calls, the rates cover a longer time. */
  update(): void {
    const { counters, view, clock } = this.#options;
    for (const id of counters.takeChanged()) this.#active.add(id);
    const atMs = clock.monotonicMs();
    if (atMs - this.#laterMs < SAMPLE_MS) return;
    this.#earlierMs = this.#laterMs;
    this.#laterMs = atMs;
    for (const id of this.#active) {
      const earlier = this.#samples.get(id)?.later ?? NO_TRAFFIC;
      const later = copyOf(counters.get(id) ?? earlier, earlier);
      this.#samples.set(id, { earlier, later });
      if (later === earlier) this.#active.delete(id);
    }
    for (const id of this.#rotation.next()) {
      if (!view.ready || view.partitionOf(id) !== undefined) continue;
      counters.forget(id);
      this.#samples.delete(id);
      this.#active.delete(id);
    }
  }

  /** Returns the present traffic of a partition. */
  of(id: ReplicaSetId): Traffic {
    const { counters, clock } = this.#options;
    const counted = counters.get(id);
    if (counted === undefined) return NO_TRAFFIC;
    const before = this.#samples.get(id)?.earlier ?? NO_TRAFFIC;
    const seconds = Math.max(SPAN_MS_MIN, clock.monotonicMs() - this.#earlierMs) / 1_000;
    return {
      recordsIn: (counted.recordsIn - before.recordsIn) / seconds,
      bytesIn: (counted.bytesIn - before.bytesIn) / seconds,
      recordsOut: (counted.recordsOut - before.recordsOut) / seconds,
      bytesOut: (counted.bytesOut - before.bytesOut) / seconds,
    };
  }
}

/** Returns the totals as an object that does not change: the last one, if they are the same. */
function copyOf({ recordsIn, bytesIn, recordsOut, bytesOut }: Traffic, last: Traffic): Traffic {
  return last.recordsIn === recordsIn && last.recordsOut === recordsOut
    ? last
    : { recordsIn, bytesIn, recordsOut, bytesOut };
}
