import { coreMetrics, type MetricTable } from "../base/metrics/metrics.js";
import { amqpMetrics } from "../protocols/amqp/model/amqp-metrics.js";
import { kafkaMetrics } from "../protocols/kafka/model/kafka-metrics.js";
import { mqttMetrics } from "../protocols/mqtt/model/mqtt-metrics.js";
import { rocketmqMetrics } from "../protocols/rocketmq/model/rocketmq-metrics.js";

/** All metrics of a broker. */
export const installedMetrics = {
  ...coreMetrics,
  ...amqpMetrics,
  ...kafkaMetrics,
  ...mqttMetrics,
  ...rocketmqMetrics,
} as const satisfies MetricTable;
