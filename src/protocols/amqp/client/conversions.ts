/** Converts between the client's types for AMQP and the messages of amqp.proto. */
import { checkNames } from "../../../client/options/option-checks.ts";
import type * as messages from "../../../wire/generated/messages.ts";
import type { AmqpKind } from "../model/descriptions.ts";
import { type ListedObjects, objectFrom, parseObject } from "../model/object-messages.ts";
import { jsonOfTable } from "../model/table-json.ts";
import type { AmqpName } from "../model/topology.ts";
import type { AmqpDetails, AmqpGotMessage, AmqpNames, AmqpNewMessage, AmqpObjects } from "./amqp-description.ts";

/** @internal */
export function nameOf(method: string, at: AmqpNames["queue"]): AmqpName {
  checkNames(method, at, ["vhost", "name"]);
  return { vhost: at.vhost ?? "/", name: at.name };
}

/** Leaves out the TTLs of a queue, which only backups need. @internal */
export function withJson<Kind extends AmqpKind>(listed: ListedObjects[AmqpKind]): AmqpObjects[Kind] {
  const { ttls: _, ...object } = { ttls: [], ...listed };
  return (
    "arguments" in object ? { ...object, arguments: jsonOfTable(object.arguments) } : object
  ) as AmqpObjects[Kind];
}

/** @internal */
export function detailsOf<Kind extends "queue" | "exchange">(
  kind: Kind,
  { object, policy, effectiveJson, incoming, incomingTotal }: messages.DescribeAmqpObjectResponse,
): AmqpDetails<Kind> {
  const { bindings: _, ...described } = {
    bindings: 0,
    ...withJson<"queue" | "exchange">(objectFrom(kind, object as messages.AmqpObjectMessage)),
  };
  return {
    object: described as AmqpDetails<Kind>["object"],
    policy: policy === null ? undefined : objectFrom("policy", policy),
    effective: parseObject(effectiveJson, "effective_json"),
    incoming: incoming.map((binding) => withJson<"binding">(objectFrom("binding", binding))),
    incomingTotal,
  };
}

/** @internal */
export function newMessageOf(message: AmqpNewMessage): messages.PublishAmqpMessageRequest {
  checkNames("publish", message, ["vhost", "exchange", "routingKey", "properties", "body"]);
  const { vhost = "/", exchange = "", routingKey = "", properties = {}, body } = message;
  return {
    vhost,
    message: { exchange, routingKey, propertiesJson: JSON.stringify(properties), body: Buffer.from(body) },
  };
}

/** @internal */
export function gotMessageOf(got: messages.AmqpGotMessage): AmqpGotMessage {
  const { exchange, routingKey, propertiesJson, body } = got.message as messages.AmqpContentMessage;
  const { bodyBytes, redelivered, remaining } = got;
  const properties = parseObject(propertiesJson, "properties_json");
  return { exchange, routingKey, properties, body, bodyBytes, redelivered, remaining };
}
