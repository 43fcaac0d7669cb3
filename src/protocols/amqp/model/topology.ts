/** The objects that AMQP clients declare. Each belongs to a virtual host, in which its name is unique. */
import type { Authored } from "../../../base/access/authors.js";
import type { FieldTable } from "./field-table.js";

export const EXCHANGE_TYPES = ["direct", "fanout", "topic", "headers", "x-delayed-message"] as const;
export type ExchangeType = (typeof EXCHANGE_TYPES)[number];

export const QUEUE_TYPES = ["classic", "quorum", "stream"] as const;
export type QueueType = (typeof QUEUE_TYPES)[number];

export interface VhostSpec {
  readonly name: string;
  /** The type of later queues whose declarations name none. A declaration of the virtual host without it changes nothing. From feature level 10 on. */
  readonly defaultQueueType?: QueueType | undefined;
}

export interface AmqpName {
  readonly vhost: string;
  readonly name: string;
}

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

export interface PolicySpec extends AmqpName, Authored {
  /** A regular expression for names. */
  readonly pattern: string;
  readonly applyTo: "all" | "exchanges" | "queues" | "classic_queues" | "quorum_queues" | "streams";
  readonly priority: number;
  /** With RabbitMQ's keys, such as `message-ttl`. */
  readonly definition: Readonly<Record<string, unknown>>;
}

export interface RevisedPolicy extends PolicySpec {
  /** Present if the policy was set at feature level 10 or above. An older one keeps its effect until it is set again, so an upgrade changes no queue. */
  readonly followsRabbitMq?: true;
}

/** The TTL, if any, of the messages that became ready up to a time. */
export interface FormerTtl {
  readonly untilMs: number;
  readonly ttlMs?: number;
  /** By partition. A restore gives all messages a new time of arrival, so these offsets replace `untilMs` for those without a delay. */
  readonly endOffsets?: readonly number[];
}

/** The behaviour of a queue, from its arguments and its policy. An absent limit does not apply. */
export interface QueueRules {
  /** Classic and quorum queues are stored alike. The type decides defaults, and whether deliveries carry `x-delivery-count`. */
  readonly type: QueueType;
  readonly messageTtlMs?: number;
  /** Present if messages of a stored queue may have arrived with another TTL. Oldest first. From feature level 10 on. */
  readonly formerTtls?: readonly FormerTtl[];
  /** The time without a consumer, a get or a declaration after which the queue is deleted. */
  readonly expiresMs?: number;
  /** These two count ready messages and their bodies. For a stream, `lengthBytesMax` is retention. */
  readonly lengthMax?: number;
  readonly lengthBytesMax?: number;
  readonly overflow: "drop-head" | "reject-publish" | "reject-publish-dlx";
  readonly deadLetterExchange?: string;
  readonly deadLetterRoutingKey?: string;
  /** The number of times that a message may return to the queue. */
  readonly deliveryLimit?: number;
  /** 0 if the queue ignores priorities. */
  readonly priorityMax: number;
  readonly singleActiveConsumer: boolean;
  readonly consumerTimeoutMs?: number;
  /** The retention of a stream. */
  readonly ageMsMax?: number;
  /** The size of a stream's segments. Retention deletes whole segments. */
  readonly segmentBytes?: number;
}

/** A queue group's description of the AMQP queue that it serves. */
export interface ServedQueue extends AmqpName {
  readonly rules: QueueRules;
  /** False if the queue has adopted an existing topic with `x-quire-topic`. */
  readonly ownsTopic: boolean;
  /** Absent means false. From feature level 10 on. */
  readonly autoDelete?: boolean;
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
