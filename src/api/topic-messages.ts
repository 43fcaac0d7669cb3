/** Converts topics to messages and back. */

import { QuireError } from "../base/errors.js";
import { nodeId, term } from "../base/ids.js";
import { compactionOf } from "../base/topics/cleanup.js";
import type { TopicChange, TopicRequest, TopicSettings } from "../core/cluster/view.js";
import type { TopicDescription } from "../server/routing/request-types.js";
import type {
  CreateTopicRequest,
  TopicMessage,
  TopicSettingsMessage,
  UpdateTopicRequest,
} from "../wire/generated/messages.js";
import {
  cleanupFrom,
  cleanupNumber,
  FlushMode,
  growthMessages,
  growthsFrom,
  timestampTypeFrom,
  timestampTypeNumber,
} from "../wire/messages/admin-messages.js";
import type { Init } from "../wire/messages/messages.js";

export type NumericSetting = Exclude<
  keyof TopicSettings,
  "flush" | "cleanup" | "tiered" | "timestampType" | "kafkaConfigs"
>;

/** The names of the numeric settings in admin.proto. */
export const settingFields: Readonly<Record<NumericSetting, string>> = {
  retentionMs: "retention_ms",
  retentionBytes: "retention_bytes",
  segmentBytes: "segment_bytes",
  segmentAgeMs: "segment_age_ms",
  flushIntervalMs: "flush_interval_ms",
  batchBytesMax: "batch_bytes_max",
  recordBytesMax: "record_bytes_max",
  compactionLagMs: "compaction_lag_ms",
  tombstoneRetentionMs: "tombstone_retention_ms",
  localRetentionMs: "local_retention_ms",
  localRetentionBytes: "local_retention_bytes",
};

export const topicMessage = (topic: TopicDescription): Init<TopicMessage> => ({
  name: topic.name,
  topicId: topic.topicId,
  partitions: topic.partitions,
  replicas: topic.replicas,
  writeQuorum: topic.writeQuorum,
  readQuorum: topic.readQuorum,
  settings: settingsMessage({ ...topic.settings, ...compactionOf(topic.settings) }),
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
  const cleanup = cleanupFrom(settings?.cleanup);
  const timestampType = timestampTypeFrom(settings?.timestampType);
  return {
    name: message.name,
    topicId: message.topicId,
    partitions: message.partitions,
    replicas: message.replicas,
    writeQuorum: message.writeQuorum,
    readQuorum: message.readQuorum,
    settings: {
      retentionMs: settings?.retentionMs ?? 0,
      retentionBytes: settings?.retentionBytes ?? 0,
      segmentBytes: settings?.segmentBytes ?? 0,
      segmentAgeMs: settings?.segmentAgeMs ?? 0,
      flush: settings?.flushMode === FlushMode.interval ? "interval" : "batch",
      flushIntervalMs: settings?.flushIntervalMs ?? 0,
      batchBytesMax: settings?.batchBytesMax ?? 0,
      ...(settings?.recordBytesMax !== undefined && { recordBytesMax: settings.recordBytesMax }),
      ...(cleanup !== undefined && { cleanup }),
      ...(settings?.compactionLagMs !== undefined && { compactionLagMs: settings.compactionLagMs }),
      ...(settings?.tombstoneRetentionMs !== undefined && { tombstoneRetentionMs: settings.tombstoneRetentionMs }),
      ...tieringFrom(settings ?? {}),
      ...(timestampType !== undefined && { timestampType }),
      ...kafkaConfigsFrom(settings ?? {}),
    },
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

const tieringFrom = ({
  tiered,
  localRetentionMs,
  localRetentionBytes,
}: Partial<TopicSettingsMessage>): Partial<TopicSettings> => ({
  ...(tiered !== undefined && { tiered }),
  ...(localRetentionMs !== undefined && { localRetentionMs }),
  ...(localRetentionBytes !== undefined && { localRetentionBytes }),
});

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
  topic: { ...topic, ...(settings !== undefined && { settings: settingsMessage(settings) }) },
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
  if (settings.flush !== undefined) paths.push("settings.flush_mode");
  if (settings.cleanup !== undefined) paths.push("settings.cleanup");
  if (settings.tiered !== undefined) paths.push("settings.tiered");
  if (settings.timestampType !== undefined) paths.push("settings.timestamp_type");
  if (settings.kafkaConfigs !== undefined) paths.push("settings.kafka_configs");
  for (const key of Object.keys(settingFields) as NumericSetting[])
    if (settings[key] !== undefined) paths.push(`settings.${settingFields[key]}`);
  return { topic: { name, ...numbers, settings: settingsMessage(settings) }, updateMask: { paths }, keepOrder, fences };
}

const flushModes = { batch: FlushMode.batch, interval: FlushMode.interval } as const;

function settingsMessage({
  flush,
  cleanup,
  timestampType,
  kafkaConfigs = {},
  ...numbers
}: Partial<TopicSettings>): Init<TopicSettingsMessage> {
  return {
    ...numbers,
    flushMode: flush === undefined ? FlushMode.unspecified : flushModes[flush],
    cleanup: cleanupNumber(cleanup),
    timestampType: timestampTypeNumber(timestampType),
    kafkaConfigs: Object.entries(kafkaConfigs).map(([name, value]) => (value === null ? { name } : { name, value })),
  };
}
