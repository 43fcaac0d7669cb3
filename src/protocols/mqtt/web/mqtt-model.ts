/** The texts about MQTT that the console and the command line share. */
import type { MqttClient, MqttClientDetail, MqttGaps, MqttSubscription } from "../../../client/index.ts";
import { formatBytes, formatDuration, plural, UNKNOWN } from "../../../console/web/model/format.ts";
import type { ShownMqttMessage } from "./mqtt-answers.ts";

export const DELETE_SESSION_EFFECT =
  "Its connection is closed, its will is sent, and its subscriptions and backlog are discarded. " +
  "The client can connect again.";
export const DELETE_RETAINED_EFFECT = "Present subscribers are not told, and the records stay in their topics.";
export const HIDDEN_PAYLOAD = "hidden: you may not read this MQTT topic";

export function gapTexts({ unavailableCoordinators: { length }, unreportedBrokers: brokers = [] }: MqttGaps): string[] {
  const named = `${brokers.length === 1 ? "Broker" : "Brokers"} ${brokers.join(", ")}`;
  return [
    ...(length === 0
      ? []
      : [`${plural(length, "coordinator")} did not answer, so sessions and shared groups may be missing.`]),
    ...(brokers.length === 0
      ? []
      : [`${named} did not answer, so connected clients and dropped messages may be missing.`]),
  ];
}

export const stateText = ({ nodeId }: Pick<MqttClient, "nodeId">): string =>
  nodeId === undefined ? "offline" : `on broker ${nodeId}`;

export const sinceText = ({ sinceMs }: MqttClient, nowMs: number): string =>
  formatDuration(Math.max(0, nowMs - sinceMs));

export function expiryText({ nodeId, sinceMs, expiryMs }: MqttClient, nowMs: number): string {
  if (nodeId === undefined) return `in ${formatDuration(Math.max(0, sinceMs + expiryMs - nowMs))}`;
  return expiryMs === 0 ? "at disconnect" : `after ${formatDuration(expiryMs)} offline`;
}

/** Returns a sentence about the client's broker, or undefined for an offline client. */
export function hostText({ nodeId, queued, connectionLost }: Omit<MqttClientDetail, "will">): string | undefined {
  if (nodeId === undefined) return undefined;
  if (queued === undefined)
    return `Broker ${nodeId} did not report this connection, so subscriptions and messages may be missing.`;
  return (
    `Broker ${nodeId} has ${plural(queued, "message")} in memory for this connection, ` +
    `and has dropped ${plural(connectionLost, "message")}.`
  );
}

export const optionsText = ({ noLocal, retainAsPublished, identifier }: MqttSubscription): string =>
  [noLocal && "no local", retainAsPublished && "retain as published", identifier > 0 && `identifier ${identifier}`]
    .filter(Boolean)
    .join(", ") || UNKNOWN;

export type Fact = readonly [name: string, value: string];

export function messageFacts(message: Omit<ShownMqttMessage, "payload">): Fact[] {
  const { expirySeconds } = message;
  const facts = {
    Name: message.name,
    QoS: `${message.qos}${message.retain ? ", retained" : ""}`,
    Size: formatBytes(message.payloadBytes),
    Publisher: message.clientId,
    Expiry: expirySeconds === undefined ? "" : `${formatDuration(expirySeconds * 1_000)} after it is published`,
    "Content type": message.contentType ?? "",
    "Response topic": message.responseName ?? "",
    Correlation: message.correlationHex ?? "",
  };
  return [
    ...Object.entries(facts).filter(([, value]) => value !== ""),
    ...message.userProperties.map(({ name, value }): Fact => ["Property", `${name}: ${value}`]),
  ];
}
