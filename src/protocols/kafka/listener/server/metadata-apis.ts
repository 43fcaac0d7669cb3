/** Metadata and DescribeCluster: the brokers, the topics and their leaders. */

import { maySee } from "../../../../base/call-context.ts";
import type { NodeId } from "../../../../base/ids.ts";
import { isCompanion } from "../../../../base/topics/companion-topic.ts";
import { shownLeader } from "../../../../core/cluster/shown-leader.ts";
import type { PartitionInfo, TopicInfo } from "../../../../core/cluster/view.ts";
import { checkReady } from "../../../../server/routing/topics.ts";
import { ZERO_UUID } from "../../protocol/empty-values.ts";
import { ErrorCode } from "../../protocol/error-codes.ts";
import {
  DescribeCluster,
  type DescribeClusterRequest,
  type DescribeClusterResponse,
} from "../../protocol/generated/describe-cluster.ts";
import { Metadata, type MetadataRequest, type MetadataResponse } from "../../protocol/generated/metadata.ts";
import { type KafkaCall, type KafkaEdge, type ServedApi, serve } from "./api.ts";
import { authorizedOperations } from "./authorized-operations.ts";
import { findNamedTopics } from "./find-named-topics.ts";

type TopicMetadata = NonNullable<MetadataResponse["topics"]>[number];

/** The `endpointType` of DescribeCluster that asks for brokers, and not for Kafka's separate controllers. */
const BROKER_ENDPOINTS = 1;
const CONTROLLER_ENDPOINTS = 2;
const FIRST_VERSION_WITH_NULL_NAMES = 12;
/** A stranded broker guesses another leader after this time, because the last one may be dead. */
const GUESS_MS = 1_000;

export const metadataApis = (edge: KafkaEdge): ServedApi[] => [
  serve(Metadata, (request, call) => metadata(edge, request, call)),
  serve(DescribeCluster, (request, call) => describeCluster(edge, request, call)),
];

async function metadata(edge: KafkaEdge, request: MetadataRequest, call: KafkaCall): Promise<MetadataResponse> {
  const { view } = edge.routing;
  checkReady(view);
  // Version 0 has no null list.
  const asked = call.version === 0 && request.topics?.length === 0 ? null : request.topics;
  const names = new Set(asked?.flatMap(({ name, topicId }) => (topicId === ZERO_UUID ? (name ?? []) : [])));
  const ids = new Set(asked?.flatMap(({ topicId }) => (topicId === ZERO_UUID ? [] : topicId)));
  const named = await findNamedTopics(edge, names, request.allowAutoTopicCreation, call);
  // A Kafka client sends nothing to a partition without a leader, and asks for the metadata of its topic instead.
  for (const found of named.values())
    if (typeof found !== "number")
      for (const { replicaSetId: id } of found.assignments) if (view.standIn?.(id) === undefined) view.seekLeader(id);
  // A leader that joins this list later counts as not available, so the response names only listed brokers.
  const brokers = brokersOf(edge);
  const reach = { listed: new Set(brokers.map(({ nodeId }) => nodeId)), isStranded: view.isStranded };
  const operationsOn = (name: string) =>
    request.includeTopicAuthorizedOperations && {
      topicAuthorizedOperations: authorizedOperations(call, "topic", name),
    };
  const refuse = (name: string, errorCode: number): TopicMetadata => ({
    name,
    errorCode,
    ...(errorCode !== ErrorCode.TOPIC_AUTHORIZATION_FAILED && operationsOn(name)),
  });
  const describe = (topic: TopicInfo): TopicMetadata => ({
    name: topic.name,
    topicId: topic.topicId,
    partitions: topic.assignments.map((partition) => describePartition(edge, partition, reach)),
    ...operationsOn(topic.name),
  });
  const noName = call.version >= FIRST_VERSION_WITH_NULL_NAMES ? null : "";
  const controllerId = controllerOf(edge);
  const lane = edge.routing.scheduler.of(call);
  const topics: TopicMetadata[] = [];
  await lane.each(named, ([name, found]) => {
    topics.push(typeof found === "number" ? refuse(name, found) : describe(found));
  });
  await lane.each(asked === null || ids.size > 0 ? view.topics() : [], (topic) => {
    // Clients match their patterns with this list, and would get the records of a companion early and twice.
    if ((asked === null ? isCompanion(topic.name) : !ids.has(topic.topicId)) || !maySee(call, "topic", topic.name))
      return;
    ids.delete(topic.topicId);
    topics.push(describe(topic));
  });
  for (const topicId of ids) topics.push({ name: noName, topicId, errorCode: ErrorCode.UNKNOWN_TOPIC_ID });
  return {
    brokers,
    clusterId: view.clusterId,
    controllerId,
    topics,
    ...(request.includeClusterAuthorizedOperations && {
      clusterAuthorizedOperations: clusterOperations(call),
    }),
  };
}

/** Only a leader knows which replicas are complete, so each connected replica counts as in sync. */
function describePartition(
  { routing: { view, clock } }: KafkaEdge,
  { partition, replicaSetId, replicas }: PartitionInfo,
  { listed, isStranded }: { readonly listed: ReadonlySet<NodeId>; readonly isStranded: boolean },
) {
  const leader = shownLeader(view, replicaSetId);
  const replicaNodes = replicas.map(({ nodeId }) => nodeId);
  const offlineReplicas = replicaNodes.filter((nodeId) => !view.isAlive(nodeId));
  // KafkaJS discards an answer with a missing leader, and would never learn of a broker that knows better. A replica
  // that does not lead refuses the client, which then asks again.
  const guess = isStranded
    ? offlineReplicas[Math.floor(clock.monotonicMs() / GUESS_MS) % offlineReplicas.length]
    : undefined;
  const leaderId = leader?.nodeId ?? guess;
  const isReachable = leaderId !== undefined && listed.has(leaderId);
  return {
    errorCode: isReachable ? ErrorCode.NONE : ErrorCode.LEADER_NOT_AVAILABLE,
    partitionIndex: partition,
    leaderId: isReachable ? leaderId : -1,
    leaderEpoch: leader?.term ?? -1,
    replicaNodes,
    isrNodes: replicaNodes.filter((nodeId) => view.isAlive(nodeId)),
    offlineReplicas,
  };
}

function describeCluster(edge: KafkaEdge, request: DescribeClusterRequest, call: KafkaCall): DescribeClusterResponse {
  if (request.endpointType !== BROKER_ENDPOINTS) {
    return {
      errorCode:
        ErrorCode[
          request.endpointType === CONTROLLER_ENDPOINTS ? "MISMATCHED_ENDPOINT_TYPE" : "UNSUPPORTED_ENDPOINT_TYPE"
        ],
      errorMessage: "Quire has no separate controllers; use --bootstrap-server",
    };
  }
  return {
    errorMessage: null,
    clusterId: edge.routing.view.clusterId,
    controllerId: controllerOf(edge),
    brokers: brokersOf(edge).map(({ nodeId, ...broker }) => ({ brokerId: nodeId, ...broker })),
    ...(request.includeClusterAuthorizedOperations && {
      clusterAuthorizedOperations: clusterOperations(call),
    }),
  };
}

/** As in Kafka, a user who may not describe the cluster learns of no operation. */
const clusterOperations = (call: KafkaCall): number =>
  call.permissions?.allows({ operation: "describe", resource: "cluster", name: "" }) === false
    ? 0
    : authorizedOperations(call, "cluster", "");

const brokersOf = (edge: KafkaEdge) =>
  edge.routing.view.brokers().flatMap(({ nodeId, rack }) => {
    const address = edge.addressOf(nodeId);
    return address === undefined ? [] : [{ nodeId, ...address, rack: rack === "" ? null : rack }];
  });

/** Clients send their changes to this broker. Every broker can forward them. */
function controllerOf(edge: KafkaEdge): NodeId {
  const { controller, self } = edge.routing.view;
  return controller !== undefined && edge.addressOf(controller) !== undefined ? controller : self;
}
