import { reportLargestFirst } from "../base/metrics/report-largest-first.ts";
import type { Clock, Metrics } from "../base/ports.ts";
import { type Sliced, scan } from "../base/scheduler/sliced.ts";
import type { TierSizes } from "../base/topics/tier-sums.ts";
import { PartitionTraffic, type TrafficCounters } from "../core/broker/partition/partition-traffic.ts";
import type { ClusterView } from "../core/cluster/view.ts";
import type { BrokerReport } from "../core/links/broker-report.ts";
import { addLagGauges } from "../server/statistics/lag-gauges.ts";
import { severities } from "../server/statistics/problems/problem.ts";
import type { BrokerStatistics } from "./create-statistics.ts";
import { addQueueMetrics } from "./queue-metrics.ts";

interface StatisticsGaugesParts {
  readonly view: ClusterView;
  readonly traffic: TrafficCounters;
  readonly statistics: BrokerStatistics;
  readonly clock: Clock;
}

/**
 * Registers the metrics of topics, groups and the disk, and the number of problems. They come from the statistics of
 * the last seconds, because metrics are read without waiting. If a metric has too many series, the first ones are kept,
 * so the largest values are reported first.
 */
export function addStatisticsGauges(
  metrics: Metrics,
  { view, traffic, statistics, clock }: StatisticsGaugesParts,
): void {
  const report = (): BrokerReport | undefined => statistics.own.latest()?.report;
  addTopicMetrics(metrics, { view, traffic, report });
  addDiskGauges(metrics, report);
  addUploadGauges(metrics, report);
  addQueueMetrics(metrics, () => statistics.own.latest()?.queues ?? []);
  addLagGauges(
    (suffix, read) => metrics.gauge(`quire_group_${suffix}`, read),
    () => statistics.own.latest()?.lags,
    clock,
  );
  metrics.gauge("quire_problems", (each) => {
    // A broker that starts is not connected yet, and would report all others as down.
    if (!view.ready || (view.controller !== undefined && view.controller !== view.self)) return;
    const problems = statistics.cluster.latest()?.problems;
    if (problems === undefined) return;
    for (const severity of ["critical", "warning"])
      each(problems.filter(({ kind }) => severities[kind] === severity).length, { severity });
  });
}

interface TopicMetricsParts extends Pick<StatisticsGaugesParts, "view" | "traffic"> {
  readonly report: () => BrokerReport | undefined;
}

function addTopicMetrics(metrics: Metrics, { view, traffic, report }: TopicMetricsParts): void {
  const totals = [
    ["quire_topic_received_records_total", "recordsIn"],
    ["quire_topic_received_bytes_total", "bytesIn"],
    ["quire_topic_sent_records_total", "recordsOut"],
    ["quire_topic_sent_bytes_total", "bytesOut"],
  ] as const;
  for (const [name, key] of totals) {
    metrics.total(name, function* (each) {
      yield* scan(yield* trafficByTopic({ view, traffic, report }), ([topic, total]) => each(total[key], { topic }));
    });
  }
  metrics.gauge("quire_topic_log_bytes", (each) =>
    reportLargestFirst(
      report()?.topics ?? [],
      ({ logBytes }) => logBytes,
      ({ topic, logBytes }) => each(logBytes, { topic }),
    ),
  );
}

/**
 * Topics stay in the order of their first traffic, so that the same ones are reported every time. Led topics without
 * traffic follow.
 */
function* trafficByTopic({ view, traffic, report }: TopicMetricsParts): Sliced<ReadonlyMap<string, PartitionTraffic>> {
  const totals = new Map<string, PartitionTraffic>();
  yield* scan(traffic.all(), ([id, { recordsIn, bytesIn, recordsOut, bytesOut }]) => {
    const topic = view.partitionOf(id)?.topic.name;
    if (topic === undefined) return;
    const total = totals.getOrInsertComputed(topic, () => new PartitionTraffic());
    total.recordsIn += recordsIn;
    total.bytesIn += bytesIn;
    total.recordsOut += recordsOut;
    total.bytesOut += bytesOut;
  });
  const none = new PartitionTraffic();
  yield* scan(
    report()?.topics ?? [],
    ({ topic, leaders }) => leaders > 0 && !totals.has(topic) && totals.set(topic, none),
  );
  return totals;
}

function addDiskGauges(metrics: Metrics, report: () => BrokerReport | undefined): void {
  const gauges = [
    ["quire_disk_size_bytes", (from: BrokerReport) => from.diskBytes],
    ["quire_disk_free_bytes", (from: BrokerReport) => from.diskFreeBytes],
    [
      "quire_disk_full_seconds",
      ({ diskFullInMs }: BrokerReport) => (diskFullInMs === undefined ? undefined : diskFullInMs / 1_000),
    ],
    ["quire_disk_refuses_records", ({ refusesRecords }: BrokerReport) => (refusesRecords ? 1 : 0)],
  ] as const;
  for (const [name, read] of gauges) {
    metrics.gauge(name, (each) => {
      const latest = report();
      const value = latest && read(latest);
      if (value !== undefined) each(value, {});
    });
  }
}

/** Adds the gauges of tiered storage. A broker without a store and without tiered partitions has no series. */
function addUploadGauges(metrics: Metrics, report: () => BrokerReport | undefined): void {
  const ofTopics = [
    ["quire_tier_stored_bytes", (tier: TierSizes) => tier.storedBytes],
    ["quire_tier_objects", (tier: TierSizes) => tier.objects],
    ["quire_tier_upload_lag_bytes", (tier: TierSizes) => tier.lagBytes],
    ["quire_tier_upload_lag_seconds", (tier: TierSizes) => tier.lagMs / 1_000],
    ["quire_tier_upload_overdue_seconds", (tier: TierSizes, dueMs: number) => Math.max(0, tier.lagMs - dueMs) / 1_000],
  ] as const;
  for (const [name, read] of ofTopics) {
    metrics.gauge(name, function* (each) {
      const { topics = [], store } = report() ?? {};
      const values: { topic: string; value: number }[] = [];
      yield* scan(
        topics,
        ({ topic, tier }) => tier && values.push({ topic, value: read(tier, store?.uploadAfterMs ?? 0) }),
      );
      yield* reportLargestFirst(
        values,
        ({ value }) => value,
        ({ topic, value }) => each(value, { topic }),
      );
    });
  }
  metrics.gauge("quire_tier_failing_seconds", (each) => {
    const store = report()?.store;
    if (store) each(store.failingMs / 1_000, {});
  });
  metrics.gauge("quire_tier_damaged_objects", (each) => {
    const store = report()?.store;
    if (store) each(store.damaged.length, {});
  });
  metrics.gauge("quire_tier_store_missing", (each) => {
    const { topics = [], store } = report() ?? {};
    if (store || topics.some(({ tier }) => tier)) each(store ? 0 : 1, {});
  });
}
