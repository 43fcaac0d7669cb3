import { amqpLimits } from "./amqp-limits.ts";
import { describeObject, preconditionFailed, queueLocked } from "./amqp-refusals.ts";
import { checkSameArguments, checkSameProperty, shownField } from "./equivalence.ts";
import { type FieldTable, type FieldValue, fieldOf, integerOf, stringOf, textField, withField } from "./field-table.ts";
import { intervalMsOf } from "./interval.ts";
import { QUEUE_ARGUMENTS } from "./queue-arguments.ts";
import { tableBytes } from "./table-codec.ts";
import { tableOfJson } from "./table-json.ts";
import {
  type AmqpName,
  type AmqpQueueSpec,
  QUEUE_TYPES,
  type QueueRules,
  type QueueType,
  type RevisedPolicy,
} from "./topology.ts";

const QUEUE_TYPE = "x-queue-type";
const QUORUM_DELIVERY_LIMIT = 20;

export const SERVER_NAME_PREFIX = "amq.gen-";

const namedTypeOf = (table: FieldTable): QueueRules["type"] | undefined =>
  QUEUE_TYPES.find((type) => type === stringOf(fieldOf(table, QUEUE_TYPE)));

export const queueTypeOf = (table: FieldTable): QueueRules["type"] => namedTypeOf(table) ?? "classic";

/** Returns the topic that the queue adopts. */
export const adoptedTopicOf = (table: FieldTable): string | undefined => stringOf(fieldOf(table, "x-quire-topic"));

/** Whether the queue's life or its name depends on a client. An empty name lets the broker choose one. */
export const belongsToClient = ({
  name,
  exclusive,
  autoDelete,
}: Pick<AmqpQueueSpec, "name" | "exclusive" | "autoDelete">): boolean =>
  exclusive || autoDelete || name === "" || name.startsWith(SERVER_NAME_PREFIX);

/** Whether a new queue lives in the memory of one broker. */
export const isTemporary = (spec: AmqpQueueSpec): boolean => belongsToClient(spec) && (spec.exclusive || !spec.durable);

/**
 * Adds the default type of a virtual host to a declaration without a type. A queue that cannot have that type stays
 * classic. The type becomes an argument of the queue, so a backup keeps it, and a later default changes no queue.
 */
export function withDefaultType(spec: AmqpQueueSpec, type: QueueType = "classic"): AmqpQueueSpec {
  if (type === "classic" || !spec.durable || belongsToClient(spec) || fieldOf(spec.arguments, QUEUE_TYPE) !== undefined)
    return spec;
  return { ...spec, arguments: withField(spec.arguments, QUEUE_TYPE, textField(type)) };
}

/**
 * Without a type, the arguments of quorum queues are accepted too, because a RabbitMQ node can have that type as its
 * default.
 */
function possibleTypesOf(table: FieldTable): QueueType[] {
  const type = namedTypeOf(table);
  return type === undefined ? ["classic", "quorum"] : [type];
}

/** @throws QuireError PRECONDITION_FAILED */
export function checkArgumentsSize(table: FieldTable, at: AmqpName): void {
  const bytes = tableBytes(table);
  if (bytes <= amqpLimits.argumentsBytes) return;
  throw preconditionFailed(
    `the arguments have ${bytes} bytes; the limit is ${amqpLimits.argumentsBytes}: leave some out`,
    at,
  );
}

/** Checks the declaration of a queue that does not exist yet. @throws QuireError PRECONDITION_FAILED */
export function checkQueueSpec(spec: AmqpQueueSpec): void {
  const { arguments: table } = spec;
  const queue = describeObject("queue", spec);
  const invalid = (name: string, problem: string) =>
    preconditionFailed(`invalid arg '${name}' for ${queue}${problem}`, spec);
  checkArgumentsSize(table, spec);
  const typeField = fieldOf(table, QUEUE_TYPE);
  const type = namedTypeOf(table);
  if (typeField !== undefined && type === undefined && stringOf(typeField) !== "") {
    throw invalid(QUEUE_TYPE, `: "unsupported queue type '${shownField(typeField)}'"`);
  }
  const accepted = possibleTypesOf(table);
  for (const [name, { check, types }] of QUEUE_ARGUMENTS) {
    const field = fieldOf(table, name);
    if (field === undefined) continue;
    if (!types.some((each) => accepted.includes(each)))
      throw invalid(name, ` of queue type rabbit_${type ?? "classic"}_queue`);
    const problem = check(field);
    if (problem !== undefined) throw invalid(name, `: ${problem}`);
  }
  if (
    fieldOf(table, "x-dead-letter-routing-key") !== undefined &&
    fieldOf(table, "x-dead-letter-exchange") === undefined
  ) {
    throw invalid("x-dead-letter-routing-key", ": routing_key_but_no_dlx_defined");
  }
  if (belongsToClient(spec) && adoptedTopicOf(table) !== undefined)
    throw invalid("x-quire-topic", ": the queue must have a name, and be neither exclusive nor auto-delete");
  if (type === undefined || type === "classic") return;
  if (spec.name === "")
    throw preconditionFailed(`Cannot declare a server-named queue for type rabbit_${type}_queue`, spec);
  const property =
    (spec.autoDelete && "auto-delete") || (spec.exclusive && "exclusive-owner") || (!spec.durable && "non-durable");
  if (property !== false) throw preconditionFailed(`invalid property '${property}' for ${queue}`, spec);
}

/**
 * Classic and quorum queues are equivalent. The caller checks the owner of an exclusive queue.
 *
 * @throws QuireError PRECONDITION_FAILED, QUEUE_LOCKED
 */
export function checkSameQueue(current: AmqpQueueSpec, received: AmqpQueueSpec): void {
  if (current.exclusive !== received.exclusive) throw queueLocked(current);
  if (!current.exclusive)
    checkSameProperty("queue", current, "durable", { received: received.durable, current: current.durable });
  checkSameProperty("queue", current, "auto_delete", { received: received.autoDelete, current: current.autoDelete });
  const tables = { received: received.arguments, current: current.arguments };
  const hasOtherType = (queueTypeOf(tables.received) === "stream") !== (queueTypeOf(tables.current) === "stream");
  // As in RabbitMQ, the arguments of other types of queues are not compared.
  const possible = [...possibleTypesOf(tables.current), namedTypeOf(tables.received)];
  const compared = [...QUEUE_ARGUMENTS].flatMap(([name, { types, mayDiffer }]) =>
    !mayDiffer && types.some((type) => possible.includes(type)) ? name : [],
  );
  checkSameArguments("queue", current, hasOtherType ? [QUEUE_TYPE] : compared, tables);
}

/**
 * The policy decides the retention of a stream and the overflow of a quorum queue. Otherwise the lower of two limits
 * applies, or else the argument.
 */
export function queueRulesOf(
  table: FieldTable,
  policy?: Pick<RevisedPolicy, "definition" | "followsRabbitMq">,
): QueueRules {
  const type = queueTypeOf(table);
  const definition = tableOfJson(policy?.definition ?? {});
  const both = (key: string): (FieldValue | undefined)[] => {
    const argument = fieldOf(table, `x-${key}`);
    const ofPolicy = fieldOf(definition, key);
    return type === "stream" && policy?.followsRabbitMq && key !== "consumer-timeout"
      ? [ofPolicy ?? argument]
      : [argument, ofPolicy];
  };
  const texts = (key: string): string[] => both(key).flatMap((field) => stringOf(field) ?? []);
  const numbers = (key: string): number[] => both(key).flatMap((field) => integerOf(field) ?? []);
  const deliveryLimits = numbers("delivery-limit");
  const deadLetterExchange = texts("dead-letter-exchange")[0];
  const singleActive = fieldOf(table, "x-single-active-consumer");
  const optional = {
    messageTtlMs: lowest(numbers("message-ttl")),
    expiresMs: lowest(numbers("expires")),
    lengthMax: lowest(numbers("max-length")),
    lengthBytesMax: lowest(numbers("max-length-bytes")),
    deadLetterExchange,
    deadLetterRoutingKey: deadLetterExchange === undefined ? undefined : texts("dead-letter-routing-key")[0],
    // A negative limit means none.
    deliveryLimit:
      deliveryLimits.length === 0 && type === "quorum"
        ? QUORUM_DELIVERY_LIMIT
        : lowest(deliveryLimits.filter((limit) => limit >= 0)),
    consumerTimeoutMs: lowest(numbers("consumer-timeout")),
    ageMsMax: lowest(texts("max-age").flatMap((age) => intervalMsOf(age) ?? [])),
    segmentBytes: lowest(numbers("stream-max-segment-size-bytes")),
  };
  return {
    type,
    overflow: (texts("overflow").at(type === "quorum" ? -1 : 0) ?? "drop-head") as QueueRules["overflow"],
    priorityMax: integerOf(fieldOf(table, "x-max-priority")) ?? 0,
    singleActiveConsumer: singleActive?.type === "t" && singleActive.value,
    ...Object.fromEntries(Object.entries(optional).filter(([, value]) => value !== undefined)),
  };
}

const lowest = (values: readonly number[]): number | undefined =>
  values.length === 0 ? undefined : Math.min(...values, Number.MAX_SAFE_INTEGER);
