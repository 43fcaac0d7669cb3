/** Lists and replaces the mappings for operators. */

import { type CallContext, ownCall } from "../../../../base/call-context.ts";
import { QuireError } from "../../../../base/errors.ts";
import { checkTopicName } from "../../../../base/names.ts";
import { topicNotFound } from "../../../../base/refusals.ts";
import { checkNotCompanion } from "../../../../base/topics/companion-topic.ts";
import { abortable } from "../../../../base/waiting.ts";
import { awaitBrokers } from "../../../../server/routing/await-brokers.ts";
import { checkReady } from "../../../../server/routing/topics.ts";
import {
  type ChangedMappings,
  checkLevels,
  checkMappingFilters,
  DEFAULT_MQTT_TOPIC,
  type MappingTable,
  setsLevels,
} from "../../model/mapping.ts";
import type { MappingsChange } from "../../state/mappings/mqtt-info.ts";
import { mqttOf } from "../../state/mappings/mqtt-mappings.ts";
import type { MqttRouting } from "../mqtt-routing.ts";
import { expected } from "../retrying.ts";
import { newSources } from "./new-sources.ts";

export async function listMappings({ view, mqtt }: MqttRouting): Promise<MappingTable & { dropsDenied: boolean }> {
  checkReady(view);
  await mqtt.mappings.catchUp();
  const { version, mappings, defaultPartitions, dropsDenied = false } = mqttOf(view);
  return { version, mappings, defaultPartitions, dropsDenied };
}

/**
 * Resolves when the connected brokers use the new mappings.
 *
 * @throws QuireError INVALID_NAME, and the errors of `changeMqtt`
 */
export async function setMappings(
  routing: MqttRouting,
  change: MappingsChange,
  context: CallContext,
): Promise<ChangedMappings> {
  const { view, mqtt } = routing;
  const topics = change.mappings.map(({ topic }) => topic);
  checkMappingFilters(change.mappings.map(({ filter }) => filter));
  for (const topic of topics) {
    checkTopicName(topic);
    checkNotCompanion(topic);
  }
  await mqtt.mappings.catchUp();
  for (const { filter, levels = [] } of change.mappings.filter(setsLevels)) checkLevels(filter, levels);
  // A request with a misspelt topic must not create the default topic.
  const missing = topics.find((topic) => topic !== DEFAULT_MQTT_TOPIC && view.topic(topic) === undefined);
  if (missing !== undefined) throw topicNotFound(missing);
  await mqtt.mappings.prepare();
  // The caller needs no permission for the topics.
  const added = await newSources(
    routing,
    topics,
    ownCall(() => context.remainingMs(), context.signal),
  );
  const table = await routing.mqtt.controllerCalls.change(
    { command: { ...change, kind: "set-mqtt-mappings", added } },
    context,
  );
  await awaitBrokers(routing, { mqttVersion: table.version }, context);
  return { ...table, isMovingRetained: !(await haveRetainedMoved(routing, context)) };
}

/** The change is committed, so a move that takes too long is no error. */
async function haveRetainedMoved({ clock, mqtt }: MqttRouting, context: CallContext): Promise<boolean> {
  const waiting = new AbortController();
  const end = (): void => waiting.abort(new QuireError("DEADLINE", "retained messages are still moving"));
  const timer = clock.after(context.remainingMs() * 0.5, end);
  const failure = await abortable(mqtt.retained.awaitMoves(waiting.signal), waiting.signal).catch(expected);
  timer.cancel();
  end();
  return failure === undefined;
}
