/**
 * A queue group can serve a queue that the clients of a protocol have declared. The cluster metadata stores that queue
 * with the group, in the field `amqp`, and descriptions show its name as `amqpQueue`. Every build must therefore know
 * these types. The behaviour comes from the protocol's `QueuePolicy`.
 */

/** A name that is unique in a virtual host. */
export interface ScopedName {
  readonly vhost: string;
  readonly name: string;
}

export const describeQueue = ({ vhost, name }: ScopedName): string => `queue '${name}' in vhost '${vhost}'`;

/** Names a queue group in an error. One that serves a queue has a name that its users do not know. */
export const describeQueueGroup = ({
  name,
  amqp,
}: {
  readonly name: string;
  readonly amqp?: ScopedName | undefined;
}): string => (amqp === undefined ? `queue group ${name}` : `AMQP ${describeQueue(amqp)}`);

export type QueueType = "classic" | "quorum" | "stream";

/** The TTL, if any, of the messages that became ready up to a time. */
export interface FormerTtl {
  readonly untilMs: number;
  readonly ttlMs?: number;
  /**
   * By partition. A restore gives all messages a new time of arrival, so these offsets replace `untilMs` for those
   * without a delay.
   */
  readonly endOffsets?: readonly number[];
}

/** The behaviour of a queue, from its arguments and its policy. An absent limit does not apply. */
export interface QueueRules {
  /**
   * Classic and quorum queues are stored alike. The type decides defaults, and whether deliveries carry
   * `x-delivery-count`.
   */
  readonly type: QueueType;
  readonly messageTtlMs?: number;
  /** Present if messages of a stored queue may have arrived with another TTL. Oldest first. */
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

/** A queue group's description of the queue that it serves. */
export interface ServedQueue extends ScopedName {
  readonly rules: QueueRules;
  /** False if the queue has adopted an existing topic with `x-quire-topic`. */
  readonly ownsTopic: boolean;
  /** Absent means false. */
  readonly autoDelete?: boolean;
}
