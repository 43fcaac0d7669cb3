/** The part of the table in settings.ts for Kafka clients. */
import { limits } from "../../../base/limits.js";
import { duration, integer, yesOrNo } from "../../../server/config/kinds.js";

export const kafkaSettings = {
  "kafka.autoCreateTopics": yesOrNo({ default: false, doc: "Whether a missing topic is created when a Kafka client asks for it." }),
  "kafka.defaultPartitions": integer({
    default: 1,
    min: 1,
    max: limits.partitionsPerTopic,
    doc: "Partitions of a topic for which a Kafka client names no number.",
  }),
  "kafka.initialRebalanceDelayMs": duration({
    default: 300,
    min: 0,
    max: 60_000,
    doc: "How long the first rebalance of an empty Kafka group waits for each additional member.",
  }),
  "kafka.sessionTimeoutMs": duration({
    default: 45_000,
    min: 1_000,
    max: 1_800_000,
    doc: "A Kafka consumer with group.protocol=consumer leaves its group after this time without a heartbeat. Classic consumers choose their own.",
  }),
};
