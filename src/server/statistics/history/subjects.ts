/** The subjects that have a history: the cluster, its brokers, topics, consumer groups and queue groups. */
import type { NodeId } from "../../../base/ids.ts";
import { limits } from "../../../base/limits.ts";
import type { GroupInfo } from "../../../core/cluster/group-info.ts";
import type { QueueGroupInfo } from "../../../core/cluster/queue-info.ts";
import type { TopicInfo } from "../../../core/cluster/view.ts";
import type { Traffic } from "../../../core/links/broker-report.ts";
import { KAFKA_BEGUN_AFTER } from "../group-facts.ts";
import type { GroupProgress } from "../group-progress.ts";
import type { QueueProgress } from "../queue-progress.ts";
import type { BrokerState, Snapshot, TopicState } from "../snapshot.ts";
import { bytesOfTraffic } from "../traffic.ts";

/** Says which values of the subjects of one kind are recorded. `State` is the present state of a subject. */
export interface SubjectKind<State> {
  /** The maximum number of subjects that have a history. */
  readonly max: number;
  /**
   * The names of the quantities, which `GetHistory` returns (statistics.proto). Brokers exchange their values without
   * the names, so a new quantity must be the last one.
   */
  readonly quantities: readonly string[];
  /** Returns the key of a subject. A topic or group that was deleted and created again has another key. */
  readonly keyOf: (state: State) => string;
  /** Returns the values of the quantities. NaN means unknown. */
  readonly valuesOf: (state: State) => readonly number[];
  /** If there are too many subjects, those with the highest ranks have a history. */
  readonly rankOf: (state: State) => number;
  /** Whether a subject can be missing from a snapshot although it exists. Default: no. */
  readonly mayBeUnreported?: (key: string) => boolean;
}

export type GroupName = Pick<GroupInfo, "name" | "begunAfter">;

const TRAFFIC = ["records_in", "bytes_in", "records_out", "bytes_out"];
const UNKNOWN_TRAFFIC: Traffic = {
  recordsIn: Number.NaN,
  bytesIn: Number.NaN,
  recordsOut: Number.NaN,
  bytesOut: Number.NaN,
};

const trafficValues = ({ recordsIn, bytesIn, recordsOut, bytesOut } = UNKNOWN_TRAFFIC): readonly number[] => [
  recordsIn,
  bytesIn,
  recordsOut,
  bytesOut,
];
const topicKey = ({ topicId }: TopicInfo): string => topicId;
const groupKey = ({ name, begunAfter }: GroupName): string => `${begunAfter} ${name}`;

const cluster: SubjectKind<Snapshot> = {
  max: 1,
  quantities: TRAFFIC,
  keyOf: () => "",
  valuesOf: ({ traffic }) => trafficValues(traffic),
  rankOf: () => 0,
};

const broker: SubjectKind<BrokerState> = {
  max: limits.brokersPerCluster,
  quantities: [...TRAFFIC, "disk_free_bytes", "memory_bytes", "cpu", "event_loop_delay_ms", "sync_ms"],
  keyOf: ({ info }) => String(info.nodeId),
  valuesOf: ({ traffic, report }) => {
    const resources = [
      report?.diskFreeBytes,
      report?.memoryBytes,
      report?.cpu,
      report?.eventLoopDelayMs,
      report?.syncMs,
    ];
    return [...trafficValues(traffic), ...resources.map((value) => value ?? Number.NaN)];
  },
  rankOf: () => 0,
};

const topic: SubjectKind<TopicState> = {
  max: 1_000,
  quantities: [...TRAFFIC, "log_bytes"],
  keyOf: (state) => topicKey(state.topic),
  valuesOf: ({ traffic, ledBytes = Number.NaN }) => [...trafficValues(traffic), ledBytes],
  rankOf: ({ traffic }) => (traffic === undefined ? 0 : bytesOfTraffic(traffic)),
};

const group: SubjectKind<GroupProgress> = {
  max: 1_000,
  quantities: ["lag_records", "lag_ms"],
  keyOf: (progress) => groupKey(progress.group.info),
  valuesOf: ({ lagRecords = Number.NaN, lagMs = Number.NaN }) => [lagRecords, lagMs],
  rankOf: ({ lagMs = 0 }) => lagMs,
  // Only the report of its coordinator names a Kafka group.
  mayBeUnreported: (key) => key.startsWith(groupKey({ name: "", begunAfter: KAFKA_BEGUN_AFTER })),
};

const queue: SubjectKind<QueueProgress> = {
  max: 1_000,
  quantities: ["done", "failed", "waiting"],
  keyOf: ({ info }) => String(info.id),
  valuesOf: ({ donePerSecond = Number.NaN, failedPerSecond = Number.NaN, waiting, unreportedPartitions }) => [
    donePerSecond,
    failedPerSecond,
    unreportedPartitions === 0 ? waiting : Number.NaN,
  ],
  rankOf: ({ donePerSecond = 0, failedPerSecond = 0 }) => donePerSecond + failedPerSecond,
};

export const subjectKinds = { cluster, broker, topic, group, queue } as const;

/** Identifies a subject. */
export interface Subject {
  readonly kind: keyof typeof subjectKinds;
  readonly key: string;
}

export const clusterSubject: Subject = { kind: "cluster", key: "" };
export const brokerSubject = (nodeId: NodeId): Subject => ({ kind: "broker", key: String(nodeId) });
export const topicSubject = (info: TopicInfo): Subject => ({ kind: "topic", key: topicKey(info) });
export const groupSubject = (info: GroupName): Subject => ({ kind: "group", key: groupKey(info) });
export const queueSubject = ({ id }: QueueGroupInfo): Subject => ({ kind: "queue", key: String(id) });
