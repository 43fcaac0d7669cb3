import type { MetricName } from "../../../base/metrics/metrics.ts";
import { metricsOf } from "../../../base/metrics/metrics-of.ts";
import type { Metrics } from "../../../base/ports.ts";
import { rabbitmqMetrics } from "../model/rabbitmq-metrics.ts";

export type RabbitmqCounters = ReturnType<typeof createRabbitmqCounters>;

/** Creates all series at once, because the dashboard adds them up, and a sum with a missing series is empty. */
export function createRabbitmqCounters(brokerMetrics: Metrics) {
  const metrics = metricsOf(brokerMetrics, rabbitmqMetrics);
  const counter = (name: MetricName<"counter", typeof rabbitmqMetrics>) => metrics.counter(name, {});
  return {
    queuesDeclared: counter("rabbitmq_queues_declared_total"),
    received: counter("rabbitmq_global_messages_received_total"),
    receivedToConfirm: counter("rabbitmq_global_messages_received_confirm_total"),
    confirmed: counter("rabbitmq_global_messages_confirmed_total"),
    routed: counter("rabbitmq_global_messages_routed_total"),
    dropped: counter("rabbitmq_global_messages_unroutable_dropped_total"),
    returned: counter("rabbitmq_global_messages_unroutable_returned_total"),
    bodyBytes: metrics.histogram("rabbitmq_message_size_bytes", {}),
    delivered: counter("rabbitmq_global_messages_delivered_total"),
    consumed: {
      auto: counter("rabbitmq_global_messages_delivered_consume_auto_ack_total"),
      manual: counter("rabbitmq_global_messages_delivered_consume_manual_ack_total"),
    },
    got: {
      auto: counter("rabbitmq_global_messages_delivered_get_auto_ack_total"),
      manual: counter("rabbitmq_global_messages_delivered_get_manual_ack_total"),
    },
    redelivered: counter("rabbitmq_global_messages_redelivered_total"),
    acknowledged: counter("rabbitmq_global_messages_acknowledged_total"),
    emptyGets: counter("rabbitmq_global_messages_get_empty_total"),
    /** The closed ones are derived from these, so that no way to end can be missed. */
    opened: { connections: 0, channels: 0 },
  };
}
