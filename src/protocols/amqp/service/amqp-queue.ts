/**
 * The one interface between AMQP's channels and every kind of queue: stored, stream or temporary, on this broker or
 * another.
 */

import type { QuireError } from "../../../base/errors.ts";
import type { JobsProgress } from "../../../core/broker/transactions/transactions-port.ts";
import type { SessionCall } from "../../../server/security/session-call.ts";
import type { FieldTable } from "../model/field-table.ts";
import type { AmqpMessage } from "../model/message.ts";
import type { recordOfMessage } from "../model/message-record.ts";
import type { AmqpQueueSpec, QueueRules } from "../model/topology.ts";

/**
 * The same object represents a queue until it is deleted. The caller has checked the permissions on the exchange or the
 * queue, and charges the quota of publishes. Methods that can fail throw QUEUE_NOT_FOUND after a deletion.
 */
export interface AmqpQueue {
  readonly kind: "stored" | "stream" | "temporary";
  readonly spec: AmqpQueueSpec;
  /** Changes with the policies. */
  readonly rules: QueueRules;
  /** The id of the connection that an exclusive queue belongs to. */
  readonly ownerConnection: string | undefined;
  /** Whether a deletion with `if-empty` has ended a stored queue. No message then counts as deleted with the queue. */
  readonly wasDeletedEmpty?: boolean;
  /** The broker that keeps a temporary queue. */
  readonly ownerNodeId?: number;
  /** The topic that holds the messages. A temporary queue has none. */
  readonly topic: string | undefined;
  /**
   * Resolves when each message is committed, accepted by a temporary queue, or refused. Never rejects. Messages whose
   * calls have the same signal keep their order. A deleted queue refuses nothing, unless this broker may have missed
   * the deletion before it routed.
   */
  publish(messages: readonly Published[], call: SessionCall): Promise<Refusals>;
  /** Present if other readers of the queue's topic may be unable to obey a delay or a priority. */
  refusalOf?(published: Published): QuireError | undefined;
  /**
   * Undefined if the caller may publish more. Otherwise it must wait for the promise, because nothing else bounds the
   * memory of its messages.
   */
  backlog(call: SessionCall): Promise<void> | undefined;
  /**
   * Resolves when the consumer counts at the queue. It gets no delivery before the first `offer`.
   *
   * @throws QuireError EXCLUSIVE_CONSUMER, PRECONDITION_FAILED
   */
  consume(consumer: QueueConsumer, call: SessionCall): Promise<Subscription>;
  /** Returns a source for single messages. It costs nothing until it holds one. */
  getter(events: DeliveryEvents, call: SessionCall): Getter;
  /** Counts everything that was published or settled before the call. */
  count(call: SessionCall): Promise<QueueCounts>;
  /**
   * Present if the queue needs to learn of declarations this way. Like `count`, and the time of `x-expires` begins
   * again.
   */
  touch?(call: SessionCall): Promise<QueueCounts>;
  /**
   * Present if a deletion would discard dead letters. Waits while these leave, and returns false if some do not.
   *
   * @throws QuireError NOT_READY
   */
  awaitDeadLetters?(call: SessionCall): Promise<boolean>;
  /** Removes the ready messages, and returns their number. */
  purge(call: SessionCall): Promise<number>;
}

export interface Published {
  readonly message: AmqpMessage;
  /** 0 unless the message has passed a delaying exchange. */
  readonly delayMs: number;
  /** Whether the publisher gets a confirm or a nack. */
  readonly isConfirmed?: boolean;
  /** The record of the message, if several queues share its conversion. */
  readonly record?: ReturnType<typeof recordOfMessage> | undefined;
}

/** The errors of the refused messages, by position. After WRITE_OUTCOME_UNKNOWN the queue may have the message. */
export type Refusals = ReadonlyMap<number, QuireError>;

export const NO_REFUSALS: Refusals = new Map();

export interface QueueCounts {
  readonly ready: number;
  readonly unacknowledged: number;
  readonly consumers: number;
  /** The size of the ready bodies. Present if the queue has `max-length-bytes`, and knows the size. */
  readonly readyBytes?: number;
}

export interface Delivery {
  readonly message: AmqpMessage;
  /** Never false for a message that a client may have seen. */
  readonly redelivered: boolean;
  /**
   * Called when `message` is no longer read. A source should drop it then, because a client may hold many deliveries
   * for a long time.
   */
  sent?(): void;
}

/**
 * `reject` makes a dead letter. `release` returns a message that was never sent to the client, so it does not count as
 * delivered.
 */
export type Disposition = "ack" | "requeue" | "reject" | "release";

export interface DeliveryEvents {
  /**
   * The queue has taken deliveries back, for example because this broker was cut off. The channel must close, because
   * its tags are void.
   */
  lost(error: QuireError): void;
}

export interface QueueConsumer extends DeliveryEvents {
  /** For people: the client's address and the consumer tag. */
  readonly description: string;
  readonly exclusive: boolean;
  /** Such as `x-priority` and `x-stream-offset`. */
  readonly arguments: FieldTable;
  /**
   * The number of messages that the consumer accepts now. Finite, and 0 while the client reads too slowly. It must fall
   * with each delivery.
   */
  readonly room: number;
  /** Whether it never gets a message before it has settled the previous one. */
  readonly isSerial?: boolean;
  /** Whether the broker is stopping. The end of the consumer then deletes no durable auto-delete queue. */
  readonly isInterrupted?: boolean;
  deliver(deliveries: readonly Delivery[]): void;
  /** The queue is deleted, or the permission is withdrawn. Called at most once, and no delivery follows. */
  cancelled(error: QuireError): void;
}

/** Keeps the messages that it has delivered until they are settled, and renews their leases meanwhile. */
export interface DeliverySource {
  /**
   * Takes the objects that this source has delivered, each once. Resolves when the queue has the result, or is deleted.
   * Never rejects: a result that does not count is reported as `lost`.
   */
  settle(deliveries: readonly Delivery[], disposition: Disposition): Promise<void>;
  /**
   * Present if the queue lets results linger. Asks it to commit the earlier results now, because a caller waits for
   * them.
   */
  hurry?(): void;
  /**
   * Present if a transaction can finish the deliveries. After its commit, the caller must still `settle` them with
   * `ack`.
   */
  progressOf?(deliveries: readonly Delivery[]): readonly (JobsProgress & { readonly partition: number })[];
  /**
   * Requeues the unsettled deliveries, and resolves when all results have reached the queue. Idempotent, and never
   * rejects. The end of the call has the same effect.
   */
  close(): Promise<void>;
}

export interface Subscription extends DeliverySource {
  /** Must be called when the consumer's `room` has changed, other than by a delivery. */
  offer(): void;
  /**
   * Ends the deliveries at once, and resolves when the consumer no longer counts at the queue. Unsettled deliveries
   * stay. Never rejects.
   */
  cancel(): Promise<void>;
}

export interface Got {
  readonly delivery: Delivery;
  /** The ready messages behind it. */
  readonly remaining: number;
}

export interface Getter extends DeliverySource {
  /** Returns undefined only if the queue has no ready message. */
  get(): Promise<Got | undefined>;
  /** Present if each get costs a commit. Returns up to `countMax` messages, and none only if none is ready. */
  getSeveral?(countMax: number): Promise<readonly Got[]>;
  /** @param isUnhurried no client has asked for the end, so results wait for a leader as long as a request does */
  close(isUnhurried?: boolean): Promise<void>;
}
