/** The handlers of MqttService for sessions, shared groups and retained messages. */

import { integer, integerOr, refuseField } from "../../../api/validate.ts";
import { implied } from "../../../base/access/access.ts";
import { sumOf } from "../../../base/algorithms/sum-of.ts";
import type { CallContext } from "../../../base/call-context.ts";
import { limits, MIB } from "../../../base/limits.ts";
import { shown } from "../../../base/shown.ts";
import { checkReady } from "../../../server/routing/topics.ts";
import type * as wire from "../../../wire/generated/messages.ts";
import { MQTT_ORDERS, MQTT_STATES, type MqttMessage } from "../model/descriptions.ts";
import type { StoredMessage } from "../model/message.ts";
import { bytesOfRecord, recordOfMessage } from "../model/message-record.ts";
import { mqttLimits } from "../model/mqtt-limits.ts";
import { isShared } from "../model/names.ts";
import type { ListQuery } from "./admin/local-state.ts";
import type { Page } from "./admin/pages.ts";
import type { MqttParts } from "./mqtt-parts.ts";
import type { MqttRouting } from "./mqtt-routing.ts";

const PAGE_SIZE = 100;
/**
 * A page of retained messages joins at most this many answers of leaders, and ends with the one that exceeds this size.
 */
const RETAINED_PAGE = { reads: 32, bytes: MIB };

export const getMqttSummary = ({ mqtt }: MqttRouting<MqttParts>) => mqtt.operator.summary();

export async function listMqttClients({ mqtt }: MqttRouting<MqttParts>, request: wire.ListMqttClientsRequest) {
  const query = {
    ...queryOf(request),
    user: text(request.user, "user"),
    state: choice(request.state, "state", MQTT_STATES),
    nodeId: integer(request.nodeId, "node_id", 0, limits.nodeIdMax),
  };
  const page = await mqtt.operator.clients(query);
  return { ...page, clients: page.rows.map(({ item }) => item), nextPageToken: tokenAfter(page, query) };
}

export async function getMqttClient(
  { mqtt }: MqttRouting<MqttParts>,
  { clientId }: wire.GetMqttClientRequest,
  context: CallContext,
) {
  const { will, ...detail } = await mqtt.operator.client(text(clientId, "client_id"));
  return { ...detail, will: will && messageFor(mqtt, context, will) };
}

export async function deleteMqttSession({ mqtt }: MqttRouting<MqttParts>, { clientId }: wire.DeleteMqttSessionRequest) {
  await mqtt.operator.deleteSession(text(clientId, "client_id"));
  return {};
}

export async function listMqttSharedGroups(
  { mqtt }: MqttRouting<MqttParts>,
  request: wire.ListMqttSharedGroupsRequest,
) {
  const query = queryOf(request);
  const page = await mqtt.operator.groups(query);
  return { ...page, groups: page.rows.map(({ item }) => item), nextPageToken: tokenAfter(page, query) };
}

export async function getMqttSharedGroup({ mqtt }: MqttRouting<MqttParts>, { filter }: wire.GetMqttSharedGroupRequest) {
  const { clients, ...group } = await mqtt.operator.group(text(filter, "filter"));
  return { group, clients };
}

export async function listMqttRetained(
  { mqtt, view }: MqttRouting<MqttParts>,
  request: wire.ListMqttRetainedRequest,
  context: CallContext,
) {
  const size = integerOr(request.pageSize, "page_size", 1, limits.pageSize, PAGE_SIZE);
  const payloadBytesMax = integer(request.payloadBytesMax, "payload_bytes_max", 0, limits.largeBatchBytes) || undefined;
  let after: string | undefined = readToken(request.pageToken, /^\d+:\d+:/)?.input ?? "";
  checkReady(view);
  const found: StoredMessage[] = [];
  let bytes = 0;
  for (
    let reads = 0;
    after !== undefined && found.length < size && reads < RETAINED_PAGE.reads && bytes < RETAINED_PAGE.bytes;
    reads++
  ) {
    context.signal.throwIfAborted();
    const { messages, next } = await mqtt.retained.list({
      filter: request.filter || undefined,
      after,
      countMax: size - found.length,
    });
    // The source waits for messages that move.
    if (next === after) break;
    found.push(...messages);
    bytes += sumOf(messages, (message) => bytesOfRecord(recordOfMessage(message, message.clientId, 0)));
    after = next;
  }
  return {
    messages: found.map((message) => messageFor(mqtt, context, message, payloadBytesMax)),
    nextPageToken: tokenOf(after ?? ""),
  };
}

export async function deleteMqttRetained(
  { mqtt, view }: MqttRouting<MqttParts>,
  { filter }: wire.DeleteMqttRetainedRequest,
  { signal }: CallContext,
) {
  checkReady(view);
  return { deleted: await mqtt.retained.delete(filter, signal) };
}

/** Leaves out the content unless the caller could also get it by subscribing. */
function messageFor(
  mqtt: MqttParts,
  { permissions }: CallContext,
  message: StoredMessage,
  payloadBytesMax?: number,
): MqttMessage {
  const { name, qos, retain, clientId, timestampMs, payload, properties } = message;
  const { expirySeconds, contentType, responseName, correlationData, user = [] } = properties;
  const facts = {
    name,
    qos,
    retain,
    clientId,
    timestampMs,
    expirySeconds,
    payloadBytes: payload.length,
    userProperties: [],
  };
  // The rules would take such a name, which only another protocol can write, for a shared subscription to the rest of
  // it.
  if (
    permissions !== undefined &&
    (isShared(name) || !permissions.allows({ operation: "read", resource: "mqtt", name }))
  )
    return facts;
  const onTopic = implied({ operation: "read", resource: "topic", name: mqtt.mappings.topicOf(name) });
  const needed = [onTopic, ...(mqtt.exchange?.needs("read", name, "") ?? [])];
  if (needed.some((permission) => permissions?.allows(permission) === false)) return facts;
  const userProperties = user.map(([name, value]) => ({ name, value }));
  return {
    ...facts,
    payload: payload.subarray(0, payloadBytesMax),
    contentType,
    responseName,
    correlationData,
    userProperties,
  };
}

function queryOf(request: wire.ListMqttSharedGroupsRequest): ListQuery {
  const order = choice(request.order, "order", MQTT_ORDERS) ?? "name";
  const [, rank, key] = readToken(request.pageToken, new RegExp(`^${order}:(\\d{1,16}):(.+)$`, "s")) ?? [];
  return {
    order,
    after: key === undefined ? undefined : { rank: Number(rank), key },
    countMax: integerOr(request.pageSize, "page_size", 1, limits.pageSize, PAGE_SIZE),
    contains: text(request.contains, "contains"),
  };
}

/** The tokens of `page-token.ts` have no room for a name. */
const tokenOf = (position: string): string => Buffer.from(position).toString("base64url");

function tokenAfter({ rows, hasMore }: Page<unknown>, { order }: ListQuery): string {
  const last = rows.at(-1);
  return hasMore && last !== undefined ? tokenOf(`${order}:${last.rank}:${last.key}`) : "";
}

function readToken(token: string, form: RegExp): RegExpExecArray | undefined {
  if (token === "") return undefined;
  const parts = token.length > 4 * mqttLimits.nameBytes ? null : form.exec(Buffer.from(token, "base64url").toString());
  return (
    parts ??
    refuseField(
      "page_token",
      "was not made for this list and order",
      "use the next_page_token of the previous response",
      "INVALID_PAGE_TOKEN",
    )
  );
}

const text = (value: string, field: string): string =>
  value.length <= mqttLimits.nameBytes
    ? value
    : refuseField(field, `has ${value.length} characters`, `use at most ${mqttLimits.nameBytes}`);

const choice = <Name extends string>(value: string, field: string, names: readonly Name[]): Name | undefined =>
  value === ""
    ? undefined
    : (names.find((name) => name === value) ?? refuseField(field, `is ${shown(value)}`, `use ${names.join(", ")}`));
