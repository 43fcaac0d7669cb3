import type { Permission } from "../../../base/access/access.ts";
import type { Authors } from "../../../base/access/authors.ts";
import type { CallContext } from "../../../base/call-context.ts";
import type { QuireError } from "../../../base/errors.ts";
import type { Sliced } from "../../../base/scheduler/sliced.ts";
import type { Closure } from "../../../core/broker/queues/state/served-group-state.ts";
import type { SessionCall } from "../../../server/security/session-call.ts";
import type { AmqpMessage } from "../model/message.ts";
import type {
  AmqpName,
  AmqpQueueSpec,
  BindingSpec,
  ExchangeInfo,
  ExchangeSpec,
  PolicySpec,
  QueueType,
  VhostDetails,
  VhostSpec,
} from "../model/topology.ts";
import type { ExistingTopic } from "../state/amqp-info.ts";
import type { AmqpQueue, QueueCounts } from "./amqp-queue.ts";

/**
 * The virtual hosts with their stored and temporary objects, as this broker knows them. Nothing here checks the
 * permissions of a caller.
 */
export interface TopologyView {
  /** Whether this broker is known to have every confirmed change of the stored objects. */
  readonly isCurrent: boolean;
  vhosts(): readonly string[];
  hasVhost(vhost: string): boolean;
  defaultQueueType(vhost: string): QueueType | undefined;
  vhostDetails(vhost: string): VhostDetails;
  /** Looks up an exchange. The default exchange has the empty name. */
  exchange(at: AmqpName): ExchangeInfo | undefined;
  queue(at: AmqpName): AmqpQueue | undefined;
  exchanges(vhost: string): readonly ExchangeInfo[];
  /** Without a virtual host, these two cover all. They lack the stored objects that are newer than the call. */
  queues(vhost?: string): Sliced<AmqpQueue[]>;
  /** Lists the bindings. Without the implicit bindings of the default exchange. */
  bindings(vhost?: string): Sliced<BindingSpec[]>;
  /** The length of `queues`. Stored queues cost nothing, because they are not listed. */
  queueCount(vhost: string): Sliced<number>;
  /** The number of `bindings` of each exchange, by `exchangeKey`. Stored bindings are not listed either. */
  bindingCounts(vhost?: string): Sliced<Map<string, number>>;
  policies(vhost: string): readonly PolicySpec[];
  /**
   * Follows the bindings with the routing key, `CC` and `BCC`, and the alternate exchanges. Only a route over
   * thousands of bindings yields. Each exchange then counts with the bindings that it has when the message reaches it.
   */
  route(exchange: ExchangeInfo, message: AmqpMessage, origin?: Origin): Sliced<Route>;
  /**
   * Undefined if this broker has every change that was confirmed to a client, as it usually does. Otherwise the caller
   * must wait for the promise before it routes, or reports an object as missing.
   *
   * @param isConfirmed whether the caller may confirm a message as unroutable
   * @throws QuireError NOT_READY
   */
  catchUp(context: CallContext, isConfirmed?: boolean): Promise<void> | undefined;
  /**
   * Like `catchUp`, but never rejects, and does not wait while the controller is out of reach, so that publishes go on.
   * The caller may then deliver a message, but needs `catchUp` before it reports one as unroutable.
   */
  catchUpIfPossible(context: CallContext): Promise<void> | undefined;
  /**
   * Precedes the routing of a message that is to be confirmed. `amqp.confirmNeeds` names the brokers that must vouch
   * for this broker's bindings. The controller knows the stored ones. Only its owner knows those of a temporary queue,
   * and an owner that is cut off looks like one that has failed.
   *
   * @throws QuireError NOT_READY
   */
  catchUpToConfirm(context: CallContext): Promise<void> | undefined;
}

/** The queue that a dead letter has left, or the permissions that the readers of a message from MQTT need. */
export type Origin = AmqpName | { readonly toRead: readonly Permission[] };

export interface Route {
  /** Each queue once. */
  readonly queues: readonly AmqpQueue[];
  /** The queues that were reached only through a delaying exchange. They are among `queues`. */
  readonly delayed: ReadonlySet<AmqpQueue>;
  /** The number of bindings that were examined. */
  readonly work?: number;
  /** The exchanges that the message has passed. Absent for the default exchange. */
  readonly exchanges?: Iterable<ExchangeInfo>;
  /**
   * Set if a binding or an alternate exchange was left out, because its authors lack a permission. A dead letter
   * without a queue must then wait.
   */
  readonly suspended?: QuireError | undefined;
  /** Like `suspended`, during `amqp.suspendedRouteMs`. The message must then be refused if its sender can keep it. */
  readonly held?: QuireError | undefined;
}

/**
 * The request of a client. Its connection is known by an id that is unique in the cluster, and its exclusive queues end
 * with `closed`.
 */
export interface TopologyCall {
  readonly call: SessionCall;
  /** Undefined for an operator's request, which may delete an exclusive queue but not declare one. */
  readonly connection: { readonly id: string; readonly closed: AbortSignal } | undefined;
  /** From a restore. They take the place of the caller as the authors of a route. */
  readonly authors?: Authors;
}

export interface DeclaredQueue {
  readonly queue: AmqpQueue;
  readonly counts: QueueCounts;
}

export interface QueueDeletion {
  readonly ifUnused: boolean;
  readonly ifEmpty: boolean;
  /** Deletes only the stored queue with this id. */
  readonly id?: number;
  /** Present if the queue's leader has decided the deletion already. */
  readonly closure?: Closure;
}

/**
 * Changes the topology with RabbitMQ's checks and permissions. Each method is idempotent, and resolves when all
 * connected brokers know the change.
 *
 * @throws QuireError VHOST_NOT_FOUND, EXCHANGE_NOT_FOUND, QUEUE_NOT_FOUND, QUEUE_LOCKED, PRECONDITION_FAILED,
 *   PERMISSION_DENIED
 */
export interface TopologyAdmin {
  /** Creates a virtual host. `settings` also change a virtual host that exists. */
  createVhost(vhost: string, by: TopologyCall, settings?: Omit<VhostSpec, "name">): Promise<void>;
  changeVhost(vhost: string, details: VhostDetails, by: TopologyCall): Promise<void>;
  deleteVhost(vhost: string, by: TopologyCall): Promise<void>;
  declareExchange(spec: ExchangeSpec, by: TopologyCall): Promise<void>;
  deleteExchange(at: AmqpName, options: { readonly ifUnused: boolean }, by: TopologyCall): Promise<void>;
  /** Declares a queue. An empty name lets the broker choose one. */
  declareQueue(spec: AmqpQueueSpec, by: TopologyCall): Promise<DeclaredQueue>;
  /** Declares a queue on a topic and a group that a restore has brought back. The counts are 0. */
  attachQueue(spec: AmqpQueueSpec, existing: ExistingTopic, by: TopologyCall): Promise<DeclaredQueue>;
  /** These two are passive declarations. */
  inspectExchange(at: AmqpName, by: TopologyCall): Promise<ExchangeInfo>;
  inspectQueue(at: AmqpName, by: TopologyCall): Promise<DeclaredQueue>;
  /** Returns the number of ready messages that the queue had. */
  deleteQueue(at: AmqpName, options: QueueDeletion, by: TopologyCall): Promise<number>;
  bind(binding: BindingSpec, by: TopologyCall): Promise<void>;
  unbind(binding: BindingSpec, by: TopologyCall): Promise<void>;
  setPolicy(policy: PolicySpec, by: TopologyCall): Promise<void>;
  deletePolicy(at: AmqpName, by: TopologyCall): Promise<void>;
  /**
   * Returns a queue for consuming, purging or counting. Checks `read` if the use needs it, and that an exclusive queue
   * belongs to the connection.
   */
  useQueue(at: AmqpName, use: "read" | "describe", by: TopologyCall): Promise<AmqpQueue>;
}

export interface Topology extends TopologyView, TopologyAdmin {}
