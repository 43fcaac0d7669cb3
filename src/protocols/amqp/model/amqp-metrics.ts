import { rabbitmqMetrics } from "./rabbitmq-metrics.ts";

/** The metrics of AMQP. */
export const amqpMetrics = {
  quire_amqp_queue_messages: {
    type: "gauge",
    labels: ["vhost", "queue", "state"],
    help: "Messages of a stored AMQP queue that this broker leads, by state: ready, unacknowledged or delayed.",
  },
  quire_amqp_queue_consumers: {
    type: "gauge",
    labels: ["vhost", "queue"],
    help: "Consumers of a stored AMQP queue that this broker leads. Use the maximum, not the sum.",
  },
  quire_amqp_published_total: {
    type: "counter",
    labels: ["outcome"],
    help:
      "Messages of AMQP clients: routed to a queue, or unroutable and then returned or dropped. " +
      "Routed messages that a queue refused also count as refused.",
  },
  quire_amqp_dead_letters_total: {
    type: "counter",
    labels: ["reason", "outcome"],
    help: "AMQP messages that left their queue as dead letters, by reason. The outcome is routed, discarded or kept.",
  },
  quire_amqp_stream_skipped_total: {
    type: "counter",
    labels: [],
    help: "Records in damaged or oversized batches that consumers of AMQP streams have skipped.",
  },
  quire_amqp_objects: {
    type: "gauge",
    labels: ["kind"],
    help:
      "AMQP objects that this broker knows, by kind: vhost, policy, exchange, binding, stored_queue, " +
      "stream or temporary_queue. Use the maximum, not the sum.",
  },
  quire_amqp_channels: {
    type: "gauge",
    labels: [],
    help: "Open AMQP channels.",
  },
  quire_amqp_blocked_connections: {
    type: "gauge",
    labels: [],
    help: "AMQP connections whose publishes are blocked, by a full disk or a long wait.",
  },
  ...rabbitmqMetrics,
} as const;
