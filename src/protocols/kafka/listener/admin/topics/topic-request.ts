/** Converts what Kafka's clients say about new topics and partitions. */
import type { NodeId } from "../../../../../base/ids.ts";
import { limits } from "../../../../../base/limits.ts";
import { checkTopicName } from "../../../../../base/names.ts";
import type { TopicRequest } from "../../../../../core/cluster/view.ts";
import type { CreatableTopic } from "../../../protocol/generated/create-topics.ts";
import { KAFKA_INTERNAL_TOPICS } from "../../server/kafka-internal-topics.ts";
import { type ConfigEdit, ConfigOperation } from "../configs/config-change.ts";
import { keepingChangeOf } from "../configs/kept-configs.ts";
import { type ClusterDefaults, defaultState } from "../configs/topic-configs.ts";
import { refuse } from "../refusal.ts";

/** Asks for the default number of partitions or replicas. */
const DEFAULT = -1;

/** @throws QuireError for a request that the controller need not see */
export function topicRequestOf(topic: CreatableTopic, defaults: ClusterDefaults): TopicRequest {
  checkTopicName(topic.name);
  if (KAFKA_INTERNAL_TOPICS.has(topic.name)) {
    refuse(
      "INVALID_REQUEST",
      `${topic.name} is an internal topic of Kafka, which Quire does not have or need; leave it out`,
    );
  }
  const shape = topic.assignments.length === 0 ? countedShape(topic, defaults) : assignedShape(topic);
  const state = defaultState({ ...defaults, replicas: shape.replicas });
  const change = keepingChangeOf(editsOf(topic), { topic: state, defaults: state });
  return { name: topic.name, ...shape, ...change };
}

/** Unlike AlterConfigs, Kafka's CreateTopics takes the last value of a repeated name. */
export const editsOf = ({ configs }: CreatableTopic): ConfigEdit[] =>
  [...new Map(configs.map((config) => [config.name, config])).values()].map((config) => ({
    ...config,
    configOperation: ConfigOperation.set,
  }));

function countedShape({ numPartitions, replicationFactor }: CreatableTopic, defaults: ClusterDefaults) {
  const partitions = numPartitions === DEFAULT ? (defaults.partitions ?? 1) : numPartitions;
  const replicas = replicationFactor === DEFAULT ? defaults.replicas : replicationFactor;
  checkPartitionCount(partitions);
  if (replicas < 1 || replicas > limits.replicasPerPartition) {
    refuse(
      "INVALID_REPLICATION_FACTOR",
      `the replication factor is ${replicas}; use 1 to ${limits.replicasPerPartition}, or -1 for the default`,
    );
  }
  return { partitions, replicas };
}

function assignedShape({ numPartitions, replicationFactor, assignments }: CreatableTopic) {
  if (numPartitions !== DEFAULT || replicationFactor !== DEFAULT) {
    refuse(
      "INVALID_REQUEST",
      "the topic has assignments, and also a number of partitions or replicas; set these numbers to -1",
    );
  }
  const sorted = assignments.toSorted((a, b) => a.partitionIndex - b.partitionIndex);
  if (sorted.some(({ partitionIndex }, at) => partitionIndex !== at)) {
    refuse(
      "INVALID_REPLICA_ASSIGNMENT",
      `the assignments must name each of the partitions 0 to ${sorted.length - 1} once`,
    );
  }
  const replicas = sorted[0]?.brokerIds.length ?? 0;
  if (replicas < 1 || replicas > limits.replicasPerPartition) {
    refuse(
      "INVALID_REPLICA_ASSIGNMENT",
      `partition 0 has ${replicas} brokers; name 1 to ${limits.replicasPerPartition}`,
    );
  }
  checkPartitionCount(sorted.length);
  return { partitions: sorted.length, replicas, placements: placementsOf(sorted) };
}

/** The controller checks that the numbers are ids of brokers. */
export const placementsOf = (
  assignments: readonly { readonly brokerIds: readonly number[] }[],
): (readonly NodeId[])[] => assignments.map(({ brokerIds }) => brokerIds as readonly NodeId[]);

export function checkPartitionCount(partitions: number): void {
  if (partitions < 1 || partitions > limits.partitionsPerTopic) {
    refuse("INVALID_PARTITIONS", `the number of partitions is ${partitions}; use 1 to ${limits.partitionsPerTopic}`);
  }
}
