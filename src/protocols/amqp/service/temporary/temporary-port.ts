/**
 * The queues that live in the memory of the broker that declared them, as any broker sees them. Nothing here checks a
 * permission.
 */

import type { Authored } from "../../../../base/access/authors.ts";
import type { OpenBytePipe } from "../../../../base/byte-pipe.ts";
import type { CallContext } from "../../../../base/call-context.ts";
import type { QuireError } from "../../../../base/errors.ts";
import type { NodeId } from "../../../../base/ids.ts";
import type { Sliced } from "../../../../base/scheduler/sliced.ts";
import type { BrokerInfo } from "../../../../core/cluster/view.ts";
import type { FieldTable } from "../../model/field-table.ts";
import type { AmqpMessage } from "../../model/message.ts";
import type { AmqpName, AmqpQueueSpec, BindingSpec, QueueRules } from "../../model/topology.ts";
import type { AmqpQueue, QueueCounts } from "../amqp-queue.ts";
import type { ListedChannel, ListedChannels, ListedConnection } from "../listed-channels.ts";
import type { ListedConsumer, ListedConsumers } from "../listed-consumers.ts";
import type { TopologyCall } from "../topology-port.ts";

/** The queue from which a channel consumes direct replies. Each reply address begins with this name and a dot. */
export const REPLY_TO = "amq.rabbitmq.reply-to";

export interface TemporaryQueues {
  /** The memory of the messages in this broker's queues. */
  readonly usedBytes: number;
  /** Returns the number of this broker's queues in a virtual host. */
  ownCount(vhost: string): number;
  ownQueues(): { readonly counts: QueueCounts }[];
  /**
   * Returns the queue or reply address to which a message for this name goes. For a name that another broker has just
   * made, the result is good only for publishing: its `spec` is a guess.
   */
  find(at: AmqpName): AmqpQueue | undefined;
  /**
   * Like `find`, for every use but publishing. Asks the owner of a server-made name if necessary, and waits for the
   * fate of a queue whose owner is out of reach.
   * @throws QuireError NOT_READY
   */
  lookUp(at: AmqpName, context: CallContext): Promise<AmqpQueue | undefined>;
  /** Without a virtual host, `list` and `bindings` cover all. Either takes one pass over all queues. */
  list(vhost?: string): Sliced<AmqpQueue[]>;
  /** Asks each owner once. The queues of an owner that does not answer are missing. */
  counts(vhost: string, context: CallContext): Promise<ReadonlyMap<AmqpQueue, QueueCounts>>;
  /**
   * Creates a queue on this broker; an empty name lets the broker choose one. If a temporary queue has the name,
   * returns that queue, and the caller must compare its `spec` and `ownerConnection`. Returns undefined if a stored
   * queue has the name, which this broker's view may not show yet.
   * @throws QuireError QUOTA_EXCEEDED, NOT_READY
   */
  declare(spec: AmqpQueueSpec, by: TopologyCall): Promise<AmqpQueue | undefined>;
  /** Returns the number of ready messages; 0 if the queue is already deleted. @throws QuireError PRECONDITION_FAILED */
  delete(
    queue: AmqpQueue,
    options: { readonly ifUnused: boolean; readonly ifEmpty: boolean },
    context: CallContext,
  ): Promise<number>;
  /**
   * These two are idempotent, and resolve when all connected brokers know.
   *
   * @throws QuireError QUEUE_NOT_FOUND, QUOTA_EXCEEDED
   */
  bind(queue: AmqpQueue, binding: ExchangeBinding, context: CallContext): Promise<void>;
  unbind(queue: AmqpQueue, binding: ExchangeBinding, context: CallContext): Promise<void>;
  bindings(vhost?: string): Sliced<TemporaryBinding[]>;
  /**
   * Reports the present bindings at once, and then each change as it happens, until the returned function is called.
   */
  watchBindings(watcher: BindingWatcher): () => void;
  /**
   * Like `TopologyView.catchUp`, for the temporary queues of other brokers. The first call connects this broker to
   * them.
   */
  catchUp(context: CallContext): Promise<void> | undefined;
  /**
   * Like `catchUp`, which passes over the brokers that are out of reach.
   *
   * @throws QuireError NOT_READY if there is one
   */
  catchUpWithAll(context: CallContext): Promise<void> | undefined;
  /**
   * Runs the declaration of a stored queue on the controller, and grants the name to no temporary queue meanwhile.
   * @throws QuireError CONFLICT if a temporary queue has the name or is about to get it, so the caller must look again;
   *   the errors of `controllerLeadership`
   */
  withFreeName<T>(at: AmqpName, context: CallContext, declare: () => Promise<T>): Promise<T>;
  /**
   * Registers a client connection. `evict` must close it, because it has lost an exclusive queue. `end` deletes its
   * exclusive queues, resolves when all connected brokers know, and never rejects. It must be called however the
   * connection ends.
   */
  openConnection(id: string, evict: (error: QuireError) => void): { end(): Promise<void> };
  /** The consumers of all queues are here, because the relay is the way to those of other brokers. */
  readonly consumers: ListedConsumers;
  /** Asks each broker once. The consumers of a broker that does not answer are missing. */
  listConsumers(vhost: string | undefined, context: CallContext): Promise<ListedConsumer[]>;
  /** The same for channels. */
  readonly channels: ListedChannels;
  listChannels(vhost: string | undefined, context: CallContext): Promise<ListedChannel[]>;
  /** Describes some connections of one broker. Returns undefined if it does not answer. */
  listConnections(
    nodeId: NodeId,
    ids: readonly string[],
    context: CallContext,
  ): Promise<readonly ListedConnection[] | undefined>;
  /**
   * Opens an address for direct replies to a channel. `receive` gets each reply once, and drops it if the client reads
   * too slowly.
   */
  openReplyAddress(vhost: string, receive: (message: AmqpMessage) => void): ReplyAddress;
  /** Answers a link that another broker has opened. */
  accept(pipe: OpenBytePipe): void;
  /** Deletes this broker's queues, frees their names, and closes the links. */
  close(): Promise<void>;
}

export interface ReplyAddress {
  /** Replaces `REPLY_TO` in the property `replyTo` of the channel's messages. */
  readonly name: string;
  close(): void;
}

/** Two bindings of a queue are the same if they differ only in the order of their arguments. */
export interface ExchangeBinding extends Authored {
  /** The binding ends with this exchange, even if another one gets its name. */
  readonly exchangeId: number;
  /** The name of the exchange. */
  readonly source: string;
  readonly routingKey: string;
  readonly arguments: FieldTable;
}

/** The same object represents a binding from `added` to `removed`. */
export interface TemporaryBinding extends ExchangeBinding, BindingSpec {
  readonly queue: AmqpQueue;
}

export interface BindingWatcher {
  /** This broker may not know the exchange yet. */
  added(binding: TemporaryBinding): void;
  /**
   * `isInCharge` is true on the queue's owner, and on every broker that forgets the queues of a lost owner. Such a
   * broker must delete an auto-delete exchange that has no binding left. On the owner, the request that removed the
   * binding waits for the returned promise, which must not reject.
   */
  removed(binding: TemporaryBinding, isInCharge: boolean): Promise<void> | undefined;
}

/** The parts of the cluster metadata that temporary queues need. */
export interface StoredTopology {
  /** False for a virtual host that this broker does not know. */
  hasVhost(vhost: string): boolean;
  hasStoredQueue(at: AmqpName): boolean;
  /** False for an exchange that this broker does not know yet. */
  isExchangeDeleted(exchangeId: number): boolean;
  /** Applies the present policies. Never throws for a queue that was declared. */
  rulesOf(spec: AmqpQueueSpec): QueueRules;
  /**
   * Calls `changed` after a change of the virtual hosts or the policies, and after a snapshot. Each such call visits
   * all temporary queues.
   */
  watch(watcher: { changed(): void; exchangeDeleted(exchangeId: number): void }): () => void;
}

export interface RelayOptions {
  pipeTo(broker: BrokerInfo): OpenBytePipe;
  /** The lease of a name must outlast an election. */
  readonly electionTimeoutMs: number;
}
