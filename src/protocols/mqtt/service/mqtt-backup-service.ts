/** The methods of BackupService for MQTT. */

import type { Edge } from "../../../api/edge.ts";
import { integer, offsetField, partitionNumber, refuseField, topicName } from "../../../api/validate.ts";
import { partitionOfKey } from "../../../base/algorithms/murmur2.ts";
import { type CallContext, maySee } from "../../../base/call-context.ts";
import { copyLimits } from "../../../base/records/copied-batch.ts";
import { MQTT_PARTITIONS } from "../../../base/topics/coordinator-topic.ts";
import type { TopicPartition } from "../../../core/cluster/view.ts";
import { checkReady } from "../../../server/routing/topics.ts";
import type * as messages from "../../../wire/generated/messages.ts";
import type { Empty, Init } from "../../../wire/messages/messages.ts";
import { mqttOf } from "../state/mappings/mqtt-mappings.ts";
import { checkPage } from "../state/sessions/backup/saved-rows.ts";
import * as retained from "./backup/retained-backup.ts";
import type { MqttParts } from "./mqtt-parts.ts";
import type { MqttRouting } from "./mqtt-routing.ts";

/** Answers from the view, because mirrors and the backups of other topics must work without a controller. */
export async function listSources(
  edge: Edge & MqttRouting<MqttParts>,
  request: messages.ListMqttSourcesRequest,
  context: CallContext,
): Promise<Init<messages.ListMqttSourcesResponse>> {
  checkReady(edge.view);
  const coordinators = request.withCoordinators ? await edge.mqtt.backup.uses() : [];
  const { version, topics } = mqttOf(edge.view);
  return { version, topics: topics.filter(({ topic }) => maySee(context, "topic", topic)), coordinators };
}

export async function exportRetained(
  edge: Edge & MqttRouting<MqttParts>,
  request: messages.ExportMqttRetainedRequest,
): Promise<Init<messages.ExportMqttRetainedResponse>> {
  return await retained.exportRetained(edge, parsePartition(request), request.after);
}

export async function restoreRetained(
  edge: Edge & MqttRouting<MqttParts>,
  request: messages.RestoreMqttRetainedRequest,
  context: CallContext,
): Promise<Init<messages.RestoreMqttRetainedResponse>> {
  const at = parsePartition(request);
  const range = request.replay && {
    from: offsetField(request.replay.from, "replay.from"),
    to: offsetField(request.replay.to, "replay.to"),
  };
  const skipped = request.records.length > 0 ? await retained.restoreRetained(edge, at, request.records, context) : 0;
  return {
    skipped,
    nextOffset: range
      ? await retained.replayRetained(edge, at, { ...range, onlyOffsets: request.onlyOffsets }, context)
      : 0,
  };
}

export async function exportSessions(
  edge: Edge & MqttRouting<MqttParts>,
  request: messages.ExportMqttSessionsRequest,
): Promise<Init<messages.ExportMqttSessionsResponse>> {
  return (await edge.mqtt.backup.export(parseCoordinator(request), request.pageToken)) ?? {};
}

export async function stageSessions(
  edge: Edge & MqttRouting<MqttParts>,
  request: messages.StageMqttSessionsRequest,
): Promise<Empty> {
  const coordinator = parseCoordinator(request);
  const origin = parseOrigin(request);
  const number = offsetField(request.number, "number");
  checkPage(request.page, (key) => partitionOfKey(Buffer.from(key), MQTT_PARTITIONS) === coordinator);
  await edge.mqtt.backup.stage(coordinator, origin, number, request.page);
  return {};
}

export async function restoreSessions(
  edge: Edge & MqttRouting<MqttParts>,
  request: messages.RestoreMqttSessionsRequest,
): Promise<Init<messages.RestoreMqttSessionsResponse>> {
  const topics = request.topics.map(({ savedTopicId, topic, endOffsets }, at) => ({
    savedTopicId: shortText(savedTopicId, `topics[${at}].saved_topic_id`),
    topic: topicName(topic, `topics[${at}].topic`),
    endOffsets: endOffsets.map((end) => offsetField(end, `topics[${at}].end_offsets`)),
  }));
  if (new Set(topics.map(({ topic }) => topic)).size < topics.length)
    refuseField("topics", "has a topic twice", "name each topic once");
  return { lost: await edge.mqtt.backup.restore(parseCoordinator(request), parseOrigin(request), request, topics) };
}

const parsePartition = ({ topic, partition }: TopicPartition): TopicPartition => ({
  topic: topicName(topic, "topic"),
  partition: partitionNumber(partition, "partition"),
});

const parseCoordinator = ({ coordinator }: { readonly coordinator: number }): number =>
  integer(coordinator, "coordinator", 0, MQTT_PARTITIONS - 1);

const parseOrigin = ({ origin }: { readonly origin: string }): string => shortText(origin, "origin");

const shortText = (text: string, field: string): string =>
  text !== "" && text.length <= copyLimits.originLength
    ? text
    : refuseField(field, `has ${text.length} characters`, `use 1 to ${copyLimits.originLength}`);
