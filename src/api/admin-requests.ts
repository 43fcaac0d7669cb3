/** Checks and converts the requests of `AdminService` that create and change topics. */

import { limits } from "../base/limits.ts";
import { eitherOf, isNumeric } from "../base/settings/setting-row.ts";
import { describeBounds, isWithin } from "../base/topics/number-bounds.ts";
import { topicSettingRows } from "../base/topics/topic-settings.ts";
import type { TopicChange, TopicRequest, TopicSettings } from "../core/cluster/view.ts";
import type {
  CreateTopicRequest,
  TopicMessage,
  TopicSettingsMessage,
  UpdateTopicRequest,
} from "../wire/generated/messages.ts";
import { rawSetting, settingPath } from "../wire/messages/topic-settings-message.ts";
import { kafkaConfigsFrom } from "./topic-messages.ts";
import { count, integer, refuseField, required, topicName } from "./validate.ts";

type Mutable<T> = { -readonly [Key in keyof T]: T[Key] };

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

type NamedSetting = (typeof topicSettingRows)[number];

function parseSettings(message: TopicSettingsMessage): Partial<TopicSettings> {
  const isGiven = (row: NamedSetting): boolean => rawSetting(message, row) !== (row.kind === "choice" ? 0 : undefined);
  const entries = topicSettingRows.filter(isGiven).map((row) => [row.name, parseSetting(message, row)]);
  return { ...Object.fromEntries(entries), ...kafkaConfigsFrom(message) };
}

function parseSetting(message: TopicSettingsMessage | null, row: NamedSetting): unknown {
  const field = `topic.${settingPath(row)}`;
  const value = required(rawSetting(message, row), field);
  if (row.kind === "choice") {
    const known = eitherOf(
      row.choices,
      (word) => `${row.choices.indexOf(word) + 1} (${word.replace("compact-delete", "both")})`,
    );
    return (
      row.choices[Number(value) - 1] ??
      refuseField(field, `is ${value}, which this broker does not know`, `use ${known}`)
    );
  }
  if (isNumeric(row) && !isWithin(Number(value), row.bounds))
    refuseField(field, `is ${value}`, `it must be a whole number, ${describeBounds(row.bounds)}`);
  return value;
}

const settingOfPath = new Map(topicSettingRows.map((row) => [settingPath(row), row]));
const paths = [
  "partitions",
  "replicas",
  "write_quorum",
  "read_quorum",
  ...settingOfPath.keys(),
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

/** Returns the growth that a request asks for. */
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
    case "settings.kafka_configs":
      Object.assign(change.settings, kafkaConfigsFrom(topic.settings ?? {}));
      return;
  }
  const row = settingOfPath.get(path);
  if (row === undefined)
    refuseField(
      "update_mask.paths",
      `has ${JSON.stringify(path.slice(0, 100))}, which cannot be updated`,
      `use ${paths.join(", ")}`,
    );
  Object.assign(change.settings, { [row.name]: parseSetting(topic.settings, row) });
}
