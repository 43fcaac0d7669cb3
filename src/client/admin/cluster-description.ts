import { type BrokerStateName, brokerStateOfNumber } from "../../base/cluster/broker-state.ts";
import { type DiskHealth, diskHealthOfNumber } from "../../base/cluster/disk-health.ts";
import { hasListeners, listenersIn } from "../../base/cluster/listener-addresses.ts";
import { conditionOfNumber, type ReplicaCondition } from "../../base/cluster/replica-condition.ts";
import type { DisplayName } from "../../base/topics/display-name.ts";
import type {
  BrokerDescriptionMessage as BrokerMessage,
  DescribeClusterResponse,
  ReplicaStateMessage,
} from "../../wire/generated/messages.ts";

export interface ReplicaDescription {
  /** The node id of the replica's broker. */
  readonly nodeId: number;
  /**
   * `complete`, or the reason why the replica may be incomplete. A complete replica has all committed records and, if
   * it is a voter, takes part in votes.
   */
  readonly condition: ReplicaCondition;
  /** The approximate number of records that the replica lacks. Missing if it is unknown. */
  readonly missingRecords?: number;
  /** The approximate number of bytes that the replica lacks. Missing if it is unknown. */
  readonly missingBytes?: number;
}

export interface IncompleteReplica extends ReplicaDescription {
  /** The name of the topic. Empty for a replica of the cluster metadata. */
  readonly topic: string;
  readonly partition: number;
  /** Present if Quire or a protocol has named the topic. */
  readonly display?: DisplayName;
}

export interface BrokerDescription {
  readonly nodeId: number;
  /** The address for clients (`host:port`). */
  readonly address: string;
  /** The address for other brokers (`host:port`). */
  readonly peerAddress: string;
  /** The address for Kafka's clients (`host:port`). Missing if the broker does not serve them. */
  readonly kafkaAddress?: string;
  /**
   * The addresses for the clients of other protocols (`host:port`), by the name of the protocol, such as `kafka`.
   * Missing if the broker serves none.
   */
  readonly listeners?: Readonly<Record<string, string>>;
  readonly rack: string;
  /**
   * The name of the machine, which is the same for brokers that fail together. Missing if no broker of the cluster
   * names a machine.
   */
  readonly machine?: string;
  /** Whether the broker is connected to the broker that answered the request, or is that broker itself. */
  readonly alive: boolean;
  /** `active`, `drained` or `leaving`. `Quire.admin` changes the state. */
  readonly state: BrokerStateName;
  /**
   * `healthy`, `full`, `hung` or `failing`. A broker with a sick disk hands over its leaderships. Missing if the broker
   * is not connected.
   */
  readonly diskHealth?: DiskHealth;
  /** The identity of the broker's data folder. It changes when the broker starts with an empty disk. */
  readonly incarnation: string;
  /** The number of partitions that have a replica on the broker. */
  readonly replicas: number;
  /** The number of partitions that the broker leads. */
  readonly leaders: number;
  /**
   * The number of replicas on the broker that are not known to be complete, including that of the cluster metadata.
   */
  readonly incompleteReplicas: number;
  /**
   * The approximate total number of records that the replicas on the broker lack. Missing if the number is unknown for
   * any replica.
   */
  readonly missingRecords?: number;
  /**
   * The approximate total number of bytes that the replicas on the broker lack. Missing if the number is unknown for
   * any replica.
   */
  readonly missingBytes?: number;
  /**
   * The estimated time in milliseconds until all replicas on the broker are complete. Missing if there is no estimate.
   */
  readonly remainingMs?: number;
  /** The conditions of the incomplete replicas on the broker, without duplicates. */
  readonly conditions: readonly ReplicaCondition[];
  /** The newest feature level that the broker supports. Missing if the responding broker does not know it. */
  readonly featureLevel?: number;
}

export interface ClusterDescription {
  readonly clusterId: string;
  /** The node id of the controller, which leads the cluster metadata. 0 if it is unknown. */
  readonly controllerNodeId: number;
  readonly brokers: readonly BrokerDescription[];
  /** The number of topics. */
  readonly topics: number;
  /** The number of partitions of all topics. */
  readonly partitions: number;
  /** The number of partitions without a known leader. */
  readonly leaderlessPartitions: number;
  /**
   * The number of partitions with a replica that is known to be incomplete. The cluster metadata counts as one
   * partition.
   */
  readonly underReplicatedPartitions: number;
  /**
   * The number of replicas that are not known to be complete, including those of the cluster metadata. 0 means that
   * every replica has all records that were committed when the request arrived.
   */
  readonly incompleteReplicas: number;
  /** The first 100 of the replicas that `incompleteReplicas` counts. */
  readonly incomplete: readonly IncompleteReplica[];
  /** The number of partitions that move to other brokers. */
  readonly movingPartitions: number;
  /**
   * The feature level, which selects the formats and features that the cluster uses. `Quire.raiseFeatureLevel` raises
   * it after an upgrade.
   */
  readonly featureLevel: number;
}

/** @internal */
export const replicaDescription = ({
  nodeId,
  condition,
  missingRecords,
  missingBytes,
}: ReplicaStateMessage): ReplicaDescription => ({
  nodeId,
  condition: conditionOfNumber(condition),
  ...(missingRecords !== undefined && { missingRecords }),
  ...(missingBytes !== undefined && { missingBytes }),
});

/** Copies the fields by name, because the protobuf decoder adds further properties for optional fields. @internal */
export function clusterDescription({
  brokers,
  incomplete,
  // Absent only in the answer to `skipReplicas`, whose numbers are not used.
  incompleteReplicas = 0,
  ...rest
}: DescribeClusterResponse): ClusterDescription {
  return {
    clusterId: rest.clusterId,
    controllerNodeId: rest.controllerNodeId,
    brokers: brokers.map(brokerDescription),
    topics: rest.topics,
    partitions: rest.partitions,
    leaderlessPartitions: rest.leaderlessPartitions,
    underReplicatedPartitions: rest.underReplicatedPartitions,
    incompleteReplicas,
    movingPartitions: rest.movingPartitions,
    featureLevel: rest.featureLevel,
    incomplete: incomplete.flatMap(({ topic, partition, replica, display }) =>
      replica === null ? [] : [{ topic, partition, ...replicaDescription(replica), ...(display && { display }) }],
    ),
  };
}

function brokerDescription(broker: BrokerMessage): BrokerDescription {
  const { nodeId, address, peerAddress, rack, alive, incarnation, replicas, leaders } = broker;
  const { incompleteReplicas = 0, missingRecords, missingBytes, remainingMs, conditions } = broker;
  const diskHealth = diskHealthOfNumber(broker.diskHealth);
  return {
    nodeId,
    address,
    peerAddress,
    rack,
    alive,
    incarnation,
    replicas,
    leaders,
    ...(broker.kafkaAddress && { kafkaAddress: broker.kafkaAddress }),
    ...hasListeners(listenersIn(broker)),
    ...(broker.machine && { machine: broker.machine }),
    state: brokerStateOfNumber(broker.state) ?? "active",
    ...(diskHealth && { diskHealth }),
    incompleteReplicas,
    ...(missingRecords !== undefined && { missingRecords }),
    ...(missingBytes !== undefined && { missingBytes }),
    ...(remainingMs !== undefined && { remainingMs }),
    conditions: conditions.map(conditionOfNumber),
    ...(broker.featureLevel > 0 && { featureLevel: broker.featureLevel }),
  };
}
