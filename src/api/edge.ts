import type { QuireError } from "../base/errors.ts";
import type { Logger } from "../base/ports.ts";
import type { DiskLimits } from "../core/cluster/balance/disk-limits.ts";
import type { CompletenessSurvey } from "../core/cluster/completeness-survey.ts";
import { shownLeader } from "../core/cluster/shown-leader.ts";
import type { ClusterView, PartitionLeader, TopicPartition } from "../core/cluster/view.ts";
import { answerOf } from "../server/listener/grpc/answer-of.ts";
import type { CallLimits } from "../server/listener/grpc/limit-calls.ts";
import type { LocalConnections } from "../server/routing/connections.ts";
import type { EdgeMetrics } from "../server/routing/edge-metrics.ts";
import type { LocalLoad } from "../server/routing/load.ts";
import type { Routing } from "../server/routing/routing.ts";
import type { Audit } from "../server/security/audit.ts";
import type { Statistics } from "../server/statistics/statistics.ts";
import type { RequestVerification } from "../server/verification/request-verification.ts";
import type { PartitionLeaderMessage, StatusMessage } from "../wire/messages/messages.ts";
import { toStatus } from "../wire/status.ts";
import type { BrokerCalls } from "./broker-calls.ts";
import type { KafkaGroupAdmin } from "./kafka-group-admin.ts";

export interface EdgeLimits extends CallLimits {
  readonly recordBytesMax: number;
  readonly batchBytesMax: number;
  readonly subscriptionsPerStreamMax: number;
  readonly streamHeartbeatMs: number;
}

/** The components of a broker that the public services use. */
export interface Edge extends Routing {
  readonly completeness: Pick<CompletenessSurvey, "ofTopic" | "ofCluster" | "quorumsOf">;
  readonly statistics: Pick<Statistics, "cluster" | "partitions" | "history" | "names">;
  /** Without it, this broker answers every request from its own view. */
  readonly brokerCalls?: BrokerCalls | undefined;
  /** Returns the brokers that accept this broker's connections, but do not connect to it. */
  readonly oneWayPeers?: (() => readonly number[]) | undefined;
  readonly diskLimits: DiskLimits;
  readonly connections: LocalConnections;
  readonly load: LocalLoad;
  readonly requestVerification: RequestVerification;
  readonly kafkaGroups?: KafkaGroupAdmin | undefined;
  readonly logger: Logger;
  /** For changes that the row of a method cannot recognise from the request alone. */
  readonly audit?: Audit | undefined;
  /** See `RpcServer.ping`. */
  readonly pingClient?: (address: string) => number | undefined;
  readonly metrics: EdgeMetrics;
  readonly limits: EdgeLimits;
}

const topicIdOf = (view: ClusterView, at: TopicPartition | undefined): string =>
  (at && view.topic(at.topic)?.topicId) ?? "";

/** Converts the leader of the partition `at` to a message that also contains the leader's address for clients. */
export const leaderMessage = (
  view: ClusterView,
  { nodeId, term }: PartitionLeader,
  at: TopicPartition | undefined,
): PartitionLeaderMessage => ({
  nodeId,
  address: view.broker(nodeId)?.address ?? "",
  term,
  topicId: topicIdOf(view, at),
});

/**
 * Returns the leader of a partition in this broker's cluster view. While the leader is unknown, the node id and the
 * term are 0.
 */
export function leaderOf(view: ClusterView, at: TopicPartition): PartitionLeaderMessage {
  const partition = view.partition(at);
  const leader = partition === undefined ? undefined : shownLeader(view, partition.replicaSetId);
  return leader === undefined ? { nodeId: 0, address: "", term: 0, topicId: "" } : leaderMessage(view, leader, at);
}

export const selfAsLeader = (view: ClusterView, term: number, at: TopicPartition): PartitionLeaderMessage => ({
  nodeId: view.self,
  address: view.broker(view.self)?.address ?? "",
  term,
  topicId: topicIdOf(view, at),
});

/**
 * Returns the leader that a NOT_LEADER error names in its details, or else the leader in this broker's cluster view.
 */
export function leaderAfter(error: QuireError, view: ClusterView, at: TopicPartition): PartitionLeaderMessage {
  const { leaderNodeId, leaderAddress, term } = error.details;
  if (error.reason !== "NOT_LEADER" || leaderNodeId === undefined) return leaderOf(view, at);
  return {
    nodeId: Number(leaderNodeId),
    address: String(leaderAddress ?? ""),
    term: Number(term ?? 0),
    topicId: topicIdOf(view, at),
  };
}

/** Converts the error of a refused part of a request to the one that the client receives, and counts the refusal. */
export function partRefused(thrown: unknown, edge: Pick<Edge, "clock" | "logger" | "metrics">): QuireError {
  const error = answerOf(thrown, edge);
  edge.metrics.refused(error);
  return error;
}

/** Returns the error for a refused part of a request, and the leader of the partition `at`. */
export function refused(
  edge: Edge,
  outcome: QuireError,
  at: TopicPartition | undefined,
): { leader: PartitionLeaderMessage | null; error: StatusMessage } {
  const error = partRefused(outcome, edge);
  return { leader: at === undefined ? null : leaderAfter(error, edge.view, at), error: toStatus(error) };
}
