/** Checks and converts the requests of `AdminService` that create and change topics. */

import { limits } from "../base/limits.js";
import type { Cleanup } from "../base/topics/cleanup.js";
import { describeBounds, isWithin, topicBounds } from "../base/topics/number-bounds.js";
import type { TimestampType } from "../base/topics/timestamp-type.js";
import type { TopicChange, TopicRequest, TopicSettings } from "../core/cluster/view.js";
import type {
  CreateTopicRequest,
  TopicMessage,
  TopicSettingsMessage,
  UpdateTopicRequest,
} from "../wire/generated/messages.js";
import { cleanupFrom, FlushMode, timestampTypeFrom } from "../wire/messages/admin-messages.js";
import { kafkaConfigsFrom, type NumericSetting, settingFields } from "./topic-messages.js";
import { count, integer, refuseField, required, topicName } from "./validate.js";

type Mutable<T> = { -readonly [Key in keyof T]: T[Key] };

const numericSettings = Object.keys(settingFields) as NumericSetting[];

/**
 * Checks each field on its own. The controller checks whether the fields fit together.
 *
 * @throws QuireError INVALID_FIELD, INVALID_NAME
 */
export function parseCreateTopic(request: CreateTopicRequest): TopicRequest {
  const topic = required(request.topic, "topic");
  const partitions = given(topic.partitions, "topic.partitions", limits.partitionsPerTopic);
  const replicas = given(topic.replicas, "topic.replicas", limits.replicasPerPartition);
  const writeQuorum = given(topic.writeQuorum, "topic.write_quorum", limits.replicasPerPartition);
  const readQuorum = given(topic.readQuorum, "topic.read_quorum", limits.replicasPerPartition);
  return {
    name: topicName(topic.name, "topic.name"),
    ...(partitions !== undefined && { partitions }),
    ...(replicas !== undefined && { replicas }),
    ...(writeQuorum !== undefined && { writeQuorum }),
    ...(readQuorum !== undefined && { readQuorum }),
    ...(topic.settings !== null && { settings: parseSettings(topic.settings) }),
    ...(request.validateOnly && { validateOnly: true }),
  };
}

/** Returns undefined for 0, which selects the default. */
const given = (value: number, field: string, max: number): number | undefined =>
  value === 0 ? undefined : integer(value, field, 1, max);

function parseSettings(message: TopicSettingsMessage): Partial<TopicSettings> {
  const settings: Partial<Mutable<TopicSettings>> = {};
  for (const key of numericSettings) {
    const value = message[key];
    if (value !== undefined) settings[key] = checkSetting(key, value);
  }
  if (message.flushMode !== FlushMode.unspecified) settings.flush = flushMode(message.flushMode);
  if (message.cleanup !== 0) settings.cleanup = cleanup(message.cleanup);
  if (message.tiered !== undefined) settings.tiered = message.tiered;
  if (message.timestampType !== 0) settings.timestampType = timestampType(message.timestampType);
  return { ...settings, ...kafkaConfigsFrom(message) };
}

function checkSetting(key: NumericSetting, value: number): number {
  const bounds = topicBounds[key];
  if (!isWithin(value, bounds))
    refuseField(
      `topic.settings.${settingFields[key]}`,
      `is ${value}`,
      `it must be a whole number, ${describeBounds(bounds)}`,
    );
  return value;
}

function flushMode(value: number): TopicSettings["flush"] {
  if (value === FlushMode.batch) return "batch";
  if (value === FlushMode.interval) return "interval";
  return refuseField(
    "topic.settings.flush_mode",
    `is ${value}, which this broker does not know`,
    "use 1 (batch) or 2 (interval)",
  );
}

const cleanup = (value: number): Cleanup =>
  cleanupFrom(value) ??
  refuseField(
    "topic.settings.cleanup",
    `is ${value}, which this broker does not know`,
    "use 1 (delete), 2 (compact) or 3 (both)",
  );

const timestampType = (value: number): TimestampType =>
  timestampTypeFrom(value) ??
  refuseField(
    "topic.settings.timestamp_type",
    `is ${value}, which this broker does not know`,
    "use 1 (create) or 2 (append)",
  );

const settingOfPath = new Map<string, NumericSetting>(
  numericSettings.map((key) => [`settings.${settingFields[key]}`, key]),
);
const paths = [
  "partitions",
  "replicas",
  "write_quorum",
  "read_quorum",
  "settings.flush_mode",
  "settings.cleanup",
  ...settingOfPath.keys(),
  "settings.tiered",
  "settings.timestamp_type",
  "settings.kafka_configs",
  "keep_order",
];

/** Returns the changes to the fields that the update mask names. @throws QuireError INVALID_FIELD, INVALID_NAME */
export function parseUpdateTopic(request: UpdateTopicRequest): { name: string; change: TopicChange } {
  const topic = required(request.topic, "topic");
  const name = topicName(topic.name, "topic.name");
  const mask = required(request.updateMask, "update_mask").paths;
  count(mask, "update_mask.paths", 1, paths.length);
  const change: Mutable<TopicChange> & { settings: Partial<Mutable<TopicSettings>> } = { settings: {} };
  for (const path of mask) if (path !== "keep_order") changeOne(change, path, topic);
  return { name, change: { ...change, ...parseGrowth(request, mask) } };
}

function parseGrowth({ keepOrder, fences }: UpdateTopicRequest, mask: readonly string[]): TopicChange {
  if (!keepOrder) return fences.length === 0 ? {} : refuseField("fences", "is set without keep_order", "set both");
  for (const path of ["partitions", "keep_order"])
    if (!mask.includes(path)) refuseField("update_mask.paths", `lacks ${path}`, "name it if keep_order is set");
  count(fences, "fences", 0, limits.partitionsPerTopic);
  for (const fence of fences) integer(fence, "fences", 0, Number.MAX_SAFE_INTEGER);
  return { keepOrder, ...(fences.length > 0 && { fences }) };
}

function changeOne(
  change: Mutable<TopicChange> & { settings: Partial<Mutable<TopicSettings>> },
  path: string,
  topic: TopicMessage,
): void {
  switch (path) {
    case "partitions":
      change.partitions = integer(topic.partitions, "topic.partitions", 1, limits.partitionsPerTopic);
      return;
    case "replicas":
      change.replicas = integer(topic.replicas, "topic.replicas", 1, limits.replicasPerPartition);
      return;
    case "write_quorum":
      change.writeQuorum = integer(topic.writeQuorum, "topic.write_quorum", 1, limits.replicasPerPartition);
      return;
    case "read_quorum":
      change.readQuorum = integer(topic.readQuorum, "topic.read_quorum", 1, limits.replicasPerPartition);
      return;
    case "settings.flush_mode":
      change.settings.flush = flushMode(topic.settings?.flushMode ?? 0);
      return;
    case "settings.tiered":
      change.settings.tiered = required(topic.settings?.tiered, "topic.settings.tiered");
      return;
    case "settings.timestamp_type":
      change.settings.timestampType = timestampType(topic.settings?.timestampType ?? 0);
      return;
    case "settings.kafka_configs":
      Object.assign(change.settings, kafkaConfigsFrom(topic.settings ?? {}));
      return;
    case "settings.cleanup":
      change.settings.cleanup = cleanup(topic.settings?.cleanup ?? 0);
      return;
  }
  const key = settingOfPath.get(path);
  if (key === undefined)
    refuseField(
      "update_mask.paths",
      `has ${JSON.stringify(path.slice(0, 100))}, which cannot be updated`,
      `use ${paths.join(", ")}`,
    );
  change.settings[key] = checkSetting(key, required(topic.settings?.[key], `topic.${path}`));
}
