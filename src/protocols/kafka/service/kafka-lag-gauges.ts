import { metricsOf } from "../../../base/metrics/metrics-of.ts";
import type { Clock, Metrics } from "../../../base/ports.ts";
import { addLagGauges, type Lags } from "../../../server/statistics/lag-gauges.ts";
import { kafkaMetrics } from "../model/kafka-metrics.ts";
import type { MeasuredKafkaLags } from "./kafka-group-lags.ts";

export function addKafkaLagGauges(metrics: Metrics, measured: () => MeasuredKafkaLags | undefined, clock: Clock): void {
  addLagGauges(
    (suffix, read) => metricsOf(metrics, kafkaMetrics).gauge(`quire_kafka_group_${suffix}`, read),
    () => lagsOf(measured()),
    clock,
  );
}

/**
 * Leaves out the sums of groups whose lag is unknown in a partition, because they would be too low. A stall in another
 * partition is known nevertheless.
 */
const lagsOf = (measured: MeasuredKafkaLags | undefined): Lags | undefined =>
  measured && {
    partitions: measured.partitions,
    groups: measured.groups.flatMap(({ group, topics, isComplete }) =>
      isComplete ? topics.map((topic) => ({ ...topic, group })) : [],
    ),
    incomplete: measured.groups.flatMap(({ group, topics, isComplete }) =>
      isComplete
        ? []
        : topics.filter(({ stalledPartition }) => stalledPartition !== undefined).map((topic) => ({ ...topic, group })),
    ),
  };
