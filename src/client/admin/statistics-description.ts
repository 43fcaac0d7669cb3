import { type BrokerStateName, brokerStateOfNumber } from "../../base/cluster/broker-state.js";
import { type DiskHealth, diskHealthOfNumber } from "../../base/cluster/disk-health.js";
import { hasListeners } from "../../base/cluster/listener-addresses.js";
import type { VerificationStatus } from "../../base/cluster/verification-status.js";
import type { DisplayName } from "../../base/topics/display-name.js";
import type {
  BrokerStatisticsMessage,
  GetClusterStatisticsResponse,
  GetHistoryResponse,
  GroupStatisticsMessage,
  PartitionStatisticsMessage,
  ProblemMessage,
  QueueStatisticsMessage,
  StalledPartitionMessage,
  TopicStatisticsMessage,
  TrafficMessage,
  VerificationStatusMessage,
} from "../../wire/generated/messages.js";
import { ProblemSeverityCode } from "../../wire/messages/statistics-messages.js";
import type { CallLimits } from "../connection/calls.js";
import type { JobState, QueueDescription } from "../queue/queue-description.js";
import type { StoreStatistics, TierStatistics } from "./tier-statistics.js";

/** The rates at which records are written and read, over the last ten seconds. */
export interface Traffic {
  /** Records per second that producers have written. */
  readonly recordsIn: number;
  /** Bytes per second that producers have written, as stored: compressed, and without the headers of batches. */
  readonly bytesIn: number;
  /** Records per second that were sent to consumers. A record counts once for each consumer. */
  readonly recordsOut: number;
  /** Bytes per second that were sent to consumers, as stored. */
  readonly bytesOut: number;
}

/**
 * A broker and its resources. Everything after `alive` is undefined while the broker does not report it, for example
 * because it is down.
 */
export interface BrokerStatistics {
  readonly nodeId: number;
  /** The address for clients (`host:port`). */
  readonly address: string;
  /**
   * The addresses for the clients of other protocols (`host:port`), by the name of the protocol, such as `kafka`.
   * Missing if the broker serves none.
   */
  readonly listeners?: Readonly<Record<string, string>>;
  /** Whether the broker has answered the request, or is reached by that broker or by one that reports to it. */
  readonly alive: boolean;
  /** `active`, `drained` or `leaving`. */
  readonly state: BrokerStateName;
  /** `healthy`, `full`, `hung` or `failing`. Missing if the broker is not connected, and before release 0.5.0. */
  readonly diskHealth?: DiskHealth;
  /** The address of the broker's console and metrics (`host:port`). Undefined also if the broker serves none. */
  readonly httpAddress: string | undefined;
  /** The release of Quire that the broker runs. */
  readonly release: string | undefined;
  /** The time of the broker's start, in milliseconds since 1970. */
  readonly startedMs: number | undefined;
  /** The traffic of the partitions that the broker leads. */
  readonly traffic: Traffic | undefined;
  /** The number of partitions that the broker leads. */
  readonly leaders: number | undefined;
  /** The number of partitions that have a replica on the broker. */
  readonly replicas: number | undefined;
  /** The size of all replicas on the broker in bytes. */
  readonly logBytes: number | undefined;
  /** The size of the disk with the data folder in bytes. Undefined also if the file system does not report it. */
  readonly diskBytes: number | undefined;
  /** The free space on that disk in bytes. */
  readonly diskFreeBytes: number | undefined;
  /**
   * The estimated time in milliseconds until the disk is full, at the present rate. Undefined also while the free space
   * does not shrink.
   */
  readonly diskFullInMs: number | undefined;
  /** The memory of the process in bytes. */
  readonly memoryBytes: number | undefined;
  /** The processor time of the process as a share of one core: 1 is one whole core. */
  readonly cpu: number | undefined;
  /** The 99th percentile of the delay of the broker's event loop in the last ten seconds, in milliseconds. */
  readonly eventLoopDelayMs: number | undefined;
  /**
   * The 99th percentile of the duration of syncs to disk in the last ten seconds, in milliseconds. Undefined also if
   * there were none.
   */
  readonly syncMs: number | undefined;
  /** The number of open streams of clients. */
  readonly streams: number | undefined;
  /** Missing if the broker has no object store. */
  readonly store?: StoreStatistics;
  /** The reading of all stored data. Missing also if the broker runs a release before 0.5.0. */
  readonly verification?: VerificationStatus;
}

/** Something that needs the attention of an operator. */
export interface Problem {
  /** The kind of the problem, in capitals. `docs/reference/metrics.md` lists the kinds. */
  readonly kind: string;
  /**
   * `critical`: something does not work now, or records could be lost if one more broker fails. `warning`: something
   * will stop working, or falls behind.
   */
  readonly severity: "critical" | "warning";
  /** What is wrong, in one sentence. */
  readonly summary: string;
  /** The first thing to do, in one sentence. */
  readonly remedy: string;
  /** The time since which the answering broker has seen the problem, in milliseconds since 1970. */
  readonly sinceMs: number;
  readonly nodeId: number | undefined;
  readonly topic: string | undefined;
  /** A queue group if `kind` begins with `QUEUE_`, otherwise a consumer group. */
  readonly group: string | undefined;
  /** Present if `group` is a group of Kafka's clients. */
  readonly kafka?: true;
  /** The name of the queue group, or else of the topic, if it has one. */
  readonly display?: DisplayName;
}

export interface ClusterStatisticsOptions extends CallLimits {
  /** Only the problems with these values. Brokers before release 0.4.0 return all problems. */
  readonly problems?: Partial<Pick<Problem, "kind" | "topic" | "group">>;
}

export interface ClusterStatistics {
  /** The time of the measurement, in milliseconds since 1970. */
  readonly measuredMs: number;
  /** The traffic of the whole cluster. Undefined while the leader of a partition does not report it. */
  readonly traffic: Traffic | undefined;
  /** All brokers of the cluster, including those that are down, sorted by node id. */
  readonly brokers: readonly BrokerStatistics[];
  /** What needs attention, most urgent first: at most 100 problems, among them the oldest of every kind. */
  readonly problems: readonly Problem[];
  /** The number of all problems. */
  readonly problemCount: number;
  /** The number of all problems of each kind that has more than `problems` lists. Missing if there is no such kind. */
  readonly shortenedProblemKinds?: Readonly<Record<string, number>>;
  readonly topics: number;
  readonly partitions: number;
  /** The number of partitions that move to other brokers. */
  readonly movingPartitions: number;
  /** The number of consumer groups, including those of Kafka's clients. */
  readonly groups: number;
  /** The number of queue groups. */
  readonly queues: number;
  /** The node id of the broker that answered. */
  readonly answeredBy: number;
}

export interface TopicStatistics {
  readonly topic: string;
  /** Present if Quire or a protocol has named the topic. */
  readonly display?: DisplayName;
  readonly partitions: number;
  /** The number of replicas of each partition (N). */
  readonly replicas: number;
  readonly writeQuorum: number;
  readonly readQuorum: number;
  /** The traffic of all partitions. Undefined while the leader of one of them does not report it. */
  readonly traffic: Traffic | undefined;
  /** The size of the leaders' copies of all partitions in bytes. Undefined while it is unknown. */
  readonly logBytes: number | undefined;
  /** The size of all replicas on all brokers in bytes. Undefined while it is unknown. */
  readonly diskBytes: number | undefined;
  /**
   * The part in the object store; the other sizes count only disks. Missing if there is none and tiering is off, or
   * while it is unknown.
   */
  readonly tier?: TierStatistics;
  /** The number of partitions without a known leader, which accept no records. */
  readonly leaderlessPartitions: number;
  /** The number of partitions with a replica whose broker is down or that lacks records. */
  readonly underReplicatedPartitions: number;
}

/** A partition. Everything after `replicaNodeIds` is undefined while its leader does not report it. */
export interface PartitionStatistics {
  readonly partition: number;
  /** The node id of the leader. Undefined if it is unknown. */
  readonly leaderNodeId: number | undefined;
  /** Present while the partition moves: the node ids of the brokers that have its replicas afterwards. */
  readonly targetNodeIds?: readonly number[];
  /** The node ids of the brokers that have a replica. The first one is the preferred leader. */
  readonly replicaNodeIds: readonly number[];
  readonly traffic: Traffic | undefined;
  /** The size of the leader's copy in bytes. */
  readonly logBytes: number | undefined;
  /**
   * The part in the object store; the other sizes count only disks. Missing if there is none and tiering is off, or
   * while it is unknown.
   */
  readonly tier?: TierStatistics;
  /** The offset of the first record. */
  readonly earliest: number | undefined;
  /** The offset after the last committed record. */
  readonly latest: number | undefined;
  /** The node ids of the brokers whose replicas are down or lack records. */
  readonly incompleteNodeIds: readonly number[];
}

/** A partition in which a consumer group makes no progress, although it has unprocessed records. */
export interface StalledPartition {
  readonly topic: string;
  readonly partition: number;
  /** The offset of the record at which the group waits. */
  readonly offset: number;
  /** The time since which the group has not moved on, in milliseconds since 1970. */
  readonly sinceMs: number;
  /** The id of the member that owns the partition. Undefined if no member owns it. */
  readonly memberId: string | undefined;
  readonly clientId: string | undefined;
}

export interface GroupStatistics {
  readonly group: string;
  /** Present for a group of Kafka's clients. A Quire group can have the same name. */
  readonly kafka?: true;
  /** Present if the clients of another protocol form the group, for example `rocketmq`. */
  readonly protocol?: string;
  /** Present if the group has a filter. Its lag and rate also count the records that do not match. */
  readonly isFiltered?: true;
  /** The number of members. */
  readonly members: number;
  /** The names of the topics in which the group has committed offsets: at most 100. */
  readonly topics: readonly string[];
  /** The number of unprocessed records. Undefined while it is unknown. */
  readonly lagRecords: number | undefined;
  /** The age in milliseconds of the oldest unprocessed record. Undefined while it is unknown. */
  readonly lagMs: number | undefined;
  /**
   * The records per second by which the lag has grown in the last minute; negative if the group catches up. Undefined
   * while it is unknown.
   */
  readonly lagGrowth: number | undefined;
  /** The number of records per second that the group has processed. */
  readonly recordsPerSecond: number;
  /**
   * The partition in which the group has made no progress for the longest time; those with an owner come first.
   * Undefined if it makes progress everywhere.
   */
  readonly stalled: StalledPartition | undefined;
}

export interface QueueStatistics
  extends Pick<
    QueueDescription,
    | "topic"
    | "group"
    | "display"
    | "paused"
    | "unreportedPartitions"
    | JobState
    | "oldestWaitingMs"
    | "heldKeys"
    | "fullPartitions"
  > {
  /** The number of workers that are connected or hold jobs. */
  readonly workers: number;
  /** Jobs per second that were done in the last ten seconds. Undefined while partitions are unreported. */
  readonly donePerSecond: number | undefined;
  /** Attempts per second that failed in the last ten seconds. Undefined while partitions are unreported. */
  readonly failedPerSecond: number | undefined;
}

/** One page of a list. */
export interface StatisticsPage<Item> {
  readonly items: readonly Item[];
  /** The number of selected items on all pages. */
  readonly total: number;
  /** The value of the option `after` for the next page. Undefined on the last page. */
  readonly next: string | undefined;
}

interface PageOptions extends CallLimits {
  /** Selects the items whose names contain this text, without regard to case. Default: all items. */
  readonly contains?: string;
  /** The maximum number of items, 1 to 1,000. Default: 100. */
  readonly pageSize?: number;
  /** `StatisticsPage.next` of the previous page, for the same selection and order. Default: the first page. */
  readonly after?: string;
  /** Sorts by the names that users gave, without regard to case, wherever the order uses names. */
  readonly byDisplayName?: boolean;
}

export interface ListTopicStatisticsOptions extends PageOptions {
  /** `traffic`: busiest first. `size`: largest on disk first. `health`: topics with problems first. Default: `name`. */
  readonly order?: "name" | "traffic" | "size" | "health";
  /** Leaves out the topics whose `display.isDerived` is true. Default: false. */
  readonly withoutDerived?: boolean;
  /** Selects the topics that have this `display.ownerTopic`. Default: all topics. */
  readonly ownerTopic?: string;
}

export interface ListGroupStatisticsOptions extends Omit<PageOptions, "byDisplayName"> {
  /** Selects the groups that read this topic, with their lag in this topic alone. Default: all groups. */
  readonly topic?: string;
  /** Whether the list also contains the groups of Kafka's clients. Default: false. */
  readonly withKafka?: boolean;
  /** `lagTime`: longest behind first. `lagRecords`: most unprocessed records first. Default: `name`. */
  readonly order?: "name" | "lagTime" | "lagRecords";
}

export interface ListQueueStatisticsOptions extends PageOptions {
  /** Selects the groups of this topic. Default: all groups. `contains` also finds a group by the name of its topic. */
  readonly topic?: string;
  /**
   * `oldestWaiting`: longest wait first. `waiting`, `dead`: most such jobs first. Default: `name`, which sorts by topic
   * and name.
   */
  readonly order?: "name" | "oldestWaiting" | "waiting" | "dead";
}

/** What a history is about: the cluster, a broker, a topic, a consumer group, or a queue group of a topic. */
export type HistorySubject =
  | "cluster"
  | { readonly nodeId: number }
  | { readonly topic: string }
  | { readonly group: string }
  | { readonly kafkaGroup: string }
  | { readonly topic: string; readonly queue: string };

/** A history that ends at present. */
export interface History {
  /** The time at which the first value begins, in milliseconds since 1970. */
  readonly startMs: number;
  /** The time in milliseconds that each value covers. */
  readonly stepMs: number;
  /**
   * The mean values of each quantity, by name; undefined where a value is unknown. `Series.name` in `statistics.proto`
   * lists the quantities. Empty if the brokers do not keep the history of the subject.
   */
  readonly series: Readonly<Record<string, readonly (number | undefined)[]>>;
}

const orUndefined = (text: string): string | undefined => (text === "" ? undefined : text);
const trafficOf = (message: TrafficMessage | null): Traffic | undefined => message ?? undefined;

/** @internal */
export const clusterStatistics = ({
  traffic,
  brokers,
  problems,
  answeredByNodeId,
  shortenedProblemKinds,
  ...rest
}: GetClusterStatisticsResponse): ClusterStatistics => ({
  ...rest,
  traffic: trafficOf(traffic),
  brokers: brokers.map(brokerStatistics),
  problems: problems.map(problemOf),
  ...(Object.keys(shortenedProblemKinds).length > 0 && { shortenedProblemKinds }),
  answeredBy: answeredByNodeId,
});

function brokerStatistics(message: BrokerStatisticsMessage): BrokerStatistics {
  const { nodeId, address, alive, reported } = message;
  const known = reported ? message : undefined;
  const diskHealth = diskHealthOfNumber(message.diskHealth);
  return {
    nodeId,
    address,
    ...hasListeners(message.listeners),
    alive,
    state: brokerStateOfNumber(message.state) ?? "active",
    ...(diskHealth && { diskHealth }),
    httpAddress: orUndefined(message.httpAddress),
    release: known?.release,
    startedMs: known?.startedMs,
    traffic: trafficOf(known?.traffic ?? null),
    leaders: known?.leaders,
    replicas: known?.replicas,
    logBytes: known?.logBytes,
    diskBytes: known?.diskBytes,
    diskFreeBytes: known?.diskFreeBytes,
    diskFullInMs: known?.diskFullInMs,
    memoryBytes: known?.memoryBytes,
    cpu: known?.cpu,
    eventLoopDelayMs: known?.eventLoopDelayMs,
    syncMs: known?.syncMs,
    streams: known?.streams,
    ...(message.store && { store: message.store }),
    ...(message.verification && { verification: verificationOf(message.verification) }),
  };
}

const verificationOf = ({ running, last, ...rest }: VerificationStatusMessage): VerificationStatus => ({
  ...(running && { running }),
  ...(last && { last }),
  ...rest,
});

const problemOf = ({ severity, nodeId, topic, group, kafka, display, ...rest }: ProblemMessage): Problem => ({
  ...rest,
  ...(display && { display }),
  ...(kafka && { kafka }),
  severity: severity === ProblemSeverityCode.critical ? "critical" : "warning",
  nodeId: nodeId === 0 ? undefined : nodeId,
  topic: orUndefined(topic),
  group: orUndefined(group),
});

/** Copies the fields by name, because the protobuf decoder adds further properties for optional fields. @internal */
export function topicStatistics(message: TopicStatisticsMessage): TopicStatistics {
  const {
    topic,
    partitions,
    replicas,
    writeQuorum,
    readQuorum,
    logBytes,
    diskBytes,
    leaderlessPartitions,
    underReplicatedPartitions,
  } = message;
  const traffic = trafficOf(message.traffic);
  const tier = message.tier && { tier: message.tier };
  return {
    topic,
    partitions,
    replicas,
    writeQuorum,
    readQuorum,
    traffic,
    ...tier,
    ...(message.display && { display: message.display }),
    logBytes,
    diskBytes,
    leaderlessPartitions,
    underReplicatedPartitions,
  };
}

/** @internal */
export function partitionStatistics(message: PartitionStatisticsMessage): PartitionStatistics {
  const { partition, leaderNodeId, replicaNodeIds, reported, incompleteNodeIds } = message;
  const known = reported ? message : undefined;
  return {
    partition,
    leaderNodeId: leaderNodeId === 0 ? undefined : leaderNodeId,
    replicaNodeIds,
    ...(message.targetNodeIds.length > 0 && { targetNodeIds: message.targetNodeIds }),
    traffic: trafficOf(known?.traffic ?? null),
    logBytes: known?.logBytes,
    ...(message.tier && { tier: message.tier }),
    earliest: known?.logStartOffset,
    latest: known?.highWatermark,
    incompleteNodeIds,
  };
}

/** @internal */
export function groupStatistics(message: GroupStatisticsMessage): GroupStatistics {
  const { group, kafka, isFiltered, members, topics, lagRecords, lagMs, lagGrowth, recordsPerSecond, stalled } =
    message;
  return {
    group,
    ...(kafka && { kafka }),
    ...(message.protocol !== undefined && { protocol: message.protocol }),
    ...(isFiltered === true && { isFiltered }),
    members,
    topics,
    lagRecords,
    lagMs,
    lagGrowth,
    recordsPerSecond,
    stalled: stalled === null ? undefined : stalledPartition(stalled),
  };
}

/** @internal */
export function queueStatistics(message: QueueStatisticsMessage): QueueStatistics {
  const { topic, group, paused, unreportedPartitions, waiting, delayed, running, retrying, dead } = message;
  const { oldestWaitingMs, heldKeys, fullPartitions, workers, donePerSecond, failedPerSecond } = message;
  return {
    ...{ topic, group, paused, unreportedPartitions, waiting, delayed, running, retrying, dead },
    ...{ oldestWaitingMs, heldKeys, fullPartitions, workers, donePerSecond, failedPerSecond },
    ...(message.display && { display: message.display }),
  };
}

const stalledPartition = ({ memberId, clientId, ...rest }: StalledPartitionMessage): StalledPartition => ({
  ...rest,
  memberId: orUndefined(memberId),
  clientId: orUndefined(clientId),
});

/** @internal */
export const historyOf = ({ startMs, stepMs, series }: GetHistoryResponse): History => ({
  startMs,
  stepMs,
  series: Object.fromEntries(
    series.map(({ name, values }) => [name, values.map((value) => (Number.isNaN(value) ? undefined : value))]),
  ),
});
