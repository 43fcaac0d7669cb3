import type { ClusterDescription } from "../../client/index.ts";
import { plural } from "../output/print.ts";

/**
 * Explains why the brokers have more partitions than the topics. Every partition either has one leader or counts as
 * leaderless.
 */
export function internalPartitionsNote({ brokers, partitions, leaderlessPartitions }: ClusterDescription): string[] {
  const internal = brokers.reduce((sum, { leaders }) => sum + leaders, leaderlessPartitions) - partitions;
  if (internal <= 0) return [];
  return [
    `REPLICAS and LEADS include ${plural(internal, "internal partition")}, ` +
      "which the cluster creates for the state of transactions, Kafka groups or MQTT sessions.",
  ];
}
