import { type Authors, joinAuthors } from "../../../base/access/authors.ts";
import { SetsByKey } from "../../../base/algorithms/sets-by-key.ts";
import { QuireError } from "../../../base/errors.ts";
import { amqpLimits } from "../model/amqp-limits.ts";
import { queueLimitReached, vhostNotFound } from "../model/amqp-refusals.ts";
import { isBuiltIn } from "../model/descriptions.ts";
import { byteLengthOf } from "../model/short-text.ts";
import { tableBytes } from "../model/table-codec.ts";
import type {
  AmqpQueueSpec,
  BindingSpec,
  ExchangeInfo,
  ExchangeSpec,
  PolicySpec,
  QueueType,
  StoredQueueInfo,
  VhostDetails,
} from "../model/topology.ts";
import { changedDetails, detailsIn, hasDetails } from "../model/vhost-details.ts";
import type { AmqpChange, StoredBinding } from "./amqp-info.ts";
import { BindingTable } from "./binding-table.ts";
import { PolicyTable } from "./policy-table.ts";

export interface Vhost {
  readonly exchanges: Map<string, ExchangeInfo>;
  readonly queues: Map<string, StoredQueueInfo>;
  bindings: BindingTable;
  readonly policies: PolicyTable;
  defaultQueueType?: QueueType;
  details?: VhostDetails | undefined;
}

const COUNTED = {
  exchanges: "exchanges",
  storedQueues: "stored queues",
  storedBindings: "bindings of stored queues and exchanges",
  policies: "policies",
};
type Counted = keyof typeof COUNTED;
type Sized = ExchangeSpec | AmqpQueueSpec | BindingSpec | PolicySpec;

function bytesOf(object: Sized): number {
  if ("pattern" in object) return Buffer.byteLength(JSON.stringify(object));
  const names = "source" in object ? [object.source, object.destination, object.routingKey] : [object.name];
  const authorBytes = object.authors === undefined ? 0 : Buffer.byteLength(JSON.stringify(object.authors));
  return names.reduce(
    (sum, name) => sum + byteLengthOf(name),
    byteLengthOf(object.vhost) + tableBytes(object.arguments) + authorBytes,
  );
}

/**
 * The stored AMQP objects with their indexes and totals. A binding never outlasts one of its ends. Only `checkRoom`,
 * `joinAuthors`, `changeDetails` and `vhost` refuse anything.
 */
export class AmqpStore {
  readonly vhosts = new Map<string, Vhost>();
  readonly exchangeIds = new Set<number>();
  readonly #queuesByTopic = new SetsByKey<string, StoredQueueInfo>();
  readonly counts = { exchanges: 0, builtInExchanges: 0, storedQueues: 0, streams: 0, storedBindings: 0, policies: 0 };
  #bytes = 0;
  /** The share of `#bytes` that the bindings of each exchange have, by its id. Its deletion need not measure them. */
  readonly #bindingBytes = new Map<number, number>();
  #changes: AmqpChange[] = [];

  /** Returns the changes since the last call. */
  takeChanges(): AmqpChange[] {
    const changes = this.#changes;
    this.#changes = [];
    return changes;
  }

  /** @throws QuireError VHOST_NOT_FOUND */
  vhost(name: string): Vhost {
    const vhost = this.vhosts.get(name);
    if (vhost === undefined) throw vhostNotFound(name);
    return vhost;
  }

  /** Sorted by id, so that the order does not depend on a snapshot. */
  queuesOfTopic(topic: string): StoredQueueInfo[] {
    return [...this.#queuesByTopic.get(topic)].sort((a, b) => a.id - b.id);
  }

  /** @throws QuireError QUOTA_EXCEEDED; PRECONDITION_FAILED for the limit of the virtual host */
  checkRoom(kind: Counted, object: Sized, replaced?: Sized): void {
    if (kind === "storedQueues" && replaced === undefined) {
      const { queues, details: { maxQueues } = {} } = this.vhost(object.vhost);
      if (maxQueues !== undefined && queues.size >= maxQueues)
        throw queueLimitReached(object as AmqpQueueSpec, maxQueues);
    }
    if (replaced === undefined && this.counts[kind] >= amqpLimits[kind])
      throw exceeded(this.counts[kind], COUNTED[kind], amqpLimits[kind]);
    const added = bytesOf(object) - (replaced === undefined ? 0 : bytesOf(replaced));
    if (added > 0 && this.#bytes + added > amqpLimits.storedBytes)
      throw exceeded(this.#bytes, "bytes in the names and arguments of AMQP objects", amqpLimits.storedBytes);
  }

  addVhost(vhost: string): void {
    this.vhosts.set(vhost, {
      exchanges: new Map(),
      queues: new Map(),
      bindings: new BindingTable(),
      policies: new PolicyTable(),
    });
    this.#changes.push({ kind: "vhost", vhost });
  }

  setDefaultQueueType(name: string, type: QueueType): void {
    const vhost = this.vhost(name);
    if (vhost.defaultQueueType === type) return;
    vhost.defaultQueueType = type;
    this.#changes.push({ kind: "vhost", vhost: name });
  }

  changeDetails(name: string, given: VhostDetails): void {
    const vhost = this.vhost(name);
    const changed = changedDetails(vhost.details ?? {}, given);
    if (Object.keys(changed).length === 0) return;
    const details = detailsIn({ ...vhost.details, ...changed });
    vhost.details = hasDetails(details) ? details : undefined;
    this.#changes.push({ kind: "vhost", vhost: name });
  }

  /** Begins the deletion of a virtual host. Reports no changes, because the exchanges of the bindings end too. */
  deleteBindingsOfVhost(name: string): void {
    const vhost = this.vhost(name);
    for (const exchange of vhost.exchanges.values())
      this.#uncountBindings(exchange, vhost.bindings.from(exchange.name).size);
    vhost.bindings = new BindingTable();
  }

  /** The caller has deleted the queues. */
  deleteVhost(vhost: string): void {
    const { exchanges, policies } = this.vhost(vhost);
    for (const exchange of exchanges.values()) this.deleteExchange(exchange);
    for (const policy of policies.all) this.deletePolicy(policy);
    this.vhosts.delete(vhost);
    this.#changes.push({ kind: "vhost", vhost });
  }

  addExchange(exchange: ExchangeInfo): void {
    this.vhost(exchange.vhost).exchanges.set(exchange.name, exchange);
    this.exchangeIds.add(exchange.id);
    this.#count("exchanges", exchange, 1);
    this.#changes.push({ kind: "exchange", exchange, isDeleted: false });
  }

  deleteExchange(exchange: ExchangeInfo): void {
    const { exchanges, bindings } = this.vhost(exchange.vhost);
    this.#uncountBindings(exchange, bindings.deleteFrom(exchange.name).size);
    for (const binding of bindings.deleteTo("exchange", exchange.name)) this.#bindingDeleted(binding);
    exchanges.delete(exchange.name);
    this.exchangeIds.delete(exchange.id);
    this.#count("exchanges", exchange, -1);
    this.#changes.push({ kind: "exchange", exchange, isDeleted: true });
  }

  /** Adds a queue, or replaces it with a new object that has other rules. */
  setQueue(queue: StoredQueueInfo): void {
    const { queues } = this.vhost(queue.vhost);
    const replaced = queues.get(queue.name);
    queues.set(queue.name, queue);
    // In this order, the topic keeps its set.
    this.#queuesByTopic.add(queue.topic, queue);
    if (replaced === undefined) this.#count("storedQueues", queue, 1);
    else this.#queuesByTopic.delete(queue.topic, replaced);
    this.#changes.push({ kind: "queue", queue, isDeleted: false });
  }

  deleteQueue(queue: StoredQueueInfo, wasEmpty?: true): void {
    const { queues, bindings } = this.vhost(queue.vhost);
    for (const binding of bindings.deleteTo("queue", queue.name)) this.#bindingDeleted(binding);
    queues.delete(queue.name);
    this.#queuesByTopic.delete(queue.topic, queue);
    this.#count("storedQueues", queue, -1);
    this.#changes.push({ kind: "queue", queue, isDeleted: true, ...(wasEmpty && { wasEmpty }) });
  }

  addBinding(binding: StoredBinding): void {
    this.vhost(binding.vhost).bindings.add(binding);
    this.#count("storedBindings", binding, 1);
    this.#changes.push({ kind: "binding", binding, isDeleted: false });
  }

  deleteBinding(binding: StoredBinding): void {
    this.vhost(binding.vhost).bindings.delete(binding);
    this.#bindingDeleted(binding);
  }

  /** @throws QuireError QUOTA_EXCEEDED */
  joinAuthors(kind: Counted, object: Sized, added: Authors): void {
    const authors = joinAuthors(object.authors, added);
    if (authors === object.authors) return;
    this.checkRoom(kind, { ...object, authors }, object);
    this.#count(kind, object, -1);
    object.authors = authors;
    this.#count(kind, object, 1);
    this.#changes.push({ kind: "authors", vhost: object.vhost });
  }

  /** Returns the result of `PolicyTable.set`. */
  setPolicy(policy: PolicySpec): ReturnType<PolicyTable["set"]> {
    const { policies } = this.vhost(policy.vhost);
    const replaced = policies.get(policy.name);
    if (replaced !== undefined) this.#count("policies", replaced, -1);
    this.#count("policies", policy, 1);
    this.#changes.push({ kind: "policies", vhost: policy.vhost });
    return policies.set(policy);
  }

  deletePolicy(policy: PolicySpec): void {
    this.vhost(policy.vhost).policies.delete(policy.name);
    this.#count("policies", policy, -1);
    this.#changes.push({ kind: "policies", vhost: policy.vhost });
  }

  #bindingDeleted(binding: StoredBinding): void {
    this.#count("storedBindings", binding, -1);
    this.#changes.push({ kind: "binding", binding, isDeleted: true });
  }

  /** Takes all bindings of an exchange out of the totals. */
  #uncountBindings({ id }: ExchangeInfo, count: number): void {
    this.counts.storedBindings -= count;
    this.#bytes -= this.#bindingBytes.get(id) ?? 0;
    this.#bindingBytes.delete(id);
  }

  #count(kind: Counted, object: Sized, sign: 1 | -1): void {
    this.counts[kind] += sign;
    if (kind === "exchanges" && isBuiltIn(object as ExchangeInfo)) this.counts.builtInExchanges += sign;
    if (kind === "storedQueues" && (object as StoredQueueInfo).group === undefined) this.counts.streams += sign;
    const bytes = sign * bytesOf(object);
    this.#bytes += bytes;
    if (kind !== "storedBindings") return;
    const { exchangeId } = object as StoredBinding;
    this.#bindingBytes.set(exchangeId, (this.#bindingBytes.get(exchangeId) ?? 0) + bytes);
  }
}

export const exceeded = (count: number, what: string, limit: number): QuireError =>
  new QuireError(
    "QUOTA_EXCEEDED",
    `the cluster has ${count} ${what}; the limit is ${limit}: delete those that are not needed`,
    { details: { limit } },
  );
