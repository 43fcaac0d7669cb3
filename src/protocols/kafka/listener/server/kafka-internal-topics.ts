/**
 * The topics in which Kafka's brokers keep their own state. Quire keeps that state elsewhere. An ordinary topic with
 * such a name would stay empty, and a tool that reads it would report no groups or transactions instead of failing.
 */
export const KAFKA_INTERNAL_TOPICS: ReadonlySet<string> = new Set([
  "__consumer_offsets",
  "__transaction_state",
  "__share_group_state",
  "__cluster_metadata",
]);
