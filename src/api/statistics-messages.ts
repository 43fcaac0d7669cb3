/** Converts statistics to messages. */

import type { Connectivity } from "../base/cluster/broken-links.ts";
import { brokerStateNumber } from "../base/cluster/broker-state.ts";
import { diskHealthNumber } from "../base/cluster/disk-health.ts";
import type { ReplicaSetId } from "../base/ids.ts";
import { prefetchedJobs } from "../core/broker/queues/prefetched-jobs.ts";
import { shownLeader } from "../core/cluster/shown-leader.ts";
import type { ClusterView, PartitionInfo } from "../core/cluster/view.ts";
import type { PartitionReport } from "../core/links/broker-report.ts";
import type { DisplayNames } from "../server/statistics/display-names.ts";
import type { GroupProgress, StalledAt } from "../server/statistics/group-progress.ts";
import { type Problem, severities } from "../server/statistics/problems/problem.ts";
import type { QueueProgress } from "../server/statistics/queue-progress.ts";
import type { BrokerState, TopicState } from "../server/statistics/snapshot.ts";
import type {
  BrokerStatisticsMessage,
  GroupStatisticsMessage,
  PartitionStatisticsMessage,
  ProblemMessage,
  QueueStatisticsMessage,
  StalledPartitionMessage,
  TopicStatisticsMessage,
} from "../wire/generated/messages.ts";
import type { Init } from "../wire/messages/messages.ts";
import { ProblemSeverityCode } from "../wire/messages/statistics-messages.ts";
import type { Edge } from "./edge.ts";

const TOPIC_NAMES_MAX = 100;

export const listedTopics = ({ topics }: GroupProgress): readonly string[] => topics.slice(0, TOPIC_NAMES_MAX);

export function brokerMessage(broker: BrokerState, { running }: Connectivity): Init<BrokerStatisticsMessage> {
  const { info, isAlive, report, traffic } = broker;
  const { nodeId, address, listeners, machine = "" } = info;
  const alive = running.has(nodeId);
  const state = brokerStateNumber(info.state ?? "active");
  const diskHealth = isAlive ? diskHealthNumber(broker.diskHealth ?? "healthy") : 0;
  if (report === undefined) return { nodeId, address, listeners, machine, state, diskHealth, alive };
  const {
    topics: _topics,
    groups: _groups,
    kafkaGroups: _kafka,
    queues: _queues,
    followers: _followers,
    links: _links,
    refusesRecords: _refuses,
    ...rest
  } = report;
  // Clients get these as problems.
  const {
    lacksTls: _tls,
    lacksLogins: _logins,
    certificates: _certificates,
    heldSchedules: _held,
    suspendedRoutes: _routes,
    stuckClients: _stuck,
    damagedFiles: _damaged,
    ...reported
  } = rest;
  return {
    ...reported,
    nodeId,
    address,
    listeners,
    machine,
    state,
    diskHealth,
    alive,
    reported: true,
    traffic,
    store: report.store?.counts,
  };
}

export const problemMessage = (problem: Problem, names: DisplayNames): Init<ProblemMessage> => ({
  ...problem,
  display: names.of(problem.topic ?? "", problem.kind.startsWith("QUEUE_") ? problem.group : undefined),
  severity: ProblemSeverityCode[severities[problem.kind]],
});

export const topicMessage = (state: TopicState): Init<TopicStatisticsMessage> => ({
  topic: state.topic.name,
  partitions: state.topic.partitions,
  replicas: state.topic.replicas,
  writeQuorum: state.topic.writeQuorum,
  readQuorum: state.topic.readQuorum,
  traffic: state.traffic,
  logBytes: state.ledBytes,
  diskBytes: state.isSizeKnown ? state.reportedBytes : undefined,
  tier: state.isReported ? state.tier : undefined,
  leaderlessPartitions: state.leaderless,
  underReplicatedPartitions: state.underReplicated,
});

/** @param report undefined if the leader does not report the partition */
export function partitionMessage(
  view: ClusterView,
  info: PartitionInfo,
  report: PartitionReport | undefined,
): Init<PartitionStatisticsMessage> {
  const nodeIds = info.replicas.map(({ nodeId }) => nodeId);
  const down = nodeIds.filter((nodeId) => !view.isAlive(nodeId));
  const known = {
    partition: info.partition,
    leaderNodeId: shownLeader(view, info.replicaSetId)?.nodeId ?? 0,
    parked: view.standIn?.(info.replicaSetId) !== undefined,
    replicaNodeIds: nodeIds,
    targetNodeIds: info.move?.target ?? [],
    incompleteNodeIds: nodeIds.filter((nodeId) => down.includes(nodeId) || report?.incompleteNodeIds.includes(nodeId)),
  };
  if (report === undefined) return known;
  const { recordsIn, bytesIn, recordsOut, bytesOut, logBytes, logStartOffset, highWatermark } = report;
  return {
    ...known,
    reported: true,
    traffic: { recordsIn, bytesIn, recordsOut, bytesOut },
    logBytes,
    tier: report.tier ?? undefined,
    logStartOffset,
    highWatermark,
  };
}

export function groupMessage(
  { view, statistics }: Pick<Edge, "view" | "statistics">,
  progress: GroupProgress,
): Init<GroupStatisticsMessage> {
  const { group, topics, lagRecords, lagMs, recordsPerSecond, stalled } = progress;
  // The history has no growth for single topics.
  const isWhole = group.reports.every(({ topic }) => topics.includes(topic));
  return {
    group: group.info.name,
    kafka: group.info.kafka !== undefined,
    ...(group.info.filter !== undefined && { isFiltered: true }),
    ...(group.info.protocol !== undefined && { protocol: group.info.protocol }),
    members: group.info.members.size,
    topics: listedTopics(progress),
    lagRecords,
    lagMs,
    lagGrowth: isWhole ? statistics.history.lagGrowth(group.info) : undefined,
    recordsPerSecond,
    stalled: stalled && stalledMessage(view, stalled, group.info),
  };
}

export const queueMessage = ({
  info,
  deadLetterAgeMs: _age,
  unusedSinceMs: _unused,
  concurrency,
  ...numbers
}: QueueProgress): Init<QueueStatisticsMessage> => ({
  ...numbers,
  prefetched: prefetchedJobs({ running: numbers.running, concurrency }),
  topic: info.topic,
  group: info.name,
  paused: info.settings.paused,
});

function stalledMessage(
  view: ClusterView,
  stalled: StalledAt,
  { owners, members }: GroupProgress["group"]["info"],
): Init<StalledPartitionMessage> {
  const id: ReplicaSetId | undefined = view.partition(stalled)?.replicaSetId;
  const memberId = id === undefined ? undefined : owners.get(id)?.memberId;
  return { ...stalled, memberId: memberId ?? "", clientId: members.get(memberId ?? "")?.clientId ?? "" };
}
