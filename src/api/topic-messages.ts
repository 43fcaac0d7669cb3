/** Converts topics to messages and back. */

import { QuireError } from "../base/errors.ts";
import { nodeId, term } from "../base/ids.ts";
import { compactionOf } from "../base/topics/cleanup.ts";
import type { TopicChange, TopicRequest, TopicSettings } from "../core/cluster/view.ts";
import type { TopicDescription } from "../server/routing/request-types.ts";
import type {
  CreateTopicRequest,
  TopicMessage,
  TopicSettingsMessage,
  UpdateTopicRequest,
} from "../wire/generated/messages.ts";
import { growthMessages, growthsFrom } from "../wire/messages/admin-messages.ts";
import type { Init } from "../wire/messages/messages.ts";
import { settingPaths, settingsFrom, settingsMessage } from "../wire/messages/topic-settings-message.ts";

export const topicMessage = (topic: TopicDescription): Init<TopicMessage> => ({
  name: topic.name,
  topicId: topic.topicId,
  partitions: topic.partitions,
  replicas: topic.replicas,
  writeQuorum: topic.writeQuorum,
  readQuorum: topic.readQuorum,
  settings: withKafkaConfigs({ ...topic.settings, ...compactionOf(topic.settings) }),
  createdMs: topic.createdMs,
  version: topic.version,
  growths: growthMessages(topic.growths),
  partitionStates: topic.partitionStates.map(({ partition, leader, replicas, target }) => ({
    partition,
    leaderNodeId: leader?.nodeId ?? 0,
    term: leader?.term ?? 0,
    replicaNodeIds: replicas,
    targetNodeIds: target ?? [],
  })),
});

/** Converts a topic description from another broker. @throws QuireError INTERNAL if the description is missing */
export function topicFrom(message: TopicMessage | null): TopicDescription {
  if (message === null) throw new QuireError("INTERNAL", "the controller's answer lacks the topic");
  const { settings } = message;
  return {
    name: message.name,
    topicId: message.topicId,
    partitions: message.partitions,
    replicas: message.replicas,
    writeQuorum: message.writeQuorum,
    readQuorum: message.readQuorum,
    settings: { ...settingsFrom<TopicSettings>(settings), ...kafkaConfigsFrom(settings ?? {}) },
    createdMs: message.createdMs,
    version: message.version,
    ...growthsFrom(message.growths),
    partitionStates: message.partitionStates.map(
      ({ partition, leaderNodeId, term: leaderTerm, replicaNodeIds, targetNodeIds }) => ({
        partition,
        replicas: replicaNodeIds.map(nodeId),
        ...(targetNodeIds.length > 0 && { target: targetNodeIds.map(nodeId) }),
        leader: leaderNodeId === 0 ? undefined : { nodeId: nodeId(leaderNodeId), term: term(leaderTerm) },
      }),
    ),
  };
}

export const kafkaConfigsFrom = ({
  kafkaConfigs = [],
}: Partial<TopicSettingsMessage>): Pick<TopicSettings, "kafkaConfigs"> =>
  kafkaConfigs.length === 0
    ? {}
    : { kafkaConfigs: Object.fromEntries(kafkaConfigs.map(({ name, value }) => [name, value ?? null])) };

export const createTopicMessage = ({
  settings,
  validateOnly = false,
  ...topic
}: TopicRequest): Init<CreateTopicRequest> => ({
  topic: { ...topic, ...(settings !== undefined && { settings: withKafkaConfigs(settings) }) },
  validateOnly,
});

/** Returns a request whose update mask names the changed fields. */
export function updateTopicMessage(
  name: string,
  { settings = {}, keepOrder = false, fences = [], ...numbers }: TopicChange,
): Init<UpdateTopicRequest> {
  const paths: string[] = [];
  if (numbers.partitions !== undefined) paths.push("partitions");
  if (keepOrder) paths.push("keep_order");
  if (numbers.replicas !== undefined) paths.push("replicas");
  if (numbers.writeQuorum !== undefined) paths.push("write_quorum");
  if (numbers.readQuorum !== undefined) paths.push("read_quorum");
  paths.push(...settingPaths(settings));
  if (settings.kafkaConfigs !== undefined) paths.push("settings.kafka_configs");
  return {
    topic: { name, ...numbers, settings: withKafkaConfigs(settings) },
    updateMask: { paths },
    keepOrder,
    fences,
  };
}

const withKafkaConfigs = ({ kafkaConfigs = {}, ...settings }: Partial<TopicSettings>): Init<TopicSettingsMessage> => ({
  ...settingsMessage(settings),
  kafkaConfigs: Object.entries(kafkaConfigs).map(([name, value]) => (value === null ? { name } : { name, value })),
});
