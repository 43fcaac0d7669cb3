/** Writes objects in the JSON of RabbitMQ's definitions. Its management API has the same fields. */

import { filterSliced, mapSliced, type Sliced, scan } from "../../../base/scheduler/sliced.ts";
import { type AmqpKind, type AmqpQueuePlace, type AmqpSpecs, isBuiltIn, keyOfName } from "./descriptions.ts";
import { queueTypeOf } from "./queue-rules.ts";
import { jsonOfTable } from "./table-json.ts";
import type { AmqpQueueSpec, BindingSpec, ExchangeSpec, PolicySpec, VhostSpec } from "./topology.ts";
import { limitsOfDetails } from "./vhost-details.ts";

/**
 * Describes a virtual host like RabbitMQ. RabbitMQ imports these fields from `metadata`, and shows them in both places.
 */
export function vhostJson({ name, defaultQueueType: type, description, tags }: VhostSpec) {
  const metadata = {
    ...(type !== undefined && { default_queue_type: type }),
    ...(description !== undefined && { description }),
    ...(tags !== undefined && { tags: tags.split(",") }),
  };
  return { name, ...(Object.keys(metadata).length > 0 && { ...metadata, metadata }) };
}

/** Has an entry for each virtual host with a limit. */
export const vhostLimitsJson = (vhosts: readonly VhostSpec[]) =>
  vhosts
    .map((spec) => ({ vhost: spec.name, value: limitsOfDetails(spec) }))
    .filter(({ value }) => Object.keys(value).length > 0);

export const exchangeJson = ({ vhost, name, type, durable, autoDelete, internal, arguments: table }: ExchangeSpec) => ({
  name,
  vhost,
  type,
  durable,
  auto_delete: autoDelete,
  internal,
  arguments: jsonOfTable(table),
});

export const queueJson = ({ vhost, name, durable, autoDelete, arguments: table }: AmqpQueueSpec) => ({
  name,
  vhost,
  durable,
  auto_delete: autoDelete,
  arguments: jsonOfTable(table),
});

export const bindingJson = ({
  vhost,
  source,
  destination,
  destinationType,
  routingKey,
  arguments: table,
}: BindingSpec) => ({
  source,
  vhost,
  destination,
  destination_type: destinationType,
  routing_key: routingKey,
  arguments: jsonOfTable(table),
});

export const policyJson = ({ vhost, name, pattern, applyTo, priority, definition }: PolicySpec) => ({
  vhost,
  name,
  pattern,
  "apply-to": applyTo,
  definition,
  priority,
});

export type ObjectLists<Queue = AmqpQueueSpec> = {
  readonly [Kind in Exclude<AmqpKind, "queue">]: readonly AmqpSpecs[Kind][];
} & {
  readonly queue: readonly Queue[];
};

/** Leaves out the built-in exchanges, and the temporary queues with their bindings. */
export function* lastingObjects<Queue extends AmqpQueueSpec & Pick<AmqpQueuePlace, "kind">>(
  lists: ObjectLists<Queue>,
): Sliced<ObjectLists<Queue>> {
  const queue = lists.queue.filter(({ kind }) => kind !== "temporary");
  const names = new Set<string>();
  yield* scan(queue, (each) => names.add(keyOfName(each)));
  const binding = yield* filterSliced(
    lists.binding,
    ({ vhost, destination: name, destinationType }) =>
      destinationType === "exchange" || names.has(keyOfName({ vhost, name })),
  );
  return { ...lists, queue, binding, exchange: lists.exchange.filter((each) => !isBuiltIn(each)) };
}

/**
 * Returns definitions in RabbitMQ's format. The objects in the definitions of one virtual host do not name it, so that
 * they can be imported into another one.
 */
export function* definitionsJson(lists: ObjectLists, vhost: string | undefined): Sliced<Record<string, unknown>> {
  const typed = new Set(
    lists.vhost.flatMap(({ name, defaultQueueType }) => (defaultQueueType === undefined ? [] : name)),
  );
  const placed = <Spec>(specs: readonly Spec[], jsonOf: (spec: Spec) => { readonly vhost: string }) =>
    mapSliced(specs, (spec) => (vhost === undefined ? jsonOf(spec) : withoutVhost(jsonOf(spec))));
  return {
    product_name: "Quire",
    ...(vhost === undefined
      ? { rabbitmq_definition_format: "cluster", vhosts: lists.vhost.map(vhostJson), users: [], permissions: [] }
      : { rabbitmq_definition_format: "single_virtual_host", original_vhost_name: vhost }),
    parameters: yield* placed(vhostLimitsJson(lists.vhost), (entry) => ({
      ...entry,
      component: "vhost-limits",
      name: "limits",
    })),
    policies: yield* placed(lists.policy, policyJson),
    // An import would give the default type to a queue that is older than the default.
    queues: yield* placed(lists.queue, (queue) => ({
      ...queueJson(queue),
      ...(typed.has(queue.vhost) && { type: queueTypeOf(queue.arguments) }),
    })),
    exchanges: yield* placed(lists.exchange, exchangeJson),
    bindings: yield* placed(lists.binding, bindingJson),
  };
}

const withoutVhost = ({ vhost: _, ...entry }: { readonly vhost: string }): object => entry;
