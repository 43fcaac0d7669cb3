/** The part of the table in `metrics.ts` for RocketMQ. */
export const rocketmqMetrics = {
  quire_rocketmq_filter_conflicts_total: {
    type: "counter",
    labels: [],
    help: "Receives of RocketMQ consumers that were refused, because another consumer of their group uses another filter.",
  },
  quire_rocketmq_requests_total: {
    type: "counter",
    labels: ["method", "code"],
    help: "Answered calls of RocketMQ clients, by method and by the code of their status, such as OK or TOPIC_NOT_FOUND.",
  },
} as const;
