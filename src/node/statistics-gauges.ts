import type { Clock, Metrics } from "../base/ports.js";
import { PartitionTraffic, type TrafficCounters } from "../core/broker/partition/partition-traffic.js";
import type { ClusterView } from "../core/cluster/view.js";
import type { BrokerReport } from "../server/statistics/broker-report.js";
import type { MadeReport } from "../server/statistics/broker-reporter.js";
import { severities } from "../server/statistics/problems/problem.js";
import type { BrokerStatistics } from "./create-statistics.js";
import { addQueueMetrics } from "./queue-metrics.js";
import { addUploadGauges } from "./upload-gauges.js";

interface StatisticsGaugesParts {
  readonly view: ClusterView;
  readonly traffic: TrafficCounters;
  readonly statistics: BrokerStatistics;
  readonly clock: Clock;
}

type Lags = Pick<MadeReport["lags"], "groups" | "partitions"> & {
  /** Stalled groups that `groups` lacks, because their sums are unknown. */
  readonly incomplete?: MadeReport["lags"]["groups"];
};
type Lag = Pick<Lags["partitions"][number], "group" | "topic" | "lagRecords"> & {
  readonly lagMs?: number | undefined;
  readonly partition: string;
};

/**
 * Registers the metrics of topics, groups and the disk, and the number of problems. They come from the statistics of the last seconds, because metrics
 * are read without waiting. If a metric has too many series, the first ones are kept, so the largest values are reported first.
 */
export function addStatisticsGauges(metrics: Metrics, { view, traffic, statistics, clock }: StatisticsGaugesParts): void {
  const report = (): BrokerReport | undefined => statistics.own.latest()?.report;
  addTopicMetrics(metrics, { view, traffic, report });
  addDiskGauges(metrics, report);
  addUploadGauges(metrics, report);
  addQueueMetrics(metrics, () => statistics.own.latest()?.queues ?? []);
  addLagGauges(metrics, "quire_group", () => statistics.own.latest()?.lags, clock);
  addLagGauges(metrics, "quire_kafka_group", () => kafkaLagsOf(statistics.own.latest()), clock);
  metrics.gauge("quire_problems", (each) => {
    // A broker that starts is not connected yet, and would report all others as down.
    if (!view.ready || (view.controller !== undefined && view.controller !== view.self)) return;
    const problems = statistics.cluster.latest()?.problems;
    if (problems === undefined) return;
    for (const severity of ["critical", "warning"]) each(problems.filter(({ kind }) => severities[kind] === severity).length, { severity });
  });
}

function addLagGauges(metrics: Metrics, prefix: "quire_group" | "quire_kafka_group", measured: () => Lags | undefined, clock: Clock): void {
  const lags = (): readonly Lag[] => lagsOf(measured());
  metrics.gauge(`${prefix}_lag_records`, (each) => {
    const sorted = lags().toSorted((a, b) => b.lagRecords - a.lagRecords);
    for (const { group, topic, partition, lagRecords } of sorted) each(lagRecords, { group, topic, partition });
  });
  metrics.gauge(`${prefix}_lag_seconds`, (each) => {
    const sorted = lags().toSorted((a, b) => (b.lagMs ?? 0) - (a.lagMs ?? 0));
    for (const { group, topic, partition, lagMs } of sorted) if (lagMs !== undefined) each(lagMs / 1_000, { group, topic, partition });
  });
  metrics.gauge(`${prefix}_stalled_seconds`, (each) => {
    const nowMs = clock.wallMs();
    const { groups = [], incomplete = [] } = measured() ?? {};
    const stalled = [...groups, ...incomplete].map(({ group, topic, stalledPartition, stalledSinceMs }) => ({
      ...{ group, topic },
      seconds: stalledPartition === undefined ? 0 : Math.max(0, nowMs - stalledSinceMs) / 1_000,
    }));
    for (const { group, topic, seconds } of stalled.sort((a, b) => b.seconds - a.seconds)) each(seconds, { group, topic });
  });
}

/** Leaves out the sums of groups whose lag is unknown in a partition, because they would be too low. A stall in another partition is known nevertheless. */
const kafkaLagsOf = (made: MadeReport | undefined): Lags | undefined =>
  made?.kafkaLags && {
    partitions: made.kafkaLags.partitions,
    groups: made.kafkaLags.groups.flatMap(({ group, topics, isComplete }) => (isComplete ? topics.map((topic) => ({ ...topic, group })) : [])),
    incomplete: made.kafkaLags.groups.flatMap(({ group, topics, isComplete }) =>
      isComplete ? [] : topics.filter(({ stalledPartition }) => stalledPartition !== undefined).map((topic) => ({ ...topic, group })),
    ),
  };

/** Returns the lag in single partitions, or in topics if there are too many partitions. */
function lagsOf(lags: Lags | undefined): readonly Lag[] {
  if (lags === undefined) return [];
  const { groups, partitions } = lags;
  return partitions.length > 0 ? partitions.map((lag) => ({ ...lag, partition: String(lag.partition) })) : groups.map((lag) => ({ ...lag, partition: "" }));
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
    metrics.total(name, (each) => {
      for (const [topic, total] of trafficByTopic({ view, traffic, report })) each(total[key], { topic });
    });
  }
  metrics.gauge("quire_topic_log_bytes", (each) => {
    for (const { topic, logBytes } of (report()?.topics ?? []).toSorted((a, b) => b.logBytes - a.logBytes)) each(logBytes, { topic });
  });
}

/** Topics stay in the order of their first traffic, so that the same ones are reported every time. Led topics without traffic follow. */
function trafficByTopic({ view, traffic, report }: TopicMetricsParts): ReadonlyMap<string, PartitionTraffic> {
  const totals = new Map<string, PartitionTraffic>();
  for (const [id, { recordsIn, bytesIn, recordsOut, bytesOut }] of traffic.all()) {
    const topic = view.partitionOf(id)?.topic.name;
    if (topic === undefined) continue;
    const total = totals.get(topic) ?? new PartitionTraffic();
    totals.set(topic, total);
    total.recordsIn += recordsIn;
    total.bytesIn += bytesIn;
    total.recordsOut += recordsOut;
    total.bytesOut += bytesOut;
  }
  for (const { topic, leaders } of report()?.topics ?? []) if (leaders > 0 && !totals.has(topic)) totals.set(topic, new PartitionTraffic());
  return totals;
}

function addDiskGauges(metrics: Metrics, report: () => BrokerReport | undefined): void {
  const gauges = [
    ["quire_disk_size_bytes", (from: BrokerReport) => from.diskBytes],
    ["quire_disk_free_bytes", (from: BrokerReport) => from.diskFreeBytes],
    ["quire_disk_full_seconds", ({ diskFullInMs }: BrokerReport) => (diskFullInMs === undefined ? undefined : diskFullInMs / 1_000)],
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
