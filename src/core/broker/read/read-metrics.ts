import { RackBytes } from "../../../base/metrics/rack-bytes.ts";
import type { Clock, ClusterTime, Histogram, Metrics } from "../../../base/ports.ts";
import type { Frame } from "../../../base/records/frame.ts";
import type { ClusterView } from "../../cluster/view.ts";
import type { Replica } from "../../replica/replica-ports.ts";

interface ReadMetricsOptions {
  readonly view: ClusterView;
  readonly clock: Clock;
  readonly time: ClusterTime;
  readonly metrics: Metrics;
}

/**
 * Records how long reads for consumers take, whether they cross racks, and how old new records are when a consumer that
 * keeps up gets them.
 */
export class ReadMetrics {
  readonly #clock: Clock;
  readonly #time: ClusterTime;
  readonly #fetchSeconds: Histogram;
  readonly #endToEndSeconds: Histogram;
  readonly #view: ClusterView;
  readonly #leaderBytes: RackBytes;
  readonly #followerBytes: RackBytes;

  constructor({ view, clock, time, metrics }: ReadMetricsOptions) {
    this.#view = view;
    this.#leaderBytes = new RackBytes(metrics, "leader_reads");
    this.#followerBytes = new RackBytes(metrics, "follower_reads");
    this.#clock = clock;
    this.#time = time;
    this.#fetchSeconds = metrics.histogram("quire_fetch_duration_seconds", {});
    this.#endToEndSeconds = metrics.histogram("quire_end_to_end_duration_seconds", {});
  }

  /** Returns the time at which a read begins, for `read`. */
  begin(): number {
    return this.#clock.monotonicMs();
  }

  read(beganMs: number): void {
    this.#fetchSeconds.record((this.#clock.monotonicMs() - beganMs) / 1_000);
  }

  /** Counts batches for a consumer in `rack`. */
  sent(frames: readonly Frame[], { role }: Replica, rack: string | undefined): void {
    let bytes = 0;
    for (const { body } of frames) bytes += body.length;
    const counter = role === "leader" || rack === undefined ? this.#leaderBytes : this.#followerBytes;
    counter.add(bytes, rack, rack && this.#view.broker(this.#view.self)?.rack);
  }

  /**
   * Records the age of the first batch that a consumer gets after it had read everything. Both times come from the
   * cluster time of this broker, so wrong clocks of producers and of other brokers make no difference. Batches that
   * another broker has accepted do not count, and neither do frames of version 1, which have no such time. Cluster time
   * can be corrected in between. Ages below 0 are therefore ignored.
   */
  delivered({ term, acceptedTimeMs }: Frame, replica: Replica): void {
    if (acceptedTimeMs === 0 || term !== replica.term || !replica.serving) return;
    const ageMs = this.#time.now().latestMs - acceptedTimeMs;
    if (ageMs >= 0) this.#endToEndSeconds.record(ageMs / 1_000);
  }
}
