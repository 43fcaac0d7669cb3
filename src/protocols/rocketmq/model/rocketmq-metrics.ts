/** The metrics of RocketMQ and of half messages. */
export const rocketmqMetrics = {
  quire_half_messages: {
    type: "gauge",
    labels: ["topic", "state"],
    help: "Half messages in the partitions that this broker leads, by state: undecided or dead.",
  },
  quire_half_message_bytes: {
    type: "gauge",
    unit: "bytes",
    labels: ["topic"],
    help: "Size of the half messages in the partitions that this broker leads.",
  },
  quire_half_message_oldest_seconds: {
    type: "gauge",
    unit: "seconds",
    labels: ["topic"],
    help:
      "Age of the oldest undecided half message in the partitions that this broker leads. " +
      "Use the maximum, not the sum.",
  },
  quire_half_message_events_total: {
    type: "counter",
    labels: ["event"],
    help:
      "Changes of half messages that this broker has made as their leader, by event: stored, checked, dead, " +
      "committed or discarded.",
  },
  quire_rocketmq_filter_conflicts_total: {
    type: "counter",
    labels: [],
    help:
      "Receives of RocketMQ consumers that were refused, " +
      "because another consumer of their group uses another filter.",
  },
  quire_rocketmq_remoting_requests_total: {
    type: "counter",
    labels: ["method", "code"],
    help:
      "Requests of RocketMQ's Remoting clients, by method and by the code of their outcome, such as SUCCESS or " +
      "TOPIC_NOT_EXIST. The method Unsupported counts those that Quire does not serve.",
  },
  quire_rocketmq_replies_total: {
    type: "counter",
    labels: ["outcome"],
    help: "Replies to RocketMQ requests: sent, or dropped because the requester has gone or no longer waits.",
  },
  quire_rocketmq_requests_total: {
    type: "counter",
    labels: ["method", "code"],
    help:
      "Answered calls of RocketMQ clients, by method and by the code of their status, " +
      "such as OK or TOPIC_NOT_FOUND.",
  },
  quire_rocketmq_skipped_total: {
    type: "counter",
    labels: [],
    help: "Records that Remoting consumers have skipped, because their compressed batch is damaged or too large.",
  },
} as const;
