/** The objects that AMQP clients declare. Each belongs to a virtual host, in which its name is unique. */
import type { Authored } from "../../../base/access/authors.ts";
import type { FormerTtl, QueueRules, QueueType, ScopedName, ServedQueue } from "../../../base/queues/served-queue.ts";
import type { FieldTable } from "./field-table.ts";

export type { FormerTtl, QueueRules, QueueType, ServedQueue };

export const EXCHANGE_TYPES = [
  "direct",
  "fanout",
  "topic",
  "headers",
  "x-delayed-message",
  "x-consistent-hash",
] as const;
export type ExchangeType = (typeof EXCHANGE_TYPES)[number];

export const QUEUE_TYPES: readonly QueueType[] = ["classic", "quorum", "stream"];

/** In a declaration, an absent field stays, and an empty text or -1 removes it. */
export interface VhostDetails {
  readonly description?: string | undefined;
  /** Separated by commas. */
  readonly tags?: string | undefined;
  /** These two count in the whole cluster. */
  readonly maxConnections?: number | undefined;
  readonly maxQueues?: number | undefined;
}

export interface VhostSpec extends VhostDetails {
  readonly name: string;
  /**
   * The type of later queues whose declarations name none. A declaration of the virtual host without it changes
   * nothing.
   */
  readonly defaultQueueType?: QueueType | undefined;
}

export type AmqpName = ScopedName;

export interface ExchangeSpec extends AmqpName, Authored {
  readonly type: ExchangeType;
  readonly durable: boolean;
  readonly autoDelete: boolean;
  readonly internal: boolean;
  readonly arguments: FieldTable;
}

export interface ExchangeInfo extends ExchangeSpec {
  /** An exchange that is deleted and declared again has another id. */
  readonly id: number;
}

export interface AmqpQueueSpec extends AmqpName, Authored {
  readonly durable: boolean;
  readonly exclusive: boolean;
  readonly autoDelete: boolean;
  readonly arguments: FieldTable;
}

export interface BindingSpec extends Authored {
  readonly vhost: string;
  /** The name of an exchange. */
  readonly source: string;
  readonly destination: string;
  readonly destinationType: "queue" | "exchange";
  readonly routingKey: string;
  readonly arguments: FieldTable;
}

export const POLICY_TARGETS = ["all", "exchanges", "queues", "classic_queues", "quorum_queues", "streams"] as const;

export interface PolicySpec extends AmqpName, Authored {
  /** A regular expression for names. */
  readonly pattern: string;
  readonly applyTo: (typeof POLICY_TARGETS)[number];
  readonly priority: number;
  /** With RabbitMQ's keys, such as `message-ttl`. */
  readonly definition: Readonly<Record<string, unknown>>;
}

export interface RevisedPolicy extends PolicySpec {
  /**
   * Present if the policy was set at feature level 10 or above. An older one keeps its effect until it is set again, so
   * an upgrade changes no queue.
   */
  readonly followsRabbitMq?: true;
}

/** A queue in the cluster metadata. */
export interface StoredQueueInfo extends AmqpQueueSpec, ServedQueue {
  readonly autoDelete: boolean;
  /** A queue that is deleted and declared again has another id. */
  readonly id: number;
  readonly topic: string;
  /** The id of its queue group. A stream has none. */
  readonly group: number | undefined;
  /** The name of the policy that applies. */
  readonly policy: string | undefined;
}
