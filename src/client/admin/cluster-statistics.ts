import { type BrokerStateName, brokerStateOfNumber } from "../../base/cluster/broker-state.ts";
import { type DiskHealth, diskHealthOfNumber } from "../../base/cluster/disk-health.ts";
import { hasListeners } from "../../base/cluster/listener-addresses.ts";
import type { VerificationStatus } from "../../base/cluster/verification-status.ts";
import type { DisplayName } from "../../base/topics/display-name.ts";
import type {
  BrokerStatisticsMessage,
  GetClusterStatisticsResponse,
  ProblemMessage,
  VerificationStatusMessage,
} from "../../wire/generated/messages.ts";
import { ProblemSeverityCode } from "../../wire/messages/statistics-messages.ts";
import type { CallLimits } from "../connection/calls.ts";
import type { StoreStatistics } from "./tier-statistics.ts";
import type { Traffic } from "./topic-statistics.ts";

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
  /** The name of the broker's machine. Missing if the broker names none: its machine is then `broker-ID`. */
  readonly machine?: string;
  /** Whether the broker has answered the request, or is reached by that broker or by one that reports to it. */
  readonly alive: boolean;
  /** `active`, `drained` or `leaving`. */
  readonly state: BrokerStateName;
  /** `healthy`, `full`, `hung` or `failing`. Missing if the broker is not connected. */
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
  /** The reading of all stored data. Missing if the broker has not reported it. */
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
  /** Only the problems with these values. */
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
  traffic: traffic ?? undefined,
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
    ...(message.machine && { machine: message.machine }),
    alive,
    state: brokerStateOfNumber(message.state) ?? "active",
    ...(diskHealth && { diskHealth }),
    httpAddress: message.httpAddress || undefined,
    release: known?.release,
    startedMs: known?.startedMs,
    traffic: known?.traffic ?? undefined,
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
  topic: topic || undefined,
  group: group || undefined,
});
