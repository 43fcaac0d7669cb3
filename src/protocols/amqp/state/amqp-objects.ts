import { type Author, authorsIn } from "../../../base/access/authors.ts";
import { finish, type Sliced, visitEach } from "../../../base/scheduler/sliced.ts";
import type { MetadataChange } from "../../../core/cluster/metadata/metadata-change.ts";
import { type Applied, type ApplyContext, NO_CHANGE } from "../../../core/cluster/metadata/metadata-section.ts";
import type { ProtocolSection } from "../../../core/cluster/metadata/protocol-sections.ts";
import { wasAppendedWith } from "../../../core/cluster/metadata/replayed-level.ts";
import { SavedRows, type Saving } from "../../../core/cluster/metadata/saved-rows.ts";
import type { QueueGroupInfo } from "../../../core/cluster/queue-info.ts";
import { amqpLimits } from "../model/amqp-limits.ts";
import { amqpQueueNotFound, describeObject, exchangeNotFound, preconditionFailed } from "../model/amqp-refusals.ts";
import { checkBinding, checkSameExchange } from "../model/exchange-rules.ts";
import type { FieldTable } from "../model/field-table.ts";
import { type Packed, pack, unpack } from "../model/packed.ts";
import type { PolicyTarget } from "../model/policy-definition.ts";
import { checkSameQueue, queueRulesOf, queueTypeOf } from "../model/queue-rules.ts";
import { ttlPeriodsOf, withFormerTtls } from "../model/queue-ttl.ts";
import { encodeTable } from "../model/table-codec.ts";
import type {
  BindingSpec,
  ExchangeInfo,
  ExchangeSpec,
  FormerTtl,
  PolicySpec,
  QueueRules,
  QueueType,
  StoredQueueInfo,
  VhostDetails,
} from "../model/topology.ts";
import type {
  AmqpChange,
  AmqpCommand,
  AmqpMetadataChange,
  AmqpOutcome,
  DeclareAmqpQueue,
  ExistingTopic,
  StoredBinding,
  StoredTotals,
} from "./amqp-info.ts";
import { AmqpStore, exceeded, type Vhost } from "./amqp-store.ts";
import { revised } from "./policy-table.ts";
import { adoptStorage, createStorage, deleteStorage, type NewTopic, updateStorage } from "./queue-storage.ts";
import { DEFAULT_VHOST } from "./queue-topic.ts";

type Command<Kind> = Extract<AmqpCommand, { readonly kind: Kind }>;

interface CreateAmqpQueue extends Omit<DeclareAmqpQueue, "topic"> {
  readonly topic: NewTopic | ExistingTopic;
}

interface SavedAmqp {
  readonly amqp?: {
    readonly version: number;
    readonly nextId: number;
    readonly vhosts: readonly string[];
    /** These two are by virtual host. Snapshots below feature level 10 lack them. */
    readonly defaultQueueTypes?: readonly (readonly [string, QueueType])[];
    readonly details?: readonly (readonly [string, VhostDetails])[];
    readonly exchanges: readonly Packed<ExchangeInfo>[];
    readonly queues: readonly Packed<StoredQueueInfo>[];
    readonly bindings: readonly Packed<StoredBinding>[];
    readonly policies: readonly PolicySpec[];
  };
}

const PREDECLARED = {
  "": "direct",
  "amq.direct": "direct",
  "amq.fanout": "fanout",
  "amq.topic": "topic",
  "amq.headers": "headers",
  "amq.match": "headers",
} as const;

/**
 * Returns the TTLs of the messages in a group that a new queue takes over. If they are unknown, as after a mirror, the
 * policy counts as set just now.
 */
function backlogTtls(
  table: FieldTable,
  topic: CreateAmqpQueue["topic"],
  { sections, acceptedTimeMs = 0 }: ApplyContext,
): readonly FormerTtl[] {
  if ("topicId" in topic || topic.group === undefined || !wasAppendedWith(sections, "amqpRules")) return [];
  return topic.ttls ?? ttlPeriodsOf(queueRulesOf(table), acceptedTimeMs);
}

/**
 * Returns a function that derives the rules of a queue whose policy changes in this command. Queues with the same
 * policy, arguments and TTLs share one result.
 */
function rulesAfterPolicy({ sections, acceptedTimeMs = 0 }: ApplyContext) {
  const derived = new Map<PolicySpec | undefined, Map<string, QueueRules>>();
  return ({ arguments: table, rules: before }: StoredQueueInfo, policy: PolicySpec | undefined): QueueRules => {
    if (!derived.has(policy)) derived.set(policy, new Map());
    const ttls = `${before.messageTtlMs}${before.formerTtls === undefined ? "" : JSON.stringify(before.formerTtls)}`;
    const key = table.length === 0 ? ttls : `${ttls} ${encodeTable(table).toString("latin1")}`;
    const known = derived.get(policy)?.get(key);
    if (known !== undefined) return known;
    const after = queueRulesOf(table, policy);
    const rules = !wasAppendedWith(sections, "amqpRules")
      ? after
      : withFormerTtls(after, ttlPeriodsOf(before, acceptedTimeMs));
    derived.get(policy)?.set(key, rules);
    return rules;
  };
}

/** Copies the authors now, because they are the only field that changes in place. */
function packedRows<Spec extends ExchangeInfo | StoredQueueInfo | StoredBinding>(
  lists: readonly Spec[][],
): SavedRows<Packed<Spec>> {
  const objects = ([] as Spec[]).concat(...lists);
  const authors = objects.map((object) => object.authors);
  return SavedRows.of(objects, (object, at) => Object.assign(pack(object), { authors: authors[at] }));
}

/**
 * The virtual hosts of AMQP with their exchanges, stored queues, bindings and policies. A queue exists exactly as long
 * as its topic and its group. The cost of a command depends on the objects that it changes, except that a policy is
 * compared with every queue of its virtual host.
 */
export class AmqpObjects implements ProtocolSection {
  static readonly field = "amqp";
  #store = new AmqpStore();
  /** Exchanges and queues share this counter. */
  #nextId = 1;
  #version = 0;

  constructor() {
    this.#createVhost(DEFAULT_VHOST);
    this.#store.takeChanges();
  }

  readonly commands = {
    "create-vhost": ({ vhost, defaultQueueType }: Command<"create-vhost">): Applied<AmqpOutcome> => {
      this.#createVhost(vhost);
      if (defaultQueueType !== undefined) this.#store.setDefaultQueueType(vhost, defaultQueueType);
      return this.#applied([]);
    },
    "change-vhost": ({ vhost, details }: Command<"change-vhost">): Applied<AmqpOutcome> => {
      this.#store.changeDetails(vhost, details);
      return this.#applied([]);
    },
    "delete-vhost": (command: Command<"delete-vhost">, context: ApplyContext): Applied<AmqpOutcome> =>
      this.#applied(this.#deleteVhost(command, context)),
    "declare-exchange": ({ exchange }: Command<"declare-exchange">): Applied<AmqpOutcome> =>
      this.#applied(this.#declareExchange(unpack(exchange))),
    "delete-exchange": (command: Command<"delete-exchange">): Applied<AmqpOutcome> =>
      this.#applied(this.#deleteExchange(command)),
    "declare-amqp-queue": (command: CreateAmqpQueue, context: ApplyContext): Applied<AmqpOutcome> =>
      this.#applied(this.#declareQueue(command, context)),
    "delete-amqp-queue": (
      { vhost, name, id, wasEmpty }: Command<"delete-amqp-queue">,
      context: ApplyContext,
    ): Applied<AmqpOutcome> => {
      const queue = this.vhosts.get(vhost)?.queues.get(name);
      return this.#applied(queue?.id === id ? [this.#deleteQueue(queue, context, wasEmpty)] : []);
    },
    bind: ({ binding }: Command<"bind">): Applied<AmqpOutcome> => this.#applied(this.#bind(unpack(binding))),
    unbind: ({ binding }: Command<"unbind">): Applied<AmqpOutcome> => {
      const stored = this.vhosts.get(binding.vhost)?.bindings.find(unpack(binding));
      if (stored !== undefined) this.#store.deleteBinding(stored);
      return this.#applied([]);
    },
    "join-authors": (command: Command<"join-authors">): Applied<AmqpOutcome> =>
      this.#applied(this.#joinAuthors(command)),
    "set-policy": ({ policy }: Command<"set-policy">, context: ApplyContext): Applied<AmqpOutcome> =>
      this.#applied(this.#setPolicy(policy, context)),
    "delete-policy": ({ vhost, name }: Command<"delete-policy">, context: ApplyContext): Applied<AmqpOutcome> => {
      const policy = this.vhosts.get(vhost)?.policies.get(name);
      if (policy !== undefined) this.#store.deletePolicy(policy);
      return this.#applied(policy === undefined ? [] : this.#applyPolicies(policy, () => false, context));
    },
  };

  get version(): number {
    return this.#version;
  }

  get nextId(): number {
    return this.#nextId;
  }

  get totals(): StoredTotals {
    return this.#store.counts;
  }

  get vhosts(): ReadonlyMap<string, Vhost> {
    return this.#store.vhosts;
  }

  queuesOfTopic(topic: string): readonly StoredQueueInfo[] {
    return this.#store.queuesOfTopic(topic);
  }

  isExchangeDeleted(id: number): boolean {
    return id < this.#nextId && !this.#store.exchangeIds.has(id);
  }

  /** Deletes the queues of a topic that was deleted. */
  topicDeleted(topic: string): Pick<AmqpMetadataChange, "amqp"> {
    for (const queue of this.queuesOfTopic(topic)) this.#store.deleteQueue(queue);
    return this.#takeChanges();
  }

  /**
   * Deletes the queue that a group serves, before the group is deleted. The controller refuses such a command, but the
   * logs of release 0.3.0 may have it.
   * @throws QuireError PRECONDITION_FAILED if the queue owns its topic, because the right to delete a group must not
   *   delete a topic
   */
  deletingGroup({ name, topic, amqp: served }: QueueGroupInfo): Pick<AmqpMetadataChange, "amqp"> {
    const queue = served && this.vhosts.get(served.vhost)?.queues.get(served.name);
    if (queue?.ownsTopic === true) {
      throw preconditionFailed(
        `queue group ${name} serves the AMQP ${describeObject("queue", queue)}; ` +
          `delete that queue, or the topic ${topic}`,
        queue,
      );
    }
    if (queue !== undefined) this.#store.deleteQueue(queue);
    return this.#takeChanges();
  }

  /** Leaves the field out until the first change. */
  *authors(): Iterable<Author> {
    for (const { exchanges, queues, bindings, policies } of this.vhosts.values())
      for (const objects of [exchanges.values(), queues.values(), bindings.all, policies.all])
        for (const { authors = [] } of objects) yield* authors;
  }

  save(): { readonly amqp?: Saving<Required<SavedAmqp>["amqp"]> } {
    if (this.#version === 0) return {};
    const all = [...this.vhosts.values()];
    const defaultQueueTypes = [...this.vhosts].flatMap(([name, { defaultQueueType: type }]) =>
      type === undefined ? [] : [[name, type] as const],
    );
    const details = [...this.vhosts].flatMap(([name, each]) => (each.details ? [[name, each.details] as const] : []));
    return {
      amqp: {
        version: this.#version,
        nextId: this.#nextId,
        vhosts: [...this.vhosts.keys()],
        ...(defaultQueueTypes.length > 0 && { defaultQueueTypes }),
        ...(details.length > 0 && { details }),
        exchanges: packedRows(all.map(({ exchanges }) => [...exchanges.values()])),
        queues: packedRows(all.map(({ queues }) => [...queues.values()])),
        bindings: packedRows(all.map(({ bindings }) => bindings.all)),
        policies: all.flatMap(({ policies }) => policies.all),
      },
    };
  }

  restore(saved: SavedAmqp): void {
    finish(this.restoreInSlices(saved));
  }

  *restoreInSlices({ amqp }: SavedAmqp): Sliced<void> {
    if (amqp === undefined) return;
    const store = new AmqpStore();
    for (const vhost of amqp.vhosts) store.addVhost(vhost);
    for (const [vhost, type] of amqp.defaultQueueTypes ?? []) store.setDefaultQueueType(vhost, type);
    for (const [vhost, details] of amqp.details ?? []) store.changeDetails(vhost, details);
    yield* visitEach(amqp.exchanges, (exchange) => store.addExchange(unpack(exchange)));
    yield* visitEach(amqp.queues, (queue) => store.setQueue(unpack(queue)));
    yield* visitEach(amqp.bindings, (binding) => store.addBinding(unpack(binding)));
    for (const policy of amqp.policies) store.setPolicy(policy);
    store.takeChanges();
    this.#store = store;
    this.#version = amqp.version;
    this.#nextId = amqp.nextId;
  }

  // The following methods return their changes to other sections.

  #createVhost(vhost: string): [] {
    if (this.vhosts.has(vhost)) return [];
    if (this.vhosts.size >= amqpLimits.vhosts) throw exceeded(this.vhosts.size, "virtual hosts", amqpLimits.vhosts);
    this.#store.addVhost(vhost);
    for (const [name, type] of Object.entries(PREDECLARED)) {
      this.#store.addExchange({
        id: this.#nextId++,
        vhost,
        name,
        type,
        durable: true,
        autoDelete: false,
        internal: false,
        arguments: [],
      });
    }
    return [];
  }

  #deleteVhost({ vhost: name, queuesMax }: Command<"delete-vhost">, context: ApplyContext): MetadataChange[] {
    const vhost = this.vhosts.get(name);
    if (vhost === undefined) return [];
    if (queuesMax !== undefined && vhost.queues.size > queuesMax) {
      const ownersLast = [...vhost.queues.values()].sort((a, b) => Number(a.ownsTopic) - Number(b.ownsTopic));
      return ownersLast.slice(0, queuesMax).map((queue) => this.#deleteQueue(queue, context));
    }
    const changes: MetadataChange[] = [];
    this.#store.deleteBindingsOfVhost(name);
    if (wasAppendedWith(context.sections, "adoptedTopics")) {
      // These come first, because they would keep the topics of the others.
      for (const queue of vhost.queues.values()) if (!queue.ownsTopic) changes.push(this.#deleteQueue(queue, context));
    }
    // Below that level, a queue can disappear during the loop, with a topic that it has adopted.
    for (const queue of vhost.queues.values()) changes.push(this.#deleteQueue(queue, context));
    this.#store.deleteVhost(name);
    return changes;
  }

  #declareExchange(spec: ExchangeSpec): [] {
    const { vhost, name, type, durable, autoDelete, internal } = spec;
    const known = this.#store.vhost(vhost).exchanges.get(name);
    if (known !== undefined) checkSameExchange(known, spec);
    else {
      this.#store.checkRoom("exchanges", spec);
      this.#store.addExchange({
        id: this.#nextId++,
        vhost,
        name,
        type,
        durable,
        autoDelete,
        internal,
        arguments: spec.arguments,
        ...authorsIn(spec),
      });
    }
    return [];
  }

  #deleteExchange({ vhost: vhostName, name, id, ifUnused }: Command<"delete-exchange">): [] {
    const vhost = this.vhosts.get(vhostName);
    const exchange = vhost?.exchanges.get(name);
    if (vhost === undefined || exchange?.id !== id) return [];
    if (ifUnused && vhost.bindings.from(name).size > 0)
      throw preconditionFailed(`${describeObject("exchange", exchange)} in use`, exchange);
    this.#store.deleteExchange(exchange);
    return [];
  }

  #declareQueue({ queue: packed, topic }: CreateAmqpQueue, context: ApplyContext): MetadataChange[] {
    const spec = unpack(packed);
    const { vhost, name, durable, autoDelete, arguments: table } = spec;
    const { queues, policies } = this.#store.vhost(vhost);
    const known = queues.get(name);
    if (known !== undefined) {
      checkSameQueue(known, spec);
      return [];
    }
    this.#store.checkRoom("storedQueues", spec);
    const policy = policies.policyFor(queueTypeOf(table), name);
    const queue = {
      id: this.#nextId,
      vhost,
      name,
      autoDelete,
      rules: withFormerTtls(queueRulesOf(table, policy), backlogTtls(table, topic, context)),
    };
    const { change, ...storage } =
      "topicId" in topic
        ? createStorage(queue, topic, context)
        : { ...adoptStorage(queue, topic, context.sections), change: NO_CHANGE };
    this.#nextId += 1;
    this.#store.setQueue({
      durable,
      exclusive: false,
      arguments: table,
      ...queue,
      ...storage,
      policy: policy?.name,
      ...authorsIn(spec),
    });
    return [change];
  }

  #deleteQueue(queue: StoredQueueInfo, context: ApplyContext, wasEmpty?: true): MetadataChange {
    this.#store.deleteQueue(queue, wasEmpty);
    return deleteStorage(queue, context);
  }

  #bind(spec: BindingSpec): [] {
    const { vhost, source, destinationType, destination, routingKey, arguments: table } = spec;
    const { exchanges, queues, bindings } = this.#store.vhost(vhost);
    const exchange = exchanges.get(source);
    if (exchange === undefined) throw exchangeNotFound({ vhost, name: source });
    if (destinationType === "queue" && !queues.has(destination)) throw amqpQueueNotFound({ vhost, name: destination });
    if (destinationType === "exchange" && !exchanges.has(destination))
      throw exchangeNotFound({ vhost, name: destination });
    checkBinding(exchange, spec);
    if (bindings.find(spec) !== undefined) return [];
    this.#store.checkRoom("storedBindings", spec);
    this.#store.addBinding({
      vhost,
      source,
      exchangeId: exchange.id,
      destinationType,
      destination,
      routingKey,
      arguments: table,
      ...authorsIn(spec),
    });
    return [];
  }

  #joinAuthors({ object, authors }: Command<"join-authors">): [] {
    const { bindings, queues, exchanges } = this.#store.vhost(object.vhost);
    if ("id" in object) {
      const queue = queues.get(object.name);
      const exchange = exchanges.get(object.name);
      if (queue?.id === object.id) this.#store.joinAuthors("storedQueues", queue, authors);
      if (exchange?.id === object.id) this.#store.joinAuthors("exchanges", exchange, authors);
    } else {
      const binding = bindings.find(unpack(object));
      if (binding !== undefined) this.#store.joinAuthors("storedBindings", binding, authors);
    }
    return [];
  }

  #setPolicy(
    { vhost, name, pattern, applyTo, priority, definition, authors }: PolicySpec,
    context: ApplyContext,
  ): MetadataChange[] {
    const given = { vhost, name, pattern, applyTo, priority, definition, ...authorsIn({ authors }) };
    const policy = wasAppendedWith(context.sections, "amqpRules") ? revised(given) : given;
    const known = this.#store.vhost(vhost).policies.get(name);
    if (JSON.stringify(known) === JSON.stringify(policy)) return [];
    this.#store.checkRoom("policies", policy, known);
    return this.#applyPolicies(policy, this.#store.setPolicy(policy), context);
  }

  /** Updates the queues to which the changed policy has applied, or which it matches now. */
  #applyPolicies(
    changed: PolicySpec,
    matches: (target: PolicyTarget, name: string) => boolean,
    context: ApplyContext,
  ): MetadataChange[] {
    const { queues, policies } = this.#store.vhost(changed.vhost);
    const rulesOf = rulesAfterPolicy(context);
    const changes: MetadataChange[] = [];
    for (const before of [...queues.values()]) {
      if (before.policy !== changed.name && !matches(before.rules.type, before.name)) continue;
      const policy = policies.policyFor(before.rules.type, before.name);
      if (policy?.name === before.policy && before.policy !== changed.name) continue;
      const queue = { ...before, policy: policy?.name, rules: rulesOf(before, policy) };
      this.#store.setQueue(queue);
      const change = updateStorage(queue, before.rules, context);
      if (change !== NO_CHANGE) changes.push(change);
    }
    return changes;
  }

  #takeChanges(): { amqp?: AmqpChange[] } {
    const amqp = this.#store.takeChanges();
    if (amqp.length === 0) return {};
    this.#version += 1;
    return { amqp };
  }

  #applied(elsewhere: readonly AmqpMetadataChange[]): Applied<AmqpOutcome> {
    // `flatMap` would copy the own changes one by one, and there may be 250,000.
    const amqp = elsewhere.flatMap((part) => part.amqp ?? []).concat(this.#takeChanges().amqp ?? []);
    const change = {
      ...NO_CHANGE,
      topics: elsewhere.flatMap(({ topics }) => topics),
      replicaSets: elsewhere.flatMap(({ replicaSets }) => replicaSets),
      groups: elsewhere.flatMap(({ groups }) => groups),
      amqp,
    };
    return { result: { version: this.#version, isChanged: amqp.length > 0 }, change };
  }
}
