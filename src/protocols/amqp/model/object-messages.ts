/** Converts AMQP objects to the messages of amqp.proto and back. */

import { QuireError } from "../../../base/errors.ts";
import { isJsonObject } from "../../../base/is-json-object.ts";
import { shown } from "../../../base/shown.ts";
import type {
  AmqpArgumentsMessage,
  AmqpBindingMessage,
  AmqpExchangeMessage,
  AmqpObjectMessage,
  AmqpPolicyMessage,
  AmqpQueueMessage,
  AmqpVhostMessage,
} from "../../../wire/generated/messages.ts";
import type { Init } from "../../../wire/messages/messages.ts";
import { amqpLimits } from "./amqp-limits.ts";
import type { AmqpKind, AmqpObject, AmqpQueueDescription, AmqpSpecs } from "./descriptions.ts";
import type { FieldTable } from "./field-table.ts";
import { ttlPeriod } from "./queue-ttl.ts";
import { encodeTable, readTable } from "./table-codec.ts";
import { jsonOfTable, tableOfJson } from "./table-json.ts";
import type { BindingSpec, ExchangeType, FormerTtl, PolicySpec, QueueType } from "./topology.ts";
import { givenDetails } from "./vhost-details.ts";

interface Messages {
  readonly vhost: AmqpVhostMessage;
  readonly policy: AmqpPolicyMessage;
  readonly exchange: AmqpExchangeMessage;
  readonly queue: AmqpQueueMessage;
  readonly binding: AmqpBindingMessage;
}

/** An object as a list returns it. */
export interface ListedObjects extends AmqpSpecs {
  readonly vhost: AmqpSpecs["vhost"] & Pick<Messages["vhost"], "policies" | "exchanges" | "queues" | "bindings">;
  readonly exchange: AmqpSpecs["exchange"] & Pick<Messages["exchange"], "bindings">;
  readonly queue: AmqpQueueDescription & { readonly ttls: readonly FormerTtl[] };
}

/**
 * Returns the gRPC message of an object. The encoder leaves out the fields that a message lacks, and the numbers that
 * are undefined.
 */
export function objectMessage({ kind, spec }: AmqpObject): Init<AmqpObjectMessage> {
  const fields = {
    ...spec,
    ...("arguments" in spec && {
      arguments: { json: JSON.stringify(jsonOfTable(spec.arguments)), table: encodeTable(spec.arguments) },
    }),
    ...("definition" in spec && { definitionJson: JSON.stringify(spec.definition) }),
  };
  return { [kind]: fields } as Init<AmqpObjectMessage>;
}

export function queueMessage(
  queue: AmqpQueueDescription,
  hasStatus: boolean,
  ttls: readonly FormerTtl[],
): Init<AmqpObjectMessage> {
  const { topic, group, ownsTopic } = queue;
  const spec = {
    ...queue,
    ...(topic !== undefined && { storage: { topic, group, ownsTopic, ttls } }),
    ...(hasStatus && { status: queue }),
  };
  return objectMessage({ kind: "queue", spec });
}

const READERS: { readonly [Kind in AmqpKind]: (message: Messages[Kind]) => ListedObjects[Kind] } = {
  vhost: ({ name, policies, exchanges, queues, bindings, defaultQueueType, ...details }) => ({
    name,
    policies,
    exchanges,
    queues,
    bindings,
    ...givenDetails(details),
    ...(defaultQueueType && { defaultQueueType: defaultQueueType as QueueType }),
  }),
  policy: ({ vhost, name, pattern, applyTo, priority, definitionJson }) => ({
    vhost,
    name,
    pattern,
    applyTo: (applyTo || "all") as PolicySpec["applyTo"],
    priority,
    definition: parseObject(definitionJson, "definition_json"),
  }),
  exchange: ({ vhost, name, type, durable, autoDelete, internal, arguments: given, bindings }) => ({
    vhost,
    name,
    type: type as ExchangeType,
    durable,
    autoDelete,
    internal,
    bindings,
    arguments: tableFrom(given),
  }),
  queue: ({ vhost, name, durable, exclusive, autoDelete, arguments: given, kind, type, storage, policy, status }) => ({
    vhost,
    name,
    durable,
    exclusive,
    autoDelete,
    arguments: tableFrom(given),
    policy: policy || undefined,
    ...({ kind, type } as Pick<AmqpQueueDescription, "kind" | "type">),
    topic: storage?.topic,
    group: storage?.group || undefined,
    ownsTopic: storage?.ownsTopic ?? false,
    ttls: (storage?.ttls ?? []).map(({ untilMs, ttlMs, endOffsets }) => ttlPeriod(untilMs, ttlMs, endOffsets)),
    nodeId: status?.nodeId,
    ready: status?.ready,
    unacknowledged: status?.unacknowledged,
    delayed: status?.delayed,
    consumers: status?.consumers,
    publishedPerSecond: status?.publishedPerSecond,
    deliveredPerSecond: status?.deliveredPerSecond,
    acknowledgedPerSecond: status?.acknowledgedPerSecond,
  }),
  binding: ({ vhost, source, destination, destinationType, routingKey, arguments: given }) => ({
    vhost,
    source,
    destination,
    destinationType: (destinationType || "queue") as BindingSpec["destinationType"],
    routingKey,
    arguments: tableFrom(given),
  }),
};

/** Checks only the arguments. The message must have this kind. @throws QuireError INVALID_FIELD */
export const objectFrom = <Kind extends AmqpKind>(kind: Kind, message: AmqpObjectMessage): ListedObjects[Kind] =>
  READERS[kind]((message as unknown as Messages)[kind]);

function tableFrom(given: AmqpArgumentsMessage | null): FieldTable {
  if (given === null) return [];
  if (given.table.length === 0) return tableOfJson(parseObject(given.json, "arguments.json"));
  if (given.table.length <= amqpLimits.argumentsBytes) return readTable(given.table);
  throw new QuireError(
    "INVALID_FIELD",
    `arguments.table has ${given.table.length} bytes; the limit is ${amqpLimits.argumentsBytes}`,
  );
}

/** Parses a JSON object. An empty text is an empty object. @throws QuireError INVALID_FIELD */
export function parseObject(json: string, field: string): Record<string, unknown> {
  const refusal = (cause?: unknown) =>
    new QuireError("INVALID_FIELD", `${field} is ${shown(json)}; use a JSON object`, { details: { field }, cause });
  let parsed: unknown;
  try {
    parsed = JSON.parse(json || "{}");
  } catch (cause) {
    throw refusal(cause);
  }
  if (!isJsonObject(parsed)) throw refusal();
  return parsed;
}
