import type { OpenBytePipe } from "../../../../base/byte-pipe.ts";
import type { CallContext } from "../../../../base/call-context.ts";
import { QuireError } from "../../../../base/errors.ts";
import type { NodeId } from "../../../../base/ids.ts";
import { type Sliced, scan } from "../../../../base/scheduler/sliced.ts";
import { temporaryLimits } from "../../model/amqp-limits.ts";
import { describeObject } from "../../model/amqp-refusals.ts";
import type { AmqpMessage } from "../../model/message.ts";
import type { AmqpName, AmqpQueueSpec } from "../../model/topology.ts";
import type { AmqpQueue, QueueCounts } from "../amqp-queue.ts";
import type { AmqpRouting } from "../amqp-routing.ts";
import { sendDeadLetters } from "../dead-letters/send-dead-letters.ts";
import { type ListedChannel, ListedChannels, type ListedConnection } from "../listed-channels.ts";
import { type ListedConsumer, ListedConsumers } from "../listed-consumers.ts";
import type { TopologyCall } from "../topology-port.ts";
import { ChosenNames } from "./names/chosen-names.ts";
import type { Lease } from "./names/name-leases.ts";
import { keyOf, nameOfKey, newStart } from "./names/queue-names.ts";
import { OwnQueues } from "./own-queues.ts";
import { MemoryBudget } from "./queue/memory-budget.ts";
import { MemoryQueue } from "./queue/memory-queue.ts";
import type { QueueBindings } from "./queue-bindings.ts";
import { Guests } from "./relay/guests.ts";
import type { DeleteOptions, QueueAddress } from "./relay/notes.ts";
import { RemoteOwners } from "./relay/remote-owners.ts";
import { RemoteQueue } from "./relay/remote-queue.ts";
import { ReplyAddresses } from "./reply-addresses.ts";
import { retries, within } from "./retries.ts";
import type { TemporaryParts } from "./temporary-parts.ts";
import type {
  BindingWatcher,
  ExchangeBinding,
  ReplyAddress,
  StoredTopology,
  TemporaryBinding,
  TemporaryQueues,
} from "./temporary-port.ts";

/** `routing.amqp` need not exist yet. */
export const createTemporaryQueues = (routing: AmqpRouting, stored: StoredTopology): TemporaryQueues =>
  new BrokerTemporaryQueues(routing, stored);

function partsOf(routing: AmqpRouting, stored: StoredTopology, watchers: ReadonlySet<BindingWatcher>): TemporaryParts {
  let start: string | undefined;
  return {
    routing,
    stored,
    get start() {
      start ??= newStart(routing.random);
      return start;
    },
    leaseMs: Math.max(
      temporaryLimits.leaseMsMin,
      temporaryLimits.electionsPerLease * (routing.relay?.electionTimeoutMs ?? 0),
    ),
    budget: new MemoryBudget(temporaryLimits.messageBytes),
    feed: {
      added(binding) {
        for (const watcher of watchers) watcher.added(binding);
      },
      removed: (binding, isInCharge) =>
        Promise.all([...watchers].map((watcher) => watcher.removed(binding, isInCharge))).then(() => {}),
    },
    sendLetters: ({ spec, rules }, letters) => sendDeadLetters(routing, spec, rules, letters),
  };
}

class BrokerTemporaryQueues implements TemporaryQueues {
  readonly consumers = new ListedConsumers();
  readonly channels = new ListedChannels();
  readonly #watchers = new Set<BindingWatcher>();
  readonly #parts: TemporaryParts;
  readonly #own: OwnQueues;
  readonly #replies: ReplyAddresses;
  readonly #remote: RemoteOwners;
  readonly #names: ChosenNames;
  readonly #guests: Guests;
  readonly #unwatch: (() => void)[];

  constructor(routing: AmqpRouting, stored: StoredTopology) {
    const { view, clock } = routing;
    this.#parts = partsOf(routing, stored, this.#watchers);
    this.#own = new OwnQueues(this.#parts);
    this.#replies = new ReplyAddresses(this.#parts);
    this.#remote = new RemoteOwners(this.#parts);
    this.#names = new ChosenNames(this.#parts, (key) => this.#own.evict(key, nameLost(nameOfKey(key))));
    const { grants, leases } = this.#names;
    this.#guests = new Guests(view, {
      clock,
      own: this.#own,
      consumers: this.consumers,
      channels: this.channels,
      grants,
      leases,
      find: (address) => this.#findHere(address),
    });
    const followView = (): void => {
      grants.noteElection();
      this.#guests.dropLost();
    };
    this.#unwatch = [stored.watch(this.#own), ...(routing.relay === undefined ? [] : [view.watch(followView)])];
  }

  get usedBytes(): number {
    return this.#parts.budget.usedBytes;
  }

  ownCount(vhost: string): number {
    return this.#own.countIn(vhost);
  }

  find(at: AmqpName): AmqpQueue | undefined {
    const key = keyOf(at);
    return this.#findHere({ key }) ?? this.#remote.find(at, key);
  }

  async lookUp(at: AmqpName, context: CallContext): Promise<AmqpQueue | undefined> {
    const key = keyOf(at);
    return this.#findHere({ key }) ?? (await this.#remote.lookUp(at, context)) ?? this.#findHere({ key });
  }

  *list(vhost?: string): Sliced<AmqpQueue[]> {
    const queues: AmqpQueue[] = [];
    yield* scan(this.#all(), ({ queue }) => {
      if (queue.spec.vhost !== (vhost ?? queue.spec.vhost)) return;
      if (queue instanceof MemoryQueue || this.find(queue.spec) === queue) queues.push(queue);
    });
    return queues;
  }

  ownQueues(): MemoryQueue[] {
    return Array.from(this.#own.all(), ({ queue }) => queue);
  }

  async counts(vhost: string, context: CallContext): Promise<ReadonlyMap<AmqpQueue, QueueCounts>> {
    const counts = new Map<AmqpQueue, QueueCounts>(await this.#remote.counts(vhost, context));
    for (const { queue } of this.#own.all()) if (queue.spec.vhost === vhost) counts.set(queue, queue.counts);
    return counts;
  }

  async declare(spec: AmqpQueueSpec, by: TopologyCall): Promise<AmqpQueue | undefined> {
    if (spec.name === "") return this.#own.create(spec, by.connection);
    for (
      const retry = retries(this.#parts, by.call);
      ;
      await retry(`the controller does not grant the name of ${describeObject("queue", spec)}`)
    ) {
      const known = await this.lookUp(spec, by.call);
      const outcome = known === undefined ? await this.#names.leases.take(keyOf(spec)) : undefined;
      if (outcome === "stored") return undefined;
      if (outcome === "later") continue;
      const queue = known ?? this.#createWith(outcome as Lease, spec, by);
      if (queue instanceof MemoryQueue) await this.#own.followers.informed();
      return queue;
    }
  }

  delete(queue: AmqpQueue, options: DeleteOptions, context: CallContext): Promise<number> {
    return queue instanceof RemoteQueue ? queue.delete(options, context) : this.#own.delete(queue, options);
  }

  bind(queue: AmqpQueue, binding: ExchangeBinding, context: CallContext): Promise<void> {
    return queue instanceof RemoteQueue
      ? queue.setBinding(binding, true, context)
      : this.#own.setBinding(queue, binding, true);
  }

  unbind(queue: AmqpQueue, binding: ExchangeBinding, context: CallContext): Promise<void> {
    return queue instanceof RemoteQueue
      ? queue.setBinding(binding, false, context)
      : this.#own.setBinding(queue, binding, false);
  }

  *bindings(vhost?: string): Sliced<TemporaryBinding[]> {
    const found: TemporaryBinding[] = [];
    yield* scan(this.#all(), ({ queue, bindings }) => {
      if (queue.spec.vhost !== (vhost ?? queue.spec.vhost)) return;
      for (const binding of bindings.all())
        if (!this.#parts.stored.isExchangeDeleted(binding.exchangeId)) found.push(binding);
    });
    return found;
  }

  watchBindings(watcher: BindingWatcher): () => void {
    for (const { bindings } of this.#all()) for (const binding of bindings.all()) watcher.added(binding);
    this.#watchers.add(watcher);
    return () => void this.#watchers.delete(watcher);
  }

  catchUp(context: CallContext): Promise<void> | undefined {
    return this.#remote.catchUp(context);
  }

  catchUpWithAll(context: CallContext): Promise<void> | undefined {
    return this.#remote.catchUpWithAll(context);
  }

  async withFreeName<T>(at: AmqpName, context: CallContext, declare: () => Promise<T>): Promise<T> {
    const queue = describeObject("queue", at);
    for (
      const retry = retries(this.#parts, context);
      ;
      await retry(`the name of ${queue} may belong to a temporary queue of an absent broker`)
    ) {
      const release = await this.#names.grants.reserve(keyOf(at));
      if (release !== undefined) return declare().finally(release);
      if ((await this.lookUp(at, context)) !== undefined)
        throw new QuireError("CONFLICT", `${queue} is a temporary queue`);
    }
  }

  openConnection(id: string, evict: (error: QuireError) => void): { end(): Promise<void> } {
    return this.#own.openConnection(id, evict);
  }

  async listConsumers(vhost: string | undefined, context: CallContext): Promise<ListedConsumer[]> {
    return [...this.consumers.of(vhost), ...(await this.#remote.consumers(vhost, context))];
  }

  async listChannels(vhost: string | undefined, context: CallContext): Promise<ListedChannel[]> {
    return [...this.channels.of(vhost), ...(await this.#remote.channels(vhost, context))];
  }

  async listConnections(
    nodeId: NodeId,
    ids: readonly string[],
    context: CallContext,
  ): Promise<readonly ListedConnection[] | undefined> {
    if (nodeId === this.#parts.routing.view.self) return this.channels.connections(ids);
    return await this.#remote.connections(nodeId, ids, context);
  }

  openReplyAddress(vhost: string, receive: (message: AmqpMessage) => void): ReplyAddress {
    return this.#replies.open(vhost, receive);
  }

  accept(pipe: OpenBytePipe): void {
    this.#guests.accept(pipe);
  }

  async close(): Promise<void> {
    for (const unwatch of this.#unwatch) unwatch();
    const released = this.#own.deleteAll().then(() => this.#names.leases.close());
    await within(this.#parts.routing.clock, temporaryLimits.currentMs, released);
    this.#names.close();
    this.#remote.close();
    this.#guests.close();
  }

  #findHere(address: QueueAddress): MemoryQueue | undefined {
    return this.#own.find(address) ?? this.#replies.find(address.key);
  }

  /** Another declaration on this broker may have used the same grant first. */
  #createWith(lease: Lease, spec: AmqpQueueSpec, { connection }: TopologyCall): MemoryQueue {
    let created: MemoryQueue | undefined;
    try {
      const first = this.#own.find({ key: keyOf(spec) });
      if (first !== undefined) return first;
      created = this.#own.create(spec, connection, lease);
      return created;
    } finally {
      if (created === undefined) lease.release();
    }
  }

  *#all(): Generator<{ readonly queue: AmqpQueue; readonly bindings: QueueBindings }> {
    yield* this.#own.all();
    for (const queue of this.#remote.queues()) yield { queue, bindings: queue.bindings };
  }
}

const nameLost = (at: AmqpName): QuireError =>
  new QuireError(
    "QUORUM_UNAVAILABLE",
    `the exclusive ${describeObject("queue", at)} has ended, because this broker could not reach the controller`,
  );
