import type { MetricName } from "../base/metrics/metrics.ts";
import type { Clock, Histogram, Metrics } from "../base/ports.ts";
import { FollowerDelays } from "../server/statistics/follower-delays.ts";
import { RecentDurations } from "../server/statistics/recent-durations.ts";

/** Durations in seconds that metrics and statistics share. */
export interface SharedDurations {
  /** The durations of syncs to disk. */
  readonly syncs: RecentDurations;
  /** The times until entries are on the disks of other brokers. */
  readonly followerDelays: FollowerDelays;
}

const SYNCS: ReadonlySet<MetricName> = new Set<MetricName>([
  "quire_journal_sync_duration_seconds",
  "quire_log_sync_duration_seconds",
]);
const REPLICATION: MetricName = "quire_replication_delay_seconds";

/** Returns metrics that also record durations for the broker's statistics. */
export function recordDurations(metrics: Metrics, clock: Clock): SharedDurations & { readonly metrics: Metrics } {
  const syncs = new RecentDurations();
  const followerDelays = new FollowerDelays(clock);
  const alsoRecord = (name: MetricName, labels: Readonly<Record<string, string>>): RecentDurations | undefined => {
    if (name === REPLICATION) return followerDelays.recent(Number(labels["broker"]));
    return SYNCS.has(name) ? syncs : undefined;
  };
  const both: Metrics = {
    counter: (name, labels) => metrics.counter(name, labels),
    histogram: (name, labels): Histogram => {
      const histogram = metrics.histogram(name, labels);
      const recent = alsoRecord(name, labels);
      if (recent === undefined) return histogram;
      return {
        record(seconds): void {
          histogram.record(seconds);
          recent.record(seconds);
        },
      };
    },
    removeHistogram: (name, labels) => metrics.removeHistogram(name, labels),
    gauge: (name, read) => metrics.gauge(name, read),
    total: (name, read) => metrics.total(name, read),
  };
  return { syncs, followerDelays, metrics: both };
}
