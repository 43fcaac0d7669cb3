/** The interfaces between a channel and its three parts, and among the parts. */

import type { Logger, Metrics } from "../../../../base/ports.ts";
import type { Lane } from "../../../../base/scheduler/scheduler.ts";
import type { SessionCall } from "../../../../server/security/session-call.ts";
import type { AmqpMessage } from "../../model/message.ts";
import type { Delivery, DeliverySource, Disposition } from "../../service/amqp-queue.ts";
import type { AmqpRouting } from "../../service/amqp-routing.ts";
import type { ConsumingStatus, PublishingStatus } from "../../service/listed-channels.ts";
import type { TopologyCall } from "../../service/topology-port.ts";
import type { Content, ContentMethod, Method, MethodKind } from "../codec/methods.ts";
import type { UnconfirmedMemory } from "../connection/unconfirmed-memory.ts";

/**
 * The earlier changes for which a method waits. A get skips acknowledgements: they add no message, and each would cost
 * it a further commit.
 */
export type Barrier = "all" | "skipsAcks";

export interface ChannelConnection {
  /** Unique in the cluster. */
  readonly id: string;
  /** Aborted when all channels have closed their parts, before `connection.close-ok` is sent. */
  readonly closed: AbortSignal;
  /** The user of the login. Without logins, the name that the client gave. */
  readonly user: string;
  /** The client's `host:port`. */
  readonly address: string;
  /** Returns the id in the list of connections. */
  listedId(): string;
  /** The capabilities that the client announced, such as `consumer_cancel_notify`. */
  readonly capabilities: ReadonlySet<string>;
  /** Whether the prefetch limit for each consumer also changes the running ones. */
  readonly hasLivePrefetch: boolean;
  readonly isBrokerStopping: () => boolean;
  /** A content header must fit into one frame. */
  readonly frameMax: number;
  readonly lane: Lane;
  readonly unconfirmed: UnconfirmedMemory;
  /** The number of consumers on all channels. */
  consumers: number;
}

/**
 * The functions that return a call throw if the login has ended. Each costs about a microsecond, so take one for a
 * batch, not for each message.
 */
export interface ChannelPort {
  readonly id: number;
  readonly vhost: string;
  readonly routing: AmqpRouting;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly connection: ChannelConnection;
  /** Not available in the constructor of a part. */
  readonly parts: ChannelParts;
  /** The queue that an empty name refers to. Undefined before the first `queue.declare`. */
  lastQueue: string | undefined;
  /**
   * False once the channel or its connection is closing, or the client has gone. Confirms still reach a client until it
   * learns of the close.
   */
  readonly isOpen: boolean;
  /**
   * Whether consumers must get no new credit: the client lags in reading, or `isOpen` is false. `ChannelPart.drained`
   * follows, unless the channel closes.
   */
  readonly isCongested: boolean;
  /** The output that the client has not read. Infinity once the channel is closing. */
  readonly unsentBytes: number;

  /** Begins a request, which has a deadline. The result is also the `TopologyCall` of this connection. */
  request(kind: MethodKind): TopologyCall;
  /**
   * Begins a call without a deadline, for a consumer or a getter. It ends when the parts of the channel have closed.
   */
  consumerCall(kind: MethodKind): SessionCall;
  /**
   * Begins a call without a deadline. All publishes of a connection share its signal, which outlasts the client, so
   * that a closing connection loses none.
   */
  publishCall(): SessionCall;

  /** All output of a turn leaves in one write. */
  send(method: Method): void;
  sendContent(method: ContentMethod, content: Content): void;
  /**
   * Closes the channel or the connection, depending on the reply code of the error (reply-codes.ts). Only the first
   * call counts. A handler may throw instead.
   * @param cause the method that the client sees as the cause
   */
  fail(error: unknown, cause?: MethodKind): void;
  /**
   * Pauses the publishes of the connection until the promise settles. Only a bounded amount is read ahead, so that acks
   * pass. After a long wait, the client gets `connection.blocked`.
   * @param blockedReason sends `connection.blocked` at once, with this reason
   */
  hold(until: Promise<unknown>, blockedReason?: string): void;
  /** The barrier before a count, get, purge, declaration or deletion: `settled` of all parts. */
  settled(barrier?: Barrier): Promise<void> | undefined;
}

/** A promise pauses the channel, so that its methods run in order. A throw or a rejection has the effect of `fail`. */
export type Handled = Promise<void> | undefined;

export interface ChannelPart {
  /** Called after the last of the methods that arrived together, and before the channel pauses. */
  flush?(): void;
  /** Called when `isCongested` has become false. */
  drained?(): void;
  /**
   * Undefined if the earlier publishes and settlements have reached their queues. Includes those that wait for `flush`.
   * Never rejects.
   */
  settled?(barrier: Barrier): Promise<void> | undefined;
  /**
   * Called once, when no handler runs, and no method follows. `channel.close-ok` and `connection.close-ok` wait for it.
   * Never rejects.
   */
  close?(): Promise<void> | undefined;
}

export type DeclaringMethod = Method<
  `exchange.${"declare" | "delete" | "bind" | "unbind"}` | `queue.${"declare" | "bind" | "unbind" | "purge" | "delete"}`
>;

export type ConsumingMethod =
  Method<`basic.${"qos" | "consume" | "cancel" | "get" | "ack" | "nack" | "reject" | "recover" | "recover-async"}`>;

export type PublishingMethod = Method<"confirm.select" | `tx.${"select" | "commit" | "rollback"}`>;

export interface DeclaringPart extends ChannelPart {
  handle(method: DeclaringMethod): Handled;
}

export interface ConsumingPart extends ChannelPart {
  handle(method: ConsumingMethod): Handled;
  readonly status: ConsumingStatus;
  /** The address of the channel's direct replies, while it consumes them. */
  readonly replyAddress: string | undefined;
  /** From now on, acks, nacks and rejects are checked at once, and wait for `takeSettlements`. */
  beginTransaction(): void;
  takeSettlements(): TakenSettlements;
}

/**
 * The results that the client has sent in a transaction. Call `commit` or `rollback` once, unless the channel closes.
 */
export interface TakenSettlements {
  readonly settlements: readonly {
    readonly source: DeliverySource;
    readonly deliveries: readonly Delivery[];
    readonly disposition: Disposition;
  }[];
  /** Settles all deliveries, and frees their prefetch. Never rejects. */
  commit(): Promise<void>;
  /** Makes the deliveries unacknowledged again. It requeues nothing. */
  rollback(): void;
}

export interface PublishingPart extends ChannelPart {
  handle(method: PublishingMethod): Handled;
  readonly status: PublishingStatus;
  /**
   * The size of the body is within `amqpLimits.bodyBytes`. The message may share the memory of a read buffer of 64 KiB.
   */
  publish(method: Method<"basic.publish">, message: AmqpMessage): Handled;
}

export interface ChannelParts {
  readonly declaring: DeclaringPart;
  readonly consuming: ConsumingPart;
  readonly publishing: PublishingPart;
}
