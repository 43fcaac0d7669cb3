/** The metrics of Kafka. */
export const kafkaMetrics = {
  quire_kafka_group_lag_records: {
    type: "gauge",
    labels: ["group", "topic", "partition"],
    help:
      "Like `quire_group_lag_records`, for the Kafka groups that this broker coordinates. " +
      "Partitions without a committed offset do not count.",
  },
  quire_kafka_group_lag_seconds: {
    type: "gauge",
    unit: "seconds",
    labels: ["group", "topic", "partition"],
    help: "Like `quire_group_lag_seconds`, for the Kafka groups that this broker coordinates.",
  },
  quire_kafka_group_stalled_seconds: {
    type: "gauge",
    unit: "seconds",
    labels: ["group", "topic"],
    help: "Like `quire_group_stalled_seconds`, for the Kafka groups that this broker coordinates.",
  },
  quire_kafka_connections: {
    type: "gauge",
    labels: [],
    help: "Open Kafka connections.",
  },
  quire_kafka_connections_closed_total: {
    type: "counter",
    labels: ["reason"],
    help: "Kafka connections that this broker closed or refused, by reason. The log has the details.",
  },
  quire_kafka_requests_total: {
    type: "counter",
    labels: ["api"],
    help: "Kafka requests, by API.",
  },
  quire_kafka_request_bytes: {
    type: "gauge",
    labels: [],
    help: "Size of the Kafka requests that are being received or handled. Above 64 MiB, large requests wait.",
  },
} as const;
