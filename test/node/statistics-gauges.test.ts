import assert from "node:assert/strict";
import { test } from "node:test";
import { systemClock } from "../../src/base/system-ports.ts";
import { TrafficCounters } from "../../src/core/broker/partition/partition-traffic.ts";
import type { GroupReport } from "../../src/core/links/broker-report.ts";
import { installedMetrics } from "../../src/installed/metrics.ts";
import { addStatisticsGauges } from "../../src/node/statistics-gauges.ts";
import type { MeasuredKafkaLags } from "../../src/protocols/kafka/service/kafka-group-lags.ts";
import { addKafkaLagGauges } from "../../src/protocols/kafka/service/kafka-lag-gauges.ts";
import { BrokerMetrics } from "../../src/server/observe/broker-metrics.ts";
import type { PartitionLag } from "../../src/server/statistics/group-lags.ts";
import { FakeView } from "../support/fake-view.ts";

type Measured = {
  readonly kafkaLags?: MeasuredKafkaLags;
  readonly groups: readonly GroupReport[];
  readonly partitions: readonly PartitionLag[];
};

/**
 * Returns the series of the lag that a broker exports, as `group topic partition: value`, and the number of omitted
 * ones.
 */
async function exported({ kafkaLags, ...lags }: Measured, metric = "quire_group_lag_records") {
  const metrics = new BrokerMetrics({ clock: systemClock, table: installedMetrics });
  const view = new FakeView(1);
  const latest = () => ({ report: undefined, lags });
  // Only the last measurement is read.
  const statistics = { own: { latest }, cluster: { latest: () => undefined } } as unknown as Parameters<
    typeof addStatisticsGauges
  >[1]["statistics"];
  addStatisticsGauges(metrics, { view, traffic: new TrafficCounters(), statistics, clock: systemClock });
  addKafkaLagGauges(metrics, () => kafkaLags, systemClock);
  const families = await metrics.collect();
  const { labelValues = [], numbers = [] } = families.find(({ name }) => name === metric) ?? {};
  const omitted = families.find(({ name }) => name === "quire_series_omitted");
  return {
    series: numbers.map((value, at) => `${labelValues.slice(3 * at, 3 * at + 3).join(" ")}: ${value}`),
    omitted: omitted?.numbers[omitted.labelValues.indexOf(metric)] ?? 0,
  };
}

const group = (name: string, lagRecords: number): GroupReport => ({
  ...{ group: name, topic: "orders", lagRecords, lagMs: lagRecords },
  ...{ recordsPerSecond: 0, stalledOffset: 0, stalledSinceMs: 0 },
});

test("the lag of a few groups is exported for each partition", async () => {
  const partitions = [1, 5].map((lagRecords, partition) => ({
    group: "billing",
    topic: "orders",
    partition,
    lagRecords,
    lagMs: 0,
  }));
  assert.deepEqual(await exported({ groups: [group("billing", 6)], partitions }), {
    series: ["billing orders 1: 5", "billing orders 0: 1"],
    omitted: 0,
  });
});

test("of too many groups, those that are furthest behind are exported for each topic, and the others are counted", async () => {
  const groups = Array.from({ length: 1_200 }, (_, at) => group(`group-${at}`, at));
  const { series, omitted } = await exported({ groups, partitions: [] });
  assert.deepEqual(
    [series.length, series[0], series.at(-1), omitted],
    [1_000, "group-1199 orders : 1199", "group-200 orders : 200", 200],
  );
});

test("a group that waits at a single record for the longest time is exported, however many groups lack more records", async () => {
  const many = Array.from({ length: 1_200 }, (_, at) => group(`group-${at}`, 1_000 + at));
  const { series } = await exported(
    { groups: [...many, { ...group("stuck", 1), lagMs: 90_000 }], partitions: [] },
    "quire_group_lag_seconds",
  );
  assert.deepEqual([series.length, series[0]], [1_000, "stuck orders : 90"]);
});

test("a Kafka group whose lag is unknown in one partition still exports its stall in another, but no sums", async () => {
  const stuck = { ...group("", 5), stalledPartition: 0, stalledSinceMs: systemClock.wallMs() - 90_000 };
  const topics = [stuck, { ...group("", 0), topic: "refunds" }];
  const kafkaLags = {
    groups: [{ group: "billing", members: 1, topics, isComplete: false, stalledOwners: [] }],
    partitions: [],
  };
  const measured = { groups: [], partitions: [], kafkaLags };
  assert.match(
    (await exported(measured, "quire_kafka_group_stalled_seconds")).series.join(),
    /^billing orders: 9\d[.\d]*$/,
  );
  assert.deepEqual((await exported(measured, "quire_kafka_group_lag_records")).series, []);
});
