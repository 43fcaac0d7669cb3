/** The AMQP objects as operators see them. */
import { sortedJson } from "../../../base/sorted-json.ts";
import { jsonOfTable } from "./table-json.ts";
import type { AmqpName, AmqpQueueSpec, BindingSpec, ExchangeSpec, PolicySpec, VhostSpec } from "./topology.ts";

/** In the order in which they can be created. Policies come before queues, so that no queue runs without its limits. */
export const AMQP_KINDS = ["vhost", "policy", "exchange", "queue", "binding"] as const;
export type AmqpKind = (typeof AMQP_KINDS)[number];

export interface AmqpSpecs {
  readonly vhost: VhostSpec;
  readonly policy: PolicySpec;
  readonly exchange: ExchangeSpec;
  readonly queue: AmqpQueueSpec;
  readonly binding: BindingSpec;
}

export type AmqpObject = { [Kind in AmqpKind]: { readonly kind: Kind; readonly spec: AmqpSpecs[Kind] } }[AmqpKind];

/** The location of a queue's messages. */
export interface AmqpQueuePlace {
  /**
   * A `stored` queue is a topic with a queue group, and a `stream` only a topic. A `temporary` queue is in the memory
   * of one broker.
   */
  readonly kind: "stored" | "stream" | "temporary";
  readonly topic: string | undefined;
  readonly group: string | undefined;
  /** Whether the topic is deleted with the queue. */
  readonly ownsTopic: boolean;
}

/**
 * A number is undefined while it is unknown, for example because the leader does not answer. Numbers are up to a few
 * seconds old.
 */
export interface AmqpQueueStatus {
  /** The node id of the leader, or of the broker that has a temporary queue. */
  readonly nodeId: number | undefined;
  readonly ready: number | undefined;
  readonly unacknowledged: number | undefined;
  readonly delayed: number | undefined;
  readonly consumers: number | undefined;
  readonly publishedPerSecond: number | undefined;
  readonly deliveredPerSecond: number | undefined;
  readonly acknowledgedPerSecond: number | undefined;
}

export interface AmqpQueueDescription extends AmqpQueueSpec, AmqpQueuePlace, AmqpQueueStatus {
  readonly type: "classic" | "quorum" | "stream";
  /** The name of the policy that applies. */
  readonly policy: string | undefined;
}

/** Whether every virtual host has the exchange. Clients cannot declare such names. */
export const isBuiltIn = ({ name }: { readonly name: string }): boolean => name === "" || name.startsWith("amq.");

/**
 * Returns a text for people that identifies a binding in its virtual host. It ignores the widths of numbers and the
 * order of arguments.
 */
export function bindingName({
  source,
  destination,
  destinationType,
  routingKey,
  arguments: table,
}: BindingSpec): string {
  const name =
    `${JSON.stringify(source)} to ${destinationType} ${JSON.stringify(destination)} ` +
    `with key ${JSON.stringify(routingKey)}`;
  return table.length === 0 ? name : `${name} and ${sortedJson(jsonOfTable(table))}`;
}

/** Identifies an object among those of its kind. */
export const keyOfName = ({ vhost, name }: AmqpName): string => JSON.stringify([vhost, name]);

export function compareNames(a: AmqpName, b: AmqpName): number {
  if (a.vhost !== b.vhost) return a.vhost < b.vhost ? -1 : 1;
  return a.name === b.name ? 0 : a.name < b.name ? -1 : 1;
}
