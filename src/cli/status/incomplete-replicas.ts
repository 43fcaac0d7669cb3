/** Describes incomplete replicas, with one line for each broker that has any. */

import { MIB } from "../../base/limits.ts";
import { formatBytes, formatDuration } from "../../base/text/format.ts";
import { COORDINATOR_TOPIC, KAFKA_GROUPS_TOPIC, MQTT_TOPIC } from "../../base/topics/coordinator-topic.ts";
import type { Displayed } from "../../base/topics/display-name.ts";
import type { ClusterDescription, ReplicaCondition, TopicDescription } from "../../client/index.ts";
import { plural } from "../output/print.ts";
import { partitionCell } from "../output/served-queue-text.ts";

const PLACES_MAX = 3;

const REASONS: Readonly<Record<ReplicaCondition, string>> = {
  complete: "",
  behind: "behind",
  snapshot: "receives a snapshot first",
  joining: "new, without a vote yet",
  absent: "not running: see the broker's log",
  doubt: "log in doubt after damage or power loss",
  failed: "stopped by an error: see the broker's log",
  down: "broker down",
  leaderless: "no leader",
  unknown: "unknown: a broker did not answer",
};

const CUT_OFF = "not connected to the other brokers";

/** The incomplete replicas of one broker. */
interface Shortfall {
  readonly nodeId: number;
  /** Whether the broker is known to run. */
  readonly alive?: boolean;
  readonly replicas: number;
  readonly conditions: readonly ReplicaCondition[];
  readonly missingRecords?: number | undefined;
  readonly missingBytes?: number | undefined;
  readonly remainingMs?: number | undefined;
}

/** Whether the cluster has a controller, a leader for each partition, and only complete replicas. */
export const isComplete = ({
  incompleteReplicas,
  controllerNodeId,
  leaderlessPartitions,
}: ClusterDescription): boolean => incompleteReplicas === 0 && controllerNodeId !== 0 && leaderlessPartitions === 0;

/** Returns the reasons why a cluster is not complete. Empty for a complete cluster. */
export function missingInCluster(cluster: ClusterDescription): string[] {
  const { brokers, controllerNodeId, leaderlessPartitions } = cluster;
  const lines = brokers
    .filter((broker) => broker.incompleteReplicas > 0)
    .map(
      (broker) => `${lineOf({ ...broker, replicas: broker.incompleteReplicas })}${placesOn(broker.nodeId, cluster)}`,
    );
  if (controllerNodeId === 0) lines.push("No controller: topics cannot be changed.");
  if (leaderlessPartitions > 0)
    lines.push(`${plural(leaderlessPartitions, "partition")} without a leader: no reads and no writes.`);
  return lines;
}

/** Explains a number of incomplete replicas that exceeds the broker's `replicas`, which counts only partitions. */
export const metadataNote = ({ brokers }: ClusterDescription): string[] =>
  brokers.some(({ replicas, incompleteReplicas }) => incompleteReplicas > replicas)
    ? ["These numbers include a broker's replica of the cluster metadata. The column REPLICAS counts only partitions."]
    : [];

/**
 * Returns the names of the partitions with incomplete replicas on a broker. The text is empty for more than
 * `PLACES_MAX` partitions, or if the description of the cluster does not list all incomplete replicas.
 */
function placesOn(nodeId: number, { incomplete, incompleteReplicas }: ClusterDescription): string {
  const places = incomplete.filter((replica) => replica.nodeId === nodeId).map(placeOf);
  return places.length > PLACES_MAX || incompleteReplicas > incomplete.length ? "" : `: ${places.join(", ")}`;
}

/** An internal topic is not shown by its name, because no command accepts that name. */
function placeOf(place: Displayed & { readonly partition: number }): string {
  const { topic, partition } = place;
  if (topic === "") return "cluster metadata";
  if (topic === KAFKA_GROUPS_TOPIC) return `Kafka group coordinator ${partition}`;
  if (topic === MQTT_TOPIC) return `MQTT coordinator ${partition}`;
  return topic === COORDINATOR_TOPIC ? `transaction coordinator ${partition}` : partitionCell(place);
}

/** Returns the reasons why replicas of a topic are not complete. */
export function missingInTopic({ partitionStates }: TopicDescription): string[] {
  const incomplete = partitionStates
    .flatMap(({ replicaStates = [] }) => replicaStates)
    .filter(({ condition }) => condition !== "complete");
  const nodeIds = [...new Set(incomplete.map(({ nodeId }) => nodeId))].sort((a, b) => a - b);
  return nodeIds.map((nodeId) => {
    const own = incomplete.filter((replica) => replica.nodeId === nodeId);
    const sum = (amounts: readonly (number | undefined)[]): number | undefined =>
      amounts.reduce((total, amount) => (total === undefined || amount === undefined ? undefined : total + amount), 0);
    return lineOf({
      nodeId,
      replicas: own.length,
      conditions: [...new Set(own.map(({ condition }) => condition))],
      missingRecords: sum(own.map(({ missingRecords }) => missingRecords)),
      missingBytes: sum(own.map(({ missingBytes }) => missingBytes)),
    });
  });
}

function lineOf({
  nodeId,
  alive = false,
  replicas,
  conditions,
  missingRecords = 0,
  missingBytes = 0,
  remainingMs,
}: Shortfall): string {
  const isUnknown = conditions.every((condition) => condition === "unknown");
  // A small amount is shown in records, a large one in bytes.
  const amount =
    missingRecords > 0 && missingBytes < MIB
      ? plural(missingRecords, "record")
      : missingBytes > 0
        ? formatBytes(missingBytes)
        : "";
  const parts = [
    `${plural(replicas, "replica")}${isUnknown ? "" : " incomplete"}`,
    ...(amount === "" ? [] : [`${amount} missing`]),
    ...(remainingMs === undefined ? [] : [`about ${formatDuration(remainingMs)} left`]),
  ];
  const reasons = conditions.map((condition) => (alive && condition === "down" ? CUT_OFF : REASONS[condition]));
  return `Broker ${nodeId}: ${parts.join(", ")} (${reasons.join("; ")})`;
}
