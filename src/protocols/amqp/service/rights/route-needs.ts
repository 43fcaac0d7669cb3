/** The permissions that each kind of route needs. Declarations and moves share them. Pure. */

import { implied, type Permission } from "../../../../base/access/access.ts";
import { onQueue } from "../../../../base/access/scoped-rule-names.ts";
import { onExchange } from "../../model/amqp-permissions.ts";
import { fieldOf } from "../../model/field-table.ts";
import type { AmqpName, AmqpQueueSpec, BindingSpec, PolicySpec } from "../../model/topology.ts";
import type { AmqpView } from "../../state/amqp-info.ts";
import type { AmqpQueue } from "../amqp-queue.ts";

type Queues = Pick<AmqpView, "queue">;

/** A permission on a queue implies that on its own topic, but not on an adopted one. */
export function onTopicOf(view: Queues, operation: "read" | "write", at: AmqpName): Permission[] {
  const queue = view.queue(at);
  if (queue === undefined) return [];
  const permission: Permission = { operation, resource: "topic", name: queue.topic };
  return [queue.ownsTopic ? implied(permission) : permission];
}

export const toUseQueue = (view: Queues, operation: "read" | "write", at: AmqpName): Permission[] => [
  onQueue(operation, at),
  ...onTopicOf(view, operation, at),
];

/** The permission to publish to an exchange implies those on its queues. */
export const toReach = ({ spec, topic }: AmqpQueue): Permission[] => [
  implied(onQueue("write", spec)),
  ...(topic === undefined ? [] : [implied({ operation: "write", resource: "topic", name: topic })]),
];

export const toPass = (exchange: AmqpName): Permission => implied(onExchange("write", exchange));

export function toBind(view: Queues, { vhost, source, destination, destinationType }: BindingSpec): Permission[] {
  const to = { vhost, name: destination };
  return [
    onExchange("read", { vhost, name: source }),
    ...(destinationType === "queue" ? toUseQueue(view, "write", to) : [onExchange("write", to)]),
  ];
}

export const toAlternate = (exchange: AmqpName, alternate: string): Permission[] => [
  onExchange("read", exchange),
  onExchange("write", { vhost: exchange.vhost, name: alternate }),
];

export const toDeadLetter = (view: Queues, queue: AmqpName, exchange: string): Permission[] => [
  ...toUseQueue(view, "read", queue),
  onExchange("write", { vhost: queue.vhost, name: exchange }),
];

/** Whether a policy has a part in the choice of the target. The arguments of the queue take precedence, key by key. */
export const directsDeadLetters = ({ definition }: PolicySpec, queue: AmqpQueueSpec): boolean =>
  ["dead-letter-exchange", "dead-letter-routing-key"].some(
    (key) => key in definition && fieldOf(queue.arguments, `x-${key}`) === undefined,
  );
