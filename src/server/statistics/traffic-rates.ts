import type { ReplicaSetId } from "../../base/ids.js";
import type { Clock } from "../../base/ports.js";
import type { PartitionTraffic, TrafficCounters } from "../../core/broker/partition/partition-traffic.js";
import type { ClusterView } from "../../core/cluster/view.js";
import type { Traffic } from "../../core/links/broker-report.js";
import { NO_TRAFFIC } from "./traffic.js";

/** The time between two samples. A rate covers one to two of these intervals, which is the last ten seconds. */
const SAMPLE_MS = 5_000;
/**
 * The shortest time over which a rate is calculated. Without this limit, the first batches of a partition would result
 * in an enormous rate.
 */
const SPAN_MS_MIN = 1_000;

interface Sample {
  readonly atMs: number;
  readonly totals: ReadonlyMap<ReplicaSetId, Traffic>;
}

export interface TrafficRatesOptions {
  readonly counters: TrafficCounters;
  readonly view: Pick<ClusterView, "ready" | "partitionOf">;
  readonly clock: Clock;
}

/** Calculates the traffic of partitions from their counters. */
export class TrafficRates {
  readonly #options: TrafficRatesOptions;
  #earlier: Sample;
  #later: Sample;

  constructor(options: TrafficRatesOptions) {
    this.#options = options;
    this.#earlier = { atMs: options.clock.monotonicMs(), totals: new Map() };
    this.#later = this.#earlier;
  }

  /** Takes a sample if the last one is old enough. Without regular calls, the rates cover a longer time. */
  update(): void {
    const { counters, view, clock } = this.#options;
    const atMs = clock.monotonicMs();
    if (atMs - this.#later.atMs < SAMPLE_MS) return;
    const totals = new Map<ReplicaSetId, Traffic>();
    for (const [id, counted] of counters.all()) {
      if (view.ready && view.partitionOf(id) === undefined) counters.forget(id);
      else totals.set(id, copyOf(counted, this.#later.totals.get(id)));
    }
    this.#earlier = this.#later;
    this.#later = { atMs, totals };
  }

  /** Returns the present traffic of a partition. */
  of(id: ReplicaSetId): Traffic {
    const { counters, clock } = this.#options;
    const counted = counters.get(id);
    if (counted === undefined) return NO_TRAFFIC;
    const before = this.#earlier.totals.get(id) ?? NO_TRAFFIC;
    const seconds = Math.max(SPAN_MS_MIN, clock.monotonicMs() - this.#earlier.atMs) / 1_000;
    return {
      recordsIn: (counted.recordsIn - before.recordsIn) / seconds,
      bytesIn: (counted.bytesIn - before.bytesIn) / seconds,
      recordsOut: (counted.recordsOut - before.recordsOut) / seconds,
      bytesOut: (counted.bytesOut - before.bytesOut) / seconds,
    };
  }
}

/**
 * Returns the totals as an object that does not change. Most partitions are idle, and their last copy is used again.
 */
function copyOf({ recordsIn, bytesIn, recordsOut, bytesOut }: PartitionTraffic, last: Traffic | undefined): Traffic {
  return last?.recordsIn === recordsIn && last.recordsOut === recordsOut
    ? last
    : { recordsIn, bytesIn, recordsOut, bytesOut };
}
