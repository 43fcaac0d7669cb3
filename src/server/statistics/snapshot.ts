import { type Connectivity, connectivityOf, type Links } from "../../base/cluster/broken-links.ts";
import type { DiskHealth } from "../../base/cluster/disk-health.ts";
import type { NodeId } from "../../base/ids.ts";
import type { Sliced } from "../../base/scheduler/sliced.ts";
import { COORDINATOR_TOPIC, KAFKA_GROUPS_TOPIC, MQTT_TOPIC } from "../../base/topics/coordinator-topic.ts";
import type { TierSizes } from "../../base/topics/tier-sums.ts";
import type { GroupInfo } from "../../core/cluster/group-info.ts";
import type { QueueGroupInfo } from "../../core/cluster/queue-info.ts";
import type { BrokerInfo } from "../../core/cluster/view.ts";
import type { BrokerReport, GroupReport, Traffic } from "../../core/links/broker-report.ts";
import { type GroupFacts, groupKeyOf, kafkaGroupFacts } from "./group-facts.ts";
import { progressOf } from "./group-progress.ts";
import type { Placement } from "./placements.ts";
import type { QueueProgress } from "./queue-progress.ts";
import { QueueStates } from "./queue-states.ts";
import { TopicStates } from "./topic-states.ts";

/** A broker and its report. */
export interface BrokerState {
  readonly info: BrokerInfo;
  /** Whether the link to the broker is up. `Snapshot.connectivity` says whether the broker runs. */
  readonly isAlive: boolean;
  /** Known also without a report, because the links carry it. Default: `healthy`. */
  readonly diskHealth?: DiskHealth;
  /** Undefined if the broker did not report, for example because it is down or silent. */
  readonly report: BrokerReport | undefined;
  /**
   * The time since which the broker is connected, but does not answer, in milliseconds since 1970. Undefined if it
   * answers.
   */
  readonly silentSinceMs: number | undefined;
  readonly traffic: Traffic | undefined;
}

/** A topic with what its brokers report. */
export interface TopicState extends Placement {
  /** Undefined while a leader does not report its traffic. */
  readonly traffic: Traffic | undefined;
  /** The size of the leaders' copies. Undefined while a leader does not report it. */
  readonly ledBytes: number | undefined;
  /** What the object store has of the partitions whose leaders report. */
  readonly tier?: TierSizes | undefined;
  /** The size of all replicas on the brokers that report. */
  readonly reportedBytes: number;
  /** Whether `reportedBytes` contains all replicas. */
  readonly isSizeKnown: boolean;
  /** The number of partitions with a replica whose broker is down or that lacks records. */
  readonly underReplicated: number;
  /** The number of partitions with a replica that lacks records although all their brokers are connected. */
  readonly incomplete: number;
  /** Whether the leaders of all partitions have reported. */
  readonly isReported: boolean;
}

/** A consumer group with the reports on its progress, one for each topic and reporting broker. */
export interface GroupState {
  readonly info: GroupFacts;
  readonly reports: readonly GroupReport[];
}

/** The state of the cluster at one time. */
export interface Snapshot {
  readonly measuredMs: number;
  /** The broker that made the snapshot. */
  readonly self: NodeId;
  /** Undefined if it is unknown or not connected. */
  readonly controller: NodeId | undefined;
  /** All brokers of the cluster, sorted by node id. */
  readonly brokers: readonly BrokerState[];
  readonly connectivity: Connectivity;
  /** All topics by name, sorted. */
  readonly topics: ReadonlyMap<string, TopicState>;
  /** The partitions that coordinate transactions, which are not in `topics`. Undefined before the first transaction. */
  readonly coordinators: Placement | undefined;
  /** The same for Kafka's groups. */
  readonly kafkaCoordinators: Placement | undefined;
  /** The same for MQTT sessions. */
  readonly mqttCoordinators: Placement | undefined;
  /** All consumer groups by `groupKeyOf`, sorted. */
  readonly groups: ReadonlyMap<string, GroupState>;
  /** All queue groups, sorted by topic and name. */
  readonly queues: readonly QueueProgress[];
  /** The traffic of the cluster. Undefined while a broker that leads partitions does not report its traffic. */
  readonly traffic: Traffic | undefined;
}

export interface SnapshotParts {
  readonly measuredMs: number;
  readonly self: NodeId;
  readonly controller: NodeId | undefined;
  readonly brokers: readonly Omit<BrokerState, "traffic">[];
  readonly placements: ReadonlyMap<string, Placement>;
  readonly groups: readonly GroupInfo[];
  readonly queues: readonly QueueGroupInfo[];
}

/**
 * Combines the reports of the brokers.
 *
 * @param earlier the parts that have made the previous snapshot, if its unchanged rows are to be used again
 */
export function* combine(
  parts: SnapshotParts,
  earlier = { topics: new TopicStates(), queues: new QueueStates() },
): Sliced<Snapshot> {
  const { measuredMs, self, controller, placements, groups } = parts;
  const { brokers: states, topics, traffic } = yield* earlier.topics.combine(parts);
  const progress = new Map<string, GroupReport[]>();
  for (const { report } of states) {
    for (const group of report?.groups ?? []) {
      progress.getOrInsert(group.group, []).push(group);
      yield;
    }
  }
  const groupStates = new Map<string, GroupState>();
  const own = groups.map((info): GroupState => ({ info, reports: progress.get(info.name) ?? [] }));
  for (const state of withKafkaGroups(own, states, placements)) {
    groupStates.set(groupKeyOf(state.info), state);
    // Computed here, where other work can run in between, because the problems and lists need the progress of all
    // groups at once.
    progressOf(state, { topics });
    yield;
  }
  return {
    measuredMs,
    self,
    controller,
    brokers: states,
    connectivity: connectivityIn(parts),
    topics,
    coordinators: placements.get(COORDINATOR_TOPIC),
    kafkaCoordinators: placements.get(KAFKA_GROUPS_TOPIC),
    mqttCoordinators: placements.get(MQTT_TOPIC),
    groups: groupStates,
    queues: yield* earlier.queues.combine(parts),
    traffic,
  };
}

/** Compares the links of the broker that makes the snapshot with those that the others report. */
export function connectivityIn({ self, brokers }: Pick<SnapshotParts, "self" | "brokers">): Connectivity {
  const known = new Set<number>(brokers.map(({ info }) => info.nodeId));
  const onlyKnown = (nodeIds: readonly number[] = []): number[] => nodeIds.filter((nodeId) => known.has(nodeId));
  const alive = brokers.flatMap(({ info, isAlive }) => (isAlive && info.nodeId !== self ? info.nodeId : []));
  const reports = new Map<number, Links>();
  for (const { info, report } of brokers) {
    const connected = info.nodeId === self ? alive : report?.links?.connectedNodeIds;
    if (connected === undefined) continue;
    const oneWayNodeIds = onlyKnown(report?.links?.oneWayNodeIds);
    reports.set(info.nodeId, { connectedNodeIds: onlyKnown(connected), oneWayNodeIds });
  }
  return connectivityOf(reports);
}

function withKafkaGroups(
  own: readonly GroupState[],
  brokers: readonly BrokerState[],
  placements: SnapshotParts["placements"],
): readonly GroupState[] {
  const reports = brokers.flatMap(({ report }) => report?.kafkaGroups ?? []);
  if (reports.length === 0) return own;
  const others = reports.map(
    (report): GroupState => ({ info: kafkaGroupFacts(report, placements), reports: report.topics }),
  );
  return [...own, ...others].sort((a, b) => (groupKeyOf(a.info) < groupKeyOf(b.info) ? -1 : 1));
}
