/**
 * The virtual hosts of AMQP and their stored objects in the cluster metadata, and the ports to read and change them.
 * Temporary queues are not stored.
 */

import type { Authors } from "../../../base/access/authors.ts";
import type { NodeId } from "../../../base/ids.ts";
import type { Abandoning } from "../../../base/queues/abandonment-rules.ts";
import type { MetadataChange } from "../../../core/cluster/metadata/metadata-change.ts";
import type { Packed } from "../model/packed.ts";
import type { PolicyTarget } from "../model/policy-definition.ts";
import type {
  AmqpName,
  AmqpQueueSpec,
  BindingSpec,
  ExchangeInfo,
  ExchangeSpec,
  FormerTtl,
  PolicySpec,
  QueueType,
  StoredQueueInfo,
  VhostDetails,
} from "../model/topology.ts";

/** The same object represents a binding until it is deleted, or a snapshot is restored. */
export interface StoredBinding extends BindingSpec {
  /** The id of the source. */
  readonly exchangeId: number;
}

/** One object that a command has created, changed or deleted. The view shows the state after the whole command. */
export type AmqpChange =
  /** A snapshot has replaced the metadata, so anything may have changed. */
  | { readonly kind: "all" }
  /** `vhost` follows the changes of the objects in a deleted virtual host. */
  | { readonly kind: "vhost" | "policies" | "authors"; readonly vhost: string }
  | { readonly kind: "exchange"; readonly exchange: ExchangeInfo; readonly isDeleted: boolean }
  | { readonly kind: "queue"; readonly queue: StoredQueueInfo; readonly isDeleted: boolean; readonly wasEmpty?: true }
  /** Not reported for the bindings that are deleted with their source. */
  | { readonly kind: "binding"; readonly binding: StoredBinding; readonly isDeleted: boolean };

/** The objects of all virtual hosts. `streams` are among `storedQueues`, and `builtInExchanges` among `exchanges`. */
export type StoredTotals = Readonly<
  Record<"exchanges" | "builtInExchanges" | "storedQueues" | "streams" | "storedBindings" | "policies", number>
>;

export interface AmqpMetadataChange extends MetadataChange {
  /** Absent means none. */
  readonly amqp?: readonly AmqpChange[];
}

/**
 * The virtual host `/` and the exchanges `amq.*` of each virtual host exist without a declaration. Lists are empty for
 * an unknown virtual host.
 */
export interface AmqpView {
  /** Rises with every change. */
  readonly version: number;
  /** Later queues and exchanges have this id or a higher one. */
  readonly nextId: number;
  readonly totals: StoredTotals;
  vhosts(): readonly string[];
  hasVhost(vhost: string): boolean;
  defaultQueueType(vhost: string): QueueType | undefined;
  vhostDetails(vhost: string): VhostDetails;
  queueCount(vhost: string): number;
  exchange(at: AmqpName): ExchangeInfo | undefined;
  queue(at: AmqpName): StoredQueueInfo | undefined;
  binding(like: BindingSpec): StoredBinding | undefined;
  /** The result may or may not show later changes. Empty for an exchange that was deleted. */
  bindingsFrom(exchange: ExchangeInfo): ReadonlySet<StoredBinding>;
  /** The bindings with the same destination. */
  bindingsTo(like: BindingSpec): ReadonlySet<StoredBinding>;
  exchanges(vhost: string): readonly ExchangeInfo[];
  queues(vhost: string): readonly StoredQueueInfo[];
  bindings(vhost: string): readonly StoredBinding[];
  policies(vhost: string): readonly PolicySpec[];
  /** Returns the queue that owns a topic, and those that have adopted it. */
  queuesOfTopic(topic: string): readonly StoredQueueInfo[];
  /** Returns the policy that applies to an exchange, or to a queue of this type. The object need not exist. */
  policyFor(target: PolicyTarget, at: AmqpName): PolicySpec | undefined;
  /** False for an id that newer metadata may contain. */
  isExchangeDeleted(id: number): boolean;
  /**
   * Calls `changed` synchronously after each command that changes something, until the returned function is called.
   * `changed` must not throw.
   */
  watch(changed: (changes: readonly AmqpChange[]) => void): () => void;
}

/** A topic that a new queue adopts, or that a restore has brought back for it. `Abandoning` is for a new group. */
export interface ExistingTopic extends Abandoning {
  readonly topic: string;
  /** The name of a queue group that is to serve the queue. Without it, a group is created. */
  readonly group?: string | undefined;
  readonly ownsTopic: boolean;
  /** The TTLs with which the messages of `group` have arrived. A log below feature level 10 ignores them. */
  readonly ttls?: readonly FormerTtl[];
}

export interface DeclareAmqpQueue {
  readonly kind: "declare-amqp-queue";
  readonly queue: Packed<AmqpQueueSpec>;
  /** For a new topic, whether the caller may use a topic with the queue's name. */
  readonly topic: { readonly mayNameTopic: boolean } | ExistingTopic;
  /** The broker that should lead a new topic. The log has only the placement. */
  readonly leader?: NodeId | undefined;
}

/** A queue or an exchange, which share their ids, or a binding. */
export type AuthoredObject = (AmqpName & { readonly id: number }) | Packed<BindingSpec>;

/** Each command is idempotent. A deletion with an id leaves a newer object of the same name alone. */
export type AmqpCommand =
  /** `defaultQueueType` also changes a virtual host that exists. */
  | { readonly kind: "create-vhost"; readonly vhost: string; readonly defaultQueueType?: QueueType }
  | { readonly kind: "change-vhost"; readonly vhost: string; readonly details: VhostDetails }
  /** A virtual host with more than `queuesMax` queues loses only that many, and stays. */
  | { readonly kind: "delete-vhost"; readonly vhost: string; readonly queuesMax?: number }
  | { readonly kind: "declare-exchange"; readonly exchange: Packed<ExchangeSpec> }
  | ({ readonly kind: "delete-exchange"; readonly id: number; readonly ifUnused: boolean } & AmqpName)
  | DeclareAmqpQueue
  /** `wasEmpty`: the queue was closed with `if-empty`. */
  | ({ readonly kind: "delete-amqp-queue"; readonly id: number; readonly wasEmpty?: true } & AmqpName)
  | { readonly kind: "bind"; readonly binding: Packed<BindingSpec> }
  | { readonly kind: "unbind"; readonly binding: Packed<BindingSpec> }
  /** Notes a further declaration of a route. */
  | { readonly kind: "join-authors"; readonly object: AuthoredObject; readonly authors: Authors }
  | { readonly kind: "set-policy"; readonly policy: PolicySpec }
  | ({ readonly kind: "delete-policy" } & AmqpName);

export interface AmqpOutcome {
  /** The `AmqpView.version` that shows the result. */
  readonly version: number;
  readonly isChanged: boolean;
}

/** Only the controller accepts these requests. `ClusterAdmin` names the errors of other brokers. */
export interface AmqpAdmin {
  /** @throws QuireError VHOST_NOT_FOUND, EXCHANGE_NOT_FOUND, QUEUE_NOT_FOUND, PRECONDITION_FAILED */
  changeAmqp(command: AmqpCommand): Promise<AmqpOutcome>;
  /** Returns a version that has every acknowledged change. */
  newestAmqpVersion(): Promise<number>;
}
