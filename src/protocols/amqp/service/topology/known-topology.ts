import type { CallContext } from "../../../../base/call-context.ts";
import { toRefusal } from "../../../../base/errors.ts";
import { filterSliced, type Sliced, scan } from "../../../../base/scheduler/sliced.ts";
import type { AmqpMessage } from "../../model/message.ts";
import type {
  AmqpName,
  BindingSpec,
  ExchangeInfo,
  PolicySpec,
  QueueType,
  StoredQueueInfo,
  VhostDetails,
} from "../../model/topology.ts";
import type { AmqpChange, AmqpView } from "../../state/amqp-info.ts";
import { amqpOf } from "../../state/local-amqp.ts";
import type { AmqpQueue } from "../amqp-queue.ts";
import type { AmqpRouting } from "../amqp-routing.ts";
import { RouteRights } from "../rights/route-rights.ts";
import { StoredQueue } from "../stored/stored-queue.ts";
import { StreamQueue } from "../stream-queue.ts";
import type { TemporaryQueues } from "../temporary/temporary-port.ts";
import type { Origin, Route, TopologyView } from "../topology-port.ts";
import { AutoDelete } from "./auto-delete.ts";
import { countBySource, exchangeKey } from "./count-by-source.ts";
import { MetadataLease } from "./metadata-lease.ts";
import { Router } from "./router.ts";
import { StoredChanges } from "./stored-changes.ts";

/** Joins the stored objects and the temporary queues, and keeps the router up to date with both. */
export class KnownTopology implements TopologyView {
  readonly routing: AmqpRouting;
  readonly temporary: TemporaryQueues;
  readonly router: Router;
  readonly changes: StoredChanges;
  readonly autoDelete: AutoDelete;
  readonly #stored: AmqpView;
  readonly #lease: MetadataLease;
  /** The stored queues that were used on this broker, by id. */
  readonly #queues = new Map<
    number,
    { readonly queue: AmqpQueue; readonly current: () => StoredQueueInfo | undefined }
  >();

  constructor(routing: AmqpRouting, temporary: TemporaryQueues) {
    this.routing = routing;
    this.temporary = temporary;
    this.#stored = amqpOf(routing.view);
    this.#lease = new MetadataLease(routing);
    this.router = new Router(this.#stored, this, new RouteRights(routing));
    this.changes = new StoredChanges(routing);
    this.autoDelete = new AutoDelete(routing, {
      router: this.router,
      changes: this.changes,
      catchUp: (context) => this.catchUp(context),
    });
    this.#stored.watch((changes) => {
      for (const change of changes) this.#apply(change);
    });
    temporary.watchBindings({
      added: (binding) => this.router.add(binding),
      removed: (binding, isInCharge) => {
        this.router.delete(binding);
        this.autoDelete.unbound(binding);
        return isInCharge ? this.autoDelete.deleteNow(binding.exchangeId) : undefined;
      },
    });
  }

  get isCurrent(): boolean {
    return this.#lease.isValid;
  }

  vhosts(): readonly string[] {
    return this.#stored.vhosts();
  }

  hasVhost(vhost: string): boolean {
    return this.#stored.hasVhost(vhost);
  }

  defaultQueueType(vhost: string): QueueType | undefined {
    return this.#stored.defaultQueueType(vhost);
  }

  vhostDetails(vhost: string): VhostDetails {
    return this.#stored.vhostDetails(vhost);
  }

  exchange(at: AmqpName): ExchangeInfo | undefined {
    return this.#stored.exchange(at);
  }

  queue(at: AmqpName): AmqpQueue | undefined {
    return this.storedQueue(at) ?? this.temporary.find(at);
  }

  storedQueue(at: AmqpName, idLimit = Number.POSITIVE_INFINITY): AmqpQueue | undefined {
    const info = this.#stored.queue(at);
    return info !== undefined && info.id < idLimit ? this.#queueOf(info) : undefined;
  }

  exchanges(vhost: string): readonly ExchangeInfo[] {
    return this.#stored.exchanges(vhost);
  }

  queues(vhost?: string): Sliced<AmqpQueue[]> {
    return this.#withTemporaryQueues(
      this.#ofVhosts(vhost, (each) => this.#stored.queues(each)),
      vhost,
    );
  }

  bindings(vhost?: string): Sliced<BindingSpec[]> {
    return this.#withTemporaryBindings(
      this.#ofVhosts(vhost, (each) => this.#stored.bindings(each)),
      vhost,
    );
  }

  *queueCount(vhost: string): Sliced<number> {
    return this.#stored.queueCount(vhost) + (yield* this.temporary.list(vhost)).length;
  }

  *bindingCounts(vhost?: string): Sliced<Map<string, number>> {
    const counts = yield* countBySource(yield* this.#withTemporaryBindings([], vhost));
    yield* scan(
      this.#ofVhosts(vhost, (each) => this.exchanges(each)),
      (exchange) => {
        const key = exchangeKey(exchange);
        counts.set(key, (counts.get(key) ?? 0) + this.#stored.bindingsFrom(exchange).size);
      },
    );
    return counts;
  }

  policies(vhost: string): readonly PolicySpec[] {
    return this.#stored.policies(vhost);
  }

  route(exchange: ExchangeInfo, message: AmqpMessage, origin?: Origin): Sliced<Route> {
    return this.router.route(exchange, message, origin);
  }

  catchUp(context: CallContext, isConfirmed = false): Promise<void> | undefined {
    const needsAll = isConfirmed && this.routing.amqpConfig.confirmNeeds === "all-brokers";
    return both(
      this.#lease.catchUp(context),
      needsAll ? this.temporary.catchUpWithAll(context) : this.temporary.catchUp(context),
    );
  }

  catchUpIfPossible(context: CallContext): Promise<void> | undefined {
    return both(this.#lease.catchUpIfPossible(), this.temporary.catchUp(context)?.catch(toRefusal));
  }

  catchUpToConfirm(context: CallContext): Promise<void> | undefined {
    const needs = this.routing.amqpConfig.confirmNeeds;
    if (needs === "nothing") return this.catchUpIfPossible(context);
    const temporary =
      needs === "all-brokers"
        ? this.temporary.catchUpWithAll(context)
        : this.temporary.catchUp(context)?.catch(toRefusal);
    return both(this.#lease.catchUpToConfirm(context), temporary);
  }

  #ofVhosts<Item>(vhost: string | undefined, list: (vhost: string) => readonly Item[]): Item[] {
    return ([] as Item[]).concat(...(vhost === undefined ? this.vhosts() : [vhost]).map(list));
  }

  *#withTemporaryQueues(stored: readonly StoredQueueInfo[], vhost: string | undefined): Sliced<AmqpQueue[]> {
    const queues: AmqpQueue[] = [];
    yield* scan(stored, (info) => {
      const queue = this.storedQueue(info, info.id + 1);
      if (queue !== undefined) queues.push(queue);
    });
    return queues.concat(yield* this.temporary.list(vhost));
  }

  *#withTemporaryBindings(stored: readonly BindingSpec[], only: string | undefined): Sliced<BindingSpec[]> {
    const temporary = yield* filterSliced(
      yield* this.temporary.bindings(only),
      ({ vhost, source, exchangeId }) => this.exchange({ vhost, name: source })?.id === exchangeId,
    );
    return stored.concat(temporary);
  }

  #queueOf({ id, vhost, name, group }: StoredQueueInfo): AmqpQueue {
    const known = this.#queues.get(id);
    if (known !== undefined) return known.queue;
    const at = { vhost, name };
    const current = (): StoredQueueInfo | undefined => {
      const info = this.#stored.queue(at);
      return info?.id === id ? info : undefined;
    };
    const queue = group === undefined ? new StreamQueue(this.routing, current) : new StoredQueue(this.routing, current);
    this.#queues.set(id, { queue, current });
    return queue;
  }

  #apply(change: AmqpChange): void {
    if (change.kind === "all") this.#reload();
    else if (change.kind === "policies" || change.kind === "authors") this.router.policiesChanged();
    else if (change.kind === "queue" && change.isDeleted) this.#forgetQueue(change.queue.id, change.wasEmpty === true);
    else if (change.kind === "exchange" && change.isDeleted) this.autoDelete.forget(change.exchange.id);
    else if (change.kind === "binding" && !change.isDeleted) this.router.add(change.binding);
    else if (change.kind === "binding") {
      this.router.delete(change.binding);
      this.autoDelete.unbound(change.binding);
    }
  }

  #forgetQueue(id: number, wasEmpty: boolean): void {
    const queue = this.#queues.get(id)?.queue;
    if (queue instanceof StoredQueue) queue.wasDeletedEmpty = wasEmpty;
    this.#queues.delete(id);
  }

  #reload(): void {
    this.router.replaced();
    // A snapshot does not say how a queue has ended, and a needless nack is the safe error.
    for (const [id, { current }] of this.#queues) if (current() === undefined) this.#forgetQueue(id, true);
  }
}

const both = (first: Promise<unknown> | undefined, second: Promise<unknown> | undefined): Promise<void> | undefined =>
  first === undefined && second === undefined ? undefined : Promise.all([first, second]).then(() => {});
