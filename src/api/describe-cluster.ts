/** Describes the cluster and its topics, with their incomplete replicas. */

import { brokerStateNumber } from "../base/cluster/broker-state.ts";
import { diskHealthNumber } from "../base/cluster/disk-health.ts";
import { encodeListeners } from "../base/cluster/listener-addresses.ts";
import { conditionNumber, type ReplicaCondition } from "../base/cluster/replica-condition.ts";
import { METADATA_REPLICA_SET, type NodeId, type ReplicaSetId } from "../base/ids.ts";
import { type Sliced, scan } from "../base/scheduler/sliced.ts";
import { isInternalTopic } from "../base/topics/coordinator-topic.ts";
import { scanPartitions } from "../core/cluster/all-topics.ts";
import type { Amount, IncompleteReplica, Quorums } from "../core/cluster/completeness.ts";
import type { Completeness } from "../core/cluster/completeness-survey.ts";
import { machineOf } from "../core/cluster/failure-domains.ts";
import { shownLeader } from "../core/cluster/shown-leader.ts";
import type { ClusterView, TopicInfo } from "../core/cluster/view.ts";
import type {
  BrokerDescriptionMessage,
  DescribeClusterResponse,
  IncompleteReplicaMessage,
  PartitionMessage,
  ReplicaStateMessage,
} from "../wire/generated/messages.ts";
import type { Init } from "../wire/messages/messages.ts";
import { partitionMetadata } from "./metadata-messages.ts";

/** The maximum number of incomplete replicas that a description lists. The others are only counted. */
const NAMED_MAX = 100;

/** @param completeness undefined if the replicas were not examined */
export function* describeCluster(
  view: ClusterView,
  completeness: Completeness | undefined,
): Sliced<Init<DescribeClusterResponse>> {
  const incomplete = completeness?.incomplete ?? [];
  const topics = view.topics().length;
  const replicas = new Map<NodeId, number>();
  const leaders = new Map<NodeId, number>();
  const leaderless: ReplicaSetId[] = [];
  let partitions = 0;
  let moving = 0;
  let highestId = 0;
  yield* scanPartitions(view, (partition, { name }) => {
    if (!isInternalTopic(name)) partitions += 1;
    if (partition.move !== undefined) moving += 1;
    for (const { nodeId } of partition.replicas) replicas.set(nodeId, (replicas.get(nodeId) ?? 0) + 1);
    const leader = shownLeader(view, partition.replicaSetId);
    highestId = Math.max(highestId, partition.replicaSetId);
    if (leader === undefined) leaderless.push(partition.replicaSetId);
    else leaders.set(leader.nodeId, (leaders.get(leader.nodeId) ?? 0) + 1);
  });
  const missingOn = new Map<NodeId, Missing>();
  const underReplicated = new Set<ReplicaSetId>();
  yield* scan(incomplete, (replica) => {
    const missing = missingOn.getOrInsertComputed(replica.nodeId, () => new Missing());
    missing.add(replica);
    // A replica whose condition is unknown may be complete.
    if (replica.condition !== "unknown") underReplicated.add(replica.replicaSetId);
  });
  const hasMachines = view.brokers().some(({ machine }) => machine !== undefined);
  return {
    clusterId: view.clusterId,
    controllerNodeId: view.controller ?? 0,
    brokers: view.brokers().map(
      ({
        nodeId,
        address,
        peerAddress,
        listeners = {},
        rack,
        incarnation,
        state,
        ...broker
      }): Init<BrokerDescriptionMessage> => ({
        nodeId,
        address,
        peerAddress,
        ...encodeListeners({ listeners }),
        // Clients get all addresses in the map, and need not know which of them has a field of its own.
        listeners,
        rack,
        machine: hasMachines ? machineOf({ ...broker, nodeId }) : "",
        alive: view.isAlive(nodeId),
        diskHealth: view.isAlive(nodeId) ? diskHealthNumber(view.diskHealthOf(nodeId)) : 0,
        incarnation,
        state: brokerStateNumber(state ?? "active"),
        replicas: replicas.get(nodeId) ?? 0,
        leaders: leaders.get(nodeId) ?? 0,
        ...(completeness && (missingOn.get(nodeId) ?? new Missing()).fields),
        remainingMs: completeness?.remainingMs.get(nodeId),
        featureLevel: view.featureLevelOf(nodeId) ?? 0,
      }),
    ),
    topics,
    partitions,
    leaderlessPartitions: leaderless.length,
    underReplicatedPartitions: underReplicated.size,
    incompleteReplicas: completeness?.incomplete.length,
    incomplete: incomplete.slice(0, NAMED_MAX).map((replica) => named(view, replica)),
    featureLevel: view.featureLevel,
    movingPartitions: moving,
    answeredByNodeId: view.self,
    leaderlessIds: leaderless,
    highestId,
  };
}

/** Sums up the incomplete replicas of one broker. */
class Missing {
  #replicas = 0;
  /** Undefined if it is unknown for any of the replicas. */
  #amount: Amount | undefined = { records: 0, bytes: 0 };
  readonly #conditions = new Set<ReplicaCondition>();

  add({ condition, missing }: IncompleteReplica): void {
    const sum = this.#amount;
    this.#replicas += 1;
    this.#amount = sum && missing && { records: sum.records + missing.records, bytes: sum.bytes + missing.bytes };
    this.#conditions.add(condition);
  }

  get fields(): Pick<
    BrokerDescriptionMessage,
    "incompleteReplicas" | "missingRecords" | "missingBytes" | "conditions"
  > {
    return {
      incompleteReplicas: this.#replicas,
      conditions: Array.from(this.#conditions, (condition) => conditionNumber(condition)),
      ...(this.#amount && { missingRecords: this.#amount.records, missingBytes: this.#amount.bytes }),
    };
  }
}

function named(view: ClusterView, replica: IncompleteReplica): Init<IncompleteReplicaMessage> {
  const found = replica.replicaSetId === METADATA_REPLICA_SET ? undefined : view.partitionOf(replica.replicaSetId);
  return { topic: found?.topic.name ?? "", partition: found?.partition.partition ?? 0, replica: replicaState(replica) };
}

/** Returns the quorums that a partition uses, if they differ from those of its topic. */
export const otherQuorums = (topic: Quorums, used: Quorums | undefined): Quorums | undefined =>
  used?.replicas === topic.replicas && used.writeQuorum === topic.writeQuorum && used.readQuorum === topic.readQuorum
    ? undefined
    : used;

/** Returns the partitions of a topic, with the condition of each replica. */
export function partitionStates(
  view: ClusterView,
  { assignments, ...topic }: TopicInfo,
  { incomplete, quorums }: Completeness,
): Init<PartitionMessage>[] {
  const found = new Map(incomplete.map((replica) => [`${replica.replicaSetId}@${replica.nodeId}`, replica]));
  return assignments.map((partition) => ({
    ...partitionMetadata(view, partition),
    targetNodeIds: partition.move?.target ?? [],
    quorumsInEffect: otherQuorums(topic, quorums?.get(partition.replicaSetId)),
    replicaStates: partition.replicas.map(({ nodeId }) =>
      replicaState(
        found.get(`${partition.replicaSetId}@${nodeId}`) ?? { nodeId, condition: "complete", missing: undefined },
      ),
    ),
  }));
}

const replicaState = ({
  nodeId,
  condition,
  missing,
}: Omit<IncompleteReplica, "replicaSetId">): ReplicaStateMessage => ({
  nodeId,
  condition: conditionNumber(condition),
  ...(missing !== undefined && { missingRecords: missing.records, missingBytes: missing.bytes }),
});
