/** Converts the cluster view to messages. */

import { limits } from "../base/limits.ts";
import { shownLeader } from "../core/cluster/shown-leader.ts";
import type { ClusterView, PartitionInfo, TopicInfo } from "../core/cluster/view.ts";
import type {
  BrokerMetadataMessage,
  ClientLimitsMessage,
  MetadataMessage,
  PartitionMessage,
  PartitionMetadataMessage,
  TopicMetadataMessage,
  WatchMetadataResponse,
  WatchMetadataResponseTopicPartitions,
} from "../wire/generated/messages.ts";
import { growthMessages } from "../wire/messages/admin-messages.ts";
import type { Init } from "../wire/messages/messages.ts";
import type { EdgeLimits } from "./edge.ts";
import { bytesOfTopic, type TopicPage } from "./metadata-pages.ts";

export const brokerMetadata = (view: ClusterView): BrokerMetadataMessage[] =>
  view.brokers().map(({ nodeId, address, rack }) => ({ nodeId, address, rack, alive: view.isAlive(nodeId) }));

export const topicMetadata = (view: ClusterView, topic: TopicInfo): TopicMetadataMessage => ({
  name: topic.name,
  topicId: topic.topicId,
  partitions: topic.assignments.map((partition) => partitionMetadata(view, partition)),
  batchBytesMax: topic.settings.batchBytesMax,
  growths: growthMessages(topic.growths),
  ...(topic.settings.recordBytesMax !== undefined && { recordBytesMax: topic.settings.recordBytesMax }),
});

export const partitionMetadata = (
  view: ClusterView,
  partition: PartitionInfo,
): PartitionMetadataMessage & Init<PartitionMessage> => {
  const leader = shownLeader(view, partition.replicaSetId);
  return {
    partition: partition.partition,
    leaderNodeId: leader?.nodeId ?? 0,
    term: leader?.term ?? 0,
    replicaNodeIds: partition.replicas.map(({ nodeId }) => nodeId),
  };
};

/**
 * Returns the controller from which this broker gets its metadata, or 0. Clients leave a broker without one, because
 * its metadata goes out of date.
 */
export const followedController = (view: ClusterView): number => (view.hasLostMetadata ? 0 : (view.controller ?? 0));

/** Returns a message with the brokers, the limits and a page of topics. */
export function metadata(
  view: ClusterView,
  { topics, next }: Pick<TopicPage, "topics" | "next">,
  edgeLimits: EdgeLimits,
): MetadataMessage {
  return {
    clusterId: view.clusterId,
    controllerNodeId: followedController(view),
    brokers: brokerMetadata(view),
    topics: topics.map((topic) => topicMetadata(view, topic)),
    limits: clientLimits(edgeLimits),
    answeredByNodeId: view.self,
    moreTopics: next !== undefined,
    featureLevel: view.featureLevel,
  };
}

/** The parts of the cluster metadata that a message describes. */
export interface MetadataParts {
  /** The names of topics that are described with all their partitions. Deleted topics may be among them. */
  readonly topics: Iterable<string>;
  /** Single partitions of other topics, by topic name. */
  readonly leaders: Iterable<readonly [topic: string, partitions: readonly number[]]>;
  readonly brokers: boolean;
}

/** Returns the maximum size of the topics and partitions in a message. */
export function bytesOfParts(view: ClusterView, { topics, leaders }: Omit<MetadataParts, "brokers">): number {
  let bytes = 0;
  const deleted = { topicId: "", partitions: 0, replicas: 0 };
  for (const name of topics) bytes += bytesOfTopic(view.topic(name) ?? { name, ...deleted });
  for (const [name, { length }] of leaders)
    bytes += bytesOfTopic({ name, ...deleted, ...view.topic(name), partitions: length });
  return bytes;
}

/**
 * Returns a message with the present state of `parts`, and the maximum size of the topics and partitions in this
 * message.
 */
export function metadataDelta(
  view: ClusterView,
  parts: MetadataParts,
): { message: Init<WatchMetadataResponse>; bytes: number } {
  const topics: TopicMetadataMessage[] = [];
  const deletedTopics: string[] = [];
  const partitions: WatchMetadataResponseTopicPartitions[] = [];
  for (const name of parts.topics) {
    const topic = view.topic(name);
    if (topic === undefined) deletedTopics.push(name);
    else topics.push(topicMetadata(view, topic));
  }
  for (const [name, numbers] of parts.leaders) {
    const topic = view.topic(name);
    if (topic === undefined) continue;
    const changed = numbers.flatMap((partition) => topic.assignments[partition] ?? []);
    partitions.push({
      topic: name,
      topicId: topic.topicId,
      partitions: changed.map((partition) => partitionMetadata(view, partition)),
    });
  }
  const brokers = parts.brokers ? brokerMetadata(view) : [];
  const delta = {
    brokers,
    topics,
    deletedTopics,
    controllerNodeId: followedController(view),
    partitions,
    featureLevel: view.featureLevel,
  };
  return { message: { change: "delta", delta }, bytes: bytesOfParts(view, parts) };
}

const clientLimits = ({ recordBytesMax, batchBytesMax }: EdgeLimits): ClientLimitsMessage => ({
  recordBytesMax,
  batchBytesMax,
  requestBytesMax: limits.requestBytes,
});
