/**
 * The ports of the control plane: a broker's view of its cluster, and the requests that change the cluster. Topics and
 * brokers come from the replicated metadata. Leaders are soft state that the leaders themselves announce; the highest
 * term wins.
 */

import type { DiskHealth } from "../../base/cluster/disk-health.ts";
import type { LinkHealth } from "../../base/cluster/link-health.ts";
import type { AddressByProtocol } from "../../base/cluster/listener-addresses.ts";
import type { NodeId, ReplicaId, ReplicaSetId, Term } from "../../base/ids.ts";
import type { Cleanup } from "../../base/topics/cleanup.ts";
import type { Growth } from "../../base/topics/growth.ts";
import type { KafkaConfigs } from "../../base/topics/kafka-configs.ts";
import type { TieringSettings } from "../../base/topics/tiering.ts";
import type { IdentityView } from "./access-info.ts";
import type { MetadataChange } from "./metadata/metadata-change.ts";
import type { SectionField, SectionKey, TopicQueue } from "./metadata/section-key.ts";

export interface BrokerInfo {
  readonly nodeId: NodeId;
  readonly incarnation: string;
  /** `host:port` for clients. */
  readonly address: string;
  /** `host:port` for other brokers. */
  readonly peerAddress: string;
  /** `host:port` for the clients of other protocols. Absent if the broker has no listener. */
  readonly listeners?: AddressByProtocol;
  /** Empty if the broker has no rack. */
  readonly rack: string;
  /** Absent if the broker names no machine. `machineOf` supplies the default. */
  readonly machine?: string;
  /**
   * Absent for a broker in normal service. A `drained` broker keeps its replicas, and leads a partition only if no
   * other broker can. A `leaving` broker is drained too, gets no new replicas, and is removed from the cluster when it
   * has none left.
   */
  readonly state?: "drained" | "leaving";
  /**
   * The broker that takes the replicas of a leaving broker, if one was named. It belongs to the cluster and is not
   * leaving.
   */
  readonly successor?: NodeId;
}

export interface TopicSettings extends TieringSettings {
  /**
   * The age at which records expire. Only whole segments are deleted, so a record can stay longer. 0: records never
   * expire by age.
   */
  readonly retentionMs: number;
  /**
   * The size to which retention reduces a partition. Its oldest segment is deleted if the later segments together have
   * at least this size. 0 means no limit.
   */
  readonly retentionBytes: number;
  readonly segmentBytes: number;
  readonly segmentAgeMs: number;
  /**
   * `batch`, the default: records are synced before they are acknowledged. `interval`: records are synced every
   * `flushIntervalMs`, so acknowledged records can be lost if W brokers lose power at the same time.
   */
  readonly flush: "batch" | "interval";
  readonly flushIntervalMs: number;
  /** The maximum size of the body of a batch, unless `recordBytesMax` needs more. */
  readonly batchBytesMax: number;
  /**
   * The maximum size of a record, in place of the brokers' limit; 0 selects that limit again. Absent unless it was set.
   * See `sizeLimitsOf`.
   */
  readonly recordBytesMax?: number;
  /**
   * `delete`, the default: retention removes records. `compact`: compaction keeps the latest record of each key, and
   * retention does not apply. `compact-delete`: both remove records. This setting and the next two are absent unless
   * they were set; `compactionOf` supplies their defaults.
   */
  readonly cleanup?: Cleanup;
  /** The minimum age of a record that compaction removes. */
  readonly compactionLagMs?: number;
  /**
   * How long a tombstone, a record with a key and without a value, stays after the earlier records of its key were
   * removed.
   */
  readonly tombstoneRetentionMs?: number;
  /** Absent unless it was set. Default: `create`. */
  readonly timestampType?: "create" | "append";
  readonly kafkaConfigs?: KafkaConfigs;
}

export interface TopicSpec {
  readonly name: string;
  readonly partitions: number;
  readonly replicas: number;
  readonly writeQuorum: number;
  readonly readQuorum: number;
  readonly settings: TopicSettings;
}

export interface ReplicaAssignment {
  readonly replicaId: ReplicaId;
  readonly nodeId: NodeId;
}

export interface PartitionInfo {
  readonly partition: number;
  readonly replicaSetId: ReplicaSetId;
  /** The first replica is the preferred leader. */
  readonly replicas: readonly ReplicaAssignment[];
  /** Present while the partition moves to other brokers. */
  readonly move?: PartitionMove;
}

export interface PartitionMove {
  /** The brokers that have the replicas when the move is complete, starting with the preferred leader. */
  readonly target: readonly NodeId[];
  /**
   * New replicas that are being filled. They count in no quorum, and are not in `PartitionInfo.replicas` yet. Empty
   * while the move waits for its turn.
   */
  readonly joining: readonly ReplicaAssignment[];
  /** Former replicas that may still vote or lead. They are not in `PartitionInfo.replicas` any more. */
  readonly leaving: readonly ReplicaAssignment[];
  /** Set if the move replaces an absent broker, until it switches or gets another target. */
  readonly isRebuild?: true;
}

export interface TopicInfo extends TopicSpec {
  /** Unique. Unlike the name, the id is not used again after the topic is deleted. */
  readonly topicId: string;
  readonly createdMs: number;
  /** The number of partitions before the first recorded addition; absent until then. Half messages use only these. */
  readonly originalPartitions?: number;
  /** The additions of partitions that keep the order of keys, oldest first. Absent if there are none. */
  readonly growths?: readonly Growth[];
  /**
   * Set for a topic that was attached from the store of another cluster. It accepts no records, and changes nothing in
   * the store.
   */
  readonly isReadOnly?: true;
  /** Rises with every change to the topic. */
  readonly version: number;
  readonly assignments: readonly PartitionInfo[];
}

export interface PartitionLeader {
  readonly nodeId: NodeId;
  readonly term: Term;
}

/** A broker's announcement that it leads a replica set in a term, or no longer leads it. */
export interface Leadership {
  readonly replicaSetId: ReplicaSetId;
  readonly term: Term;
  readonly leads: boolean;
  /** Set if the replica of the sender is parked in this term. */
  readonly isParked?: true;
}

export interface TopicPartition {
  readonly topic: string;
  readonly partition: number;
}

/**
 * The topics and leaders that have changed since a watcher was last called, so that the watcher need not examine the
 * whole view.
 */
export interface ViewChange {
  /** Whether a snapshot has replaced the cluster metadata. Any topic or leader may then have changed. */
  readonly all: boolean;
  /** Names of topics that were created, changed or deleted. */
  readonly topics: ReadonlySet<string>;
  /** Replica sets whose leader may have changed. */
  readonly leaders: ReadonlySet<ReplicaSetId>;
}

export interface ClusterView {
  readonly clusterId: string;
  /** The number of forced recoveries. Each may have cut any log. */
  readonly recoveries: number;
  readonly self: NodeId;
  /** Rises with every change to the topics, brokers or leaders in this view. */
  readonly version: number;
  /** The broker that leads the cluster metadata; undefined if it is unknown or not connected. */
  readonly controller: NodeId | undefined;
  /**
   * Whether this broker has caught up with the cluster metadata. If it has not, a topic that is missing from this view
   * may exist.
   */
  readonly ready: boolean;
  /** Whether a sick disk has stopped this broker's copy of the metadata, while at least half of all are well. */
  readonly hasLostMetadata: boolean;
  /**
   * Whether the other brokers probably serve without this one: it is `isolated`, a sick disk has stopped its metadata,
   * or most brokers have been silent for ten seconds.
   */
  readonly isStranded: boolean;
  /**
   * Whether requests wait only briefly, so that their clients can try another broker. This broker is then stranded.
   * Broken links count only with `clients.failFast`, because they may return in time, and some clients repeat nothing.
   */
  readonly endsWaits: boolean;
  /** The cluster's feature level. At least `FEATURE_LEVEL_MIN`, also while this broker replays older metadata. */
  readonly featureLevel: number;
  /** The users, rules and quotas. They may be out of date while the view is not ready. */
  readonly access: IdentityView;
  /**
   * Returns a protocol's section of the metadata, for reading. A snapshot replaces it, so callers must not keep it. A
   * change calls the watchers.
   */
  section<Section extends object>(key: SectionKey<Section>): Readonly<Section>;
  /** Returns `ProtocolSection.version`; 0 if the protocol is not installed. */
  sectionVersion(field: SectionField): number;
  /** Returns the queue that owns a topic, and those that have adopted it. */
  queuesOfTopic(topic: string): readonly TopicQueue[];
  /** Returns the newest feature level that a broker supports; undefined while that broker is not connected. */
  featureLevelOf(nodeId: NodeId): number | undefined;
  brokers(): readonly BrokerInfo[];
  broker(nodeId: NodeId): BrokerInfo | undefined;
  /** Whether the link to a broker is up. True for this broker itself. */
  isAlive(nodeId: NodeId): boolean;
  /** The health of a broker's disk, as that broker has announced it. `healthy` while the broker is not connected. */
  diskHealthOf(nodeId: NodeId): DiskHealth;
  /** The health of a broker's links, as that broker has announced it. `intact` while the broker is not connected. */
  linkHealthOf(nodeId: NodeId): LinkHealth;
  /** Returns all topics of users, sorted by name. The other methods also know the internal topics. */
  topics(): readonly TopicInfo[];
  topic(name: string): TopicInfo | undefined;
  /** Finds only the topics of users. */
  topicWithId(topicId: string): TopicInfo | undefined;
  /** Returns the name of a producer; undefined for a producer without a name. */
  producerName(producerId: number): string | undefined;
  /** Whether the controller has handed out this id, which has no owner. */
  isProducerIdReserved(producerId: number): boolean;
  partition(at: TopicPartition): PartitionInfo | undefined;
  partitionOf(replicaSetId: ReplicaSetId): { topic: TopicInfo; partition: PartitionInfo } | undefined;
  leader(replicaSetId: ReplicaSetId): PartitionLeader | undefined;
  /** Like `leader`, for a client that needs the partition now. If no leader is known, its election comes early. */
  seekLeader(replicaSetId: ReplicaSetId): PartitionLeader | undefined;
  /** Whether the leader has announced that it serves. `leader` may name it earlier, while it still refuses requests. */
  isServed(replicaSetId: ReplicaSetId): boolean;
  /**
   * Returns the broker that answers for a parked partition, with its last term. It campaigns when a request arrives,
   * and so does `seekLeader`. Undefined if the partition has a leader, is not parked, or lacks a quorum of brokers.
   */
  standIn?(replicaSetId: ReplicaSetId): PartitionLeader | undefined;
  /** Whether any partition is parked. A busy path asks this before `standIn`. */
  readonly hasParked?: boolean;
  /**
   * Calls `changed` after changes, at most once per turn of the event loop, until the returned function is called.
   *
   * @param topic limits the calls to the changes of this topic, its leaders and its queue groups, and of brokers, links
   *   and the controller. A watcher that exists for each consumer must name one
   */
  watch(changed: (change: ViewChange) => void, topic?: string): () => void;
  /** Like `watch`, but calls `changed` synchronously after each change to the metadata. `changed` must not throw. */
  watchMetadata(changed: (change: MetadataChange) => void): () => void;
}

/**
 * Changes the cluster. Only the controller accepts these requests, except `transferLeader`. Other brokers refuse them
 * with NOT_LEADER, which names the controller, or with LEADER_UNKNOWN. A controller that was just elected refuses them
 * with NOT_READY. Changes to the metadata can also fail with an error of `Replica.propose`, such as
 * WRITE_OUTCOME_UNKNOWN. All errors are QuireErrors.
 */
export interface ClusterAdmin {
  /**
   * @throws QuireError INVALID_NAME, INVALID_FIELD, INVALID_QUORUM, INVALID_SETTING, NOT_ENOUGH_BROKERS,
   *   TOPIC_ALREADY_EXISTS, QUOTA_EXCEEDED, CONFLICT
   */
  createTopic(spec: TopicRequest): Promise<TopicInfo>;
  /**
   * Changes a topic. Fields that are missing from `change` keep their values. Partitions can be added but not removed.
   * @throws QuireError INVALID_NAME, TOPIC_NOT_FOUND, INVALID_FIELD, INVALID_QUORUM, INVALID_SETTING, QUOTA_EXCEEDED,
   *   CONFLICT
   */
  updateTopic(name: string, change: TopicChange): Promise<TopicInfo>;
  /**
   * With `topicId`, another topic of that name counts as missing.
   *
   * @throws QuireError INVALID_NAME, TOPIC_NOT_FOUND
   */
  deleteTopic(name: string, topicId?: string): Promise<void>;
  /** Moves the leadership of a partition to the broker `to`. Must be called on the partition's leader. */
  transferLeader(at: TopicPartition, to: NodeId): Promise<void>;
  /**
   * Registers a new broker, or updates the addresses and the rack of a known broker. If a known broker has another
   * incarnation, its disk is new, and all its replicas are replaced by new ones. Idempotent.
   * @param featureLevel the newest feature level that the broker supports
   * @throws QuireError CONFLICT while the broker with the former disk is running, or if the feature level is raised
   *   meanwhile; CLUSTER_MISMATCH for a disk that was replaced; BROKER_REMOVED for the disk of a removed broker;
   *   FEATURE_LEVEL_UNSUPPORTED if the broker does not support the cluster's feature level; INVALID_FIELD;
   *   QUOTA_EXCEEDED
   */
  registerBroker(broker: BrokerInfo, featureLevel: number): Promise<BrokerRegistration>;
  /**
   * Raises the cluster's feature level to the newest level that the controller supports, and returns that level.
   * Idempotent.
   * @throws QuireError FEATURE_LEVEL_UNSUPPORTED while a broker is not connected or does not support that level;
   *   CONFLICT if a broker with a new disk registers meanwhile
   */
  raiseFeatureLevel(): Promise<number>;
  /** Reserves `count` consecutive producer ids. No id is reserved twice. @throws QuireError INVALID_FIELD */
  reserveProducerIds(count: number): Promise<ProducerInfo>;
  /**
   * Starts a new instance of a named producer. Returns the producer's id and new epochs, which fence the former
   * instance.
   * @param owner the user who asks
   * @throws QuireError INVALID_NAME, QUOTA_EXCEEDED
   */
  initProducer(name: string, owner?: string): Promise<ProducerInfo>;
}

export interface ProducerInfo {
  /** At least 1. If several ids were reserved, this is the first of them. */
  readonly producerId: number;
  /** The first epoch that the producer may use. */
  readonly epoch: number;
  /** The number of epochs that the producer may use. */
  readonly epochs: number;
}

export interface BrokerRegistration {
  /**
   * The id with which the broker creates its replica of the cluster metadata. It does not change while the broker keeps
   * its disk.
   */
  readonly metadataReplicaId: ReplicaId;
}

/**
 * The properties of a new topic. Defaults: one partition; three replicas, or one per broker in a smaller cluster;
 * majorities as W and R. Missing `settings` get the defaults in the controller's configuration.
 */
export interface TopicRequest {
  readonly name: string;
  readonly partitions?: number;
  readonly replicas?: number;
  readonly writeQuorum?: number;
  readonly readQuorum?: number;
  readonly settings?: Partial<TopicSettings>;
  /** The brokers of each partition's replicas, the preferred leader first, if the caller chooses them. */
  readonly placements?: readonly (readonly NodeId[])[];
  /** Whether to check the request without creating the topic. */
  readonly validateOnly?: boolean;
}
export interface TopicChange {
  /** The change is refused with CONFLICT unless the topic has this version. */
  readonly ifVersion?: number;
  readonly partitions?: number;
  /** Whether the added partitions are a growth, whose fences follow after the change. */
  readonly keepOrder?: boolean;
  /** With `keepOrder`, for a copy: the fence of each present partition. No fence is written into the logs. */
  readonly fences?: readonly number[];
  /** The brokers of each new partition's replicas, the preferred leader first, if the caller chooses them. */
  readonly placements?: readonly (readonly NodeId[])[];
  /** Another number of replicas starts a move of every partition. W and R then default to the majority. */
  readonly replicas?: number;
  /**
   * With another number of replicas: the brokers to which each existing partition moves, if the caller chooses them.
   */
  readonly targets?: readonly (readonly NodeId[])[];
  readonly writeQuorum?: number;
  readonly readQuorum?: number;
  readonly settings?: Partial<TopicSettings>;
}
