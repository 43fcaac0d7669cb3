import { coreMetrics, type MetricTable } from "../base/metrics/metrics.ts";
import { amqpMetrics } from "../protocols/amqp/model/amqp-metrics.ts";
import { kafkaMetrics } from "../protocols/kafka/model/kafka-metrics.ts";
import { mqttMetrics } from "../protocols/mqtt/model/mqtt-metrics.ts";
import { rocketmqMetrics } from "../protocols/rocketmq/model/rocketmq-metrics.ts";

/** All metrics of a broker. */
export const installedMetrics = {
  ...coreMetrics,
  ...amqpMetrics,
  ...kafkaMetrics,
  ...mqttMetrics,
  ...rocketmqMetrics,
} as const satisfies MetricTable;
