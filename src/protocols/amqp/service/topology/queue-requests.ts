/**
 * The requests about queues. Here stored and temporary queues share one namespace. The controller checks both kinds of
 * declarations, and the loser of a race starts again.
 */

import type { Operation, Permission } from "../../../../base/access/access.ts";
import { onQueue } from "../../../../base/access/scoped-rule-names.ts";
import { countdown } from "../../../../base/call-context.ts";
import { QuireError, toRefusal } from "../../../../base/errors.ts";
import { checkTopicName } from "../../../../base/names.ts";
import { ABANDONED_BY_DEFAULT } from "../../../../base/queues/abandonment-rules.ts";
import { checkNotCompanion } from "../../../../base/topics/companion-topic.ts";
import type { PartitionAnswer } from "../../../../core/broker/queues/queues-port.ts";
import { onExchange, onServerNamedQueues } from "../../model/amqp-permissions.ts";
import { amqpQueueNotFound, describeObject, preconditionFailed } from "../../model/amqp-refusals.ts";
import { fieldOf } from "../../model/field-table.ts";
import { pack } from "../../model/packed.ts";
import { isClientLocal } from "../../model/queue-arguments.ts";
import {
  adoptedTopicOf,
  checkQueueSpec,
  checkSameQueue,
  isTemporary,
  queueRulesOf,
  withDefaultType,
} from "../../model/queue-rules.ts";
import type { AmqpName, AmqpQueueSpec } from "../../model/topology.ts";
import type { DeclareAmqpQueue, ExistingTopic } from "../../state/amqp-info.ts";
import { amqpOf } from "../../state/local-amqp.ts";
import type { AmqpQueue, QueueCounts } from "../amqp-queue.ts";
import { authorsFor, joinQueueAuthors } from "../rights/declare-routes.ts";
import { toDeleteStorage } from "../rights/denied-changes.ts";
import { onTopicOf, toReach } from "../rights/route-needs.ts";
import { StoredQueue } from "../stored/stored-queue.ts";
import { isMadeStoredName, makeStoredName } from "../temporary/names/queue-names.ts";
import type { DeclaredQueue, QueueDeletion, TopologyCall } from "../topology-port.ts";
import type { KnownTopology } from "./known-topology.ts";
import {
  begin,
  change,
  checkNotReserved,
  checkOwner,
  checkShortText,
  checkVhost,
  lookUpQueue,
  toInspect,
} from "./requests.ts";
import { retrying } from "./stored-changes.ts";

const EMPTY: QueueCounts = { ready: 0, unacknowledged: 0, consumers: 0 };
/**
 * The maximum time that a deletion without conditions waits for the number of messages. A queue without a leader can
 * still be deleted.
 */
const COUNT_MS_MAX = 2_000;
/** The operations that a queue's owner can perform on its topic. */
const OWNING: readonly Operation[] = ["create", "read", "write", "delete"];

const onTopic = (operations: readonly Operation[], name: string): Permission[] =>
  operations.map((operation) => ({ operation, resource: "topic", name }));

/** Another client has declared or deleted the queue at the same time, so the declaration starts again. */
const isRace = ({ reason }: QuireError): boolean => reason === "CONFLICT" || reason === "QUEUE_NOT_FOUND";

export async function declareQueue(
  known: KnownTopology,
  given: AmqpQueueSpec,
  by: TopologyCall,
  existing?: ExistingTopic,
): Promise<DeclaredQueue> {
  const authors = fieldOf(given.arguments, "x-dead-letter-exchange") && authorsFor(known, by);
  const spec = { ...given, durable: given.durable && !given.exclusive, authors };
  checkShortText("the name of the queue", spec.name);
  const isStored = !isTemporary(spec);
  // An import or a restore brings back a server-named queue.
  if (!(isStored && by.connection === undefined && isMadeStoredName(spec.name))) checkNotReserved("queue", spec.name);
  if (spec.exclusive && by.connection === undefined)
    throw preconditionFailed("only an AMQP connection can declare an exclusive queue", spec);
  if (existing !== undefined && !isStored)
    throw preconditionFailed(`${describeObject("queue", spec)} is temporary, so it cannot have a topic`, spec);
  if (spec.name === "") {
    // Nothing in the metadata can conflict with a name that this broker makes, so a temporary queue needs no
    // controller.
    await by.call.require([onServerNamedQueues("create", spec.vhost)]);
    return await create(known, spec, by, undefined);
  }
  return await retrying(known.routing, by.call, isRace, async () => {
    await begin(known, [onQueue("create", spec)], by);
    const queue = await lookUpQueue(known, spec, by.call);
    const defaultType = amqpOf(known.routing.view).defaultQueueType(spec.vhost);
    // A restored queue, or one that exists, may be older than the default.
    const takesDefault = queue === undefined ? existing === undefined : queue.rules.type === defaultType;
    const typed = takesDefault ? withDefaultType(spec, defaultType) : spec;
    if (queue === undefined) return await create(known, typed, by, existing);
    checkOwner(queue, by);
    checkSameQueue(queue.spec, typed);
    await joinQueueAuthors(known, spec, by);
    if (queue.kind !== "temporary") await known.changes.awaitBrokers();
    return await touch(queue, by);
  });
}

async function create(
  known: KnownTopology,
  spec: AmqpQueueSpec,
  by: TopologyCall,
  existing: ExistingTopic | undefined,
): Promise<DeclaredQueue> {
  const { vhost, name } = spec;
  checkVhost(known, spec);
  checkQueueSpec(spec);
  known.routing.amqp.ignored.checkArguments(spec, spec.arguments);
  const { deadLetterExchange, deadLetterRoutingKey = "" } = queueRulesOf(spec.arguments);
  if (deadLetterExchange !== undefined) {
    await by.call.require([
      name === "" ? onServerNamedQueues("read", vhost) : onQueue("read", spec),
      onExchange("write", { vhost, name: deadLetterExchange }),
    ]);
    // Each move is checked too, but only this check can refuse the declaration.
    const target = deadLetterExchange === "" ? known.queue({ vhost, name: deadLetterRoutingKey }) : undefined;
    if (target !== undefined) await by.call.require(toReach(target));
  }
  await known.routing.amqp.limits.checkNewQueue(spec);
  if (isTemporary(spec)) {
    const queue = await known.temporary.declare(spec, by);
    if (queue === undefined)
      throw new QuireError(
        "CONFLICT",
        `${describeObject("queue", spec)} was declared as a stored queue at the same time; try again`,
      );
    checkOwner(queue, by);
    checkSameQueue(queue.spec, spec);
    return { queue, counts: name === "" ? EMPTY : await queue.count(by.call) };
  }
  return await createStored(known, { ...spec, name: name || makeStoredName(known.routing.random) }, by, existing);
}

async function createStored(
  known: KnownTopology,
  spec: AmqpQueueSpec,
  by: TopologyCall,
  existing: ExistingTopic | undefined,
): Promise<DeclaredQueue> {
  const topic = await topicFor(spec, by, existing);
  const { self } = known.routing.view;
  const isLocal = by.connection !== undefined && isClientLocal(spec.arguments);
  const command = { kind: "declare-amqp-queue", queue: pack(spec), topic, ...(isLocal && { leader: self }) } as const;
  const { isChanged } = await change(known, command, by);
  if (!isChanged) await joinQueueAuthors(known, spec, by);
  const queue = known.storedQueue(spec);
  if (queue === undefined) throw amqpQueueNotFound(spec);
  // The partition of a new queue has no leader yet, and a restored group is paused.
  const isEmpty = existing !== undefined || (isChanged && "mayNameTopic" in topic);
  // A TTL counts from the leader's acceptance, so the first election would prolong it. Other queues need not delay the
  // client's next declaration.
  const needsLeader = by.connection !== undefined && queue.rules.messageTtlMs !== undefined;
  return isEmpty && !needsLeader ? { queue, counts: EMPTY } : await touch(queue, by);
}

/** Checks the permissions on a topic that exists. */
async function topicFor(
  spec: AmqpQueueSpec,
  { call }: TopologyCall,
  existing: ExistingTopic | undefined,
): Promise<DeclareAmqpQueue["topic"]> {
  const allows = (needed: readonly Permission[]): boolean =>
    needed.every((permission) => call.permissions?.allows(permission) ?? true);
  const topic = existing?.topic ?? adoptedTopicOf(spec.arguments);
  if (topic === undefined) return { mayNameTopic: allows(onTopic(OWNING, spec.name)) };
  checkTopicName(topic);
  checkNotCompanion(topic);
  if (existing !== undefined) {
    const onGroup: Permission[] =
      existing.group === undefined ? [] : [{ operation: "alter", resource: "group", name: existing.group }];
    await call.require([...onTopic([...OWNING, "alter"], topic), ...onGroup]);
    return existing;
  }
  await call.require(onTopic(["read", "write"], topic));
  // A user who may not change the retention of a topic must not suspend it for ever with a group.
  return {
    topic,
    ownsTopic: false,
    ...(!allows(onTopic(["alter"], topic)) && ABANDONED_BY_DEFAULT),
  };
}

/** A declaration restarts the `x-expires` of the queue. */
async function touch(queue: AmqpQueue, { call }: TopologyCall): Promise<DeclaredQueue> {
  return { queue, counts: await (queue.touch?.(call) ?? queue.count(call)) };
}

export async function inspectQueue(known: KnownTopology, at: AmqpName, by: TopologyCall): Promise<DeclaredQueue> {
  await by.call.require([toInspect(known, onQueue("describe", at))]);
  const queue = await existingQueue(known, at, by);
  if (by.connection !== undefined) checkOwner(queue, by);
  return await touch(queue, by);
}

async function existingQueue(known: KnownTopology, at: AmqpName, { call }: TopologyCall): Promise<AmqpQueue> {
  await known.catchUpIfPossible(call);
  let queue = await lookUpQueue(known, at, call);
  if (queue === undefined) {
    await known.catchUp(call);
    queue = await lookUpQueue(known, at, call);
  }
  if (queue === undefined) throw amqpQueueNotFound(at);
  return queue;
}

export async function useQueue(
  known: KnownTopology,
  at: AmqpName,
  use: "read" | "describe",
  by: TopologyCall,
): Promise<AmqpQueue> {
  const { call } = by;
  await call.require([onQueue(use, at)]);
  const queue = await existingQueue(known, at, by);
  if (use === "read" || by.connection !== undefined) checkOwner(queue, by);
  if (use === "read") await call.require(onTopicOf(amqpOf(known.routing.view), "read", at));
  return queue;
}

/** As in RabbitMQ, a missing queue is not an error. */
export async function deleteQueue(
  known: KnownTopology,
  at: AmqpName,
  options: QueueDeletion,
  by: TopologyCall,
): Promise<number> {
  await begin(known, [onQueue("delete", at)], by);
  const info = amqpOf(known.routing.view).queue(at);
  if (options.id !== undefined && options.id !== info?.id) return 0;
  const queue = await lookUpQueue(known, at, by.call);
  if (queue?.kind === "temporary") {
    if (by.connection !== undefined) checkOwner(queue, by);
    return await known.temporary.delete(queue, options, by.call);
  }
  if (queue === undefined || info === undefined) return await known.changes.awaitBrokers().then(() => 0);
  await by.call.require(toDeleteStorage(known.routing, info));
  // A target that takes no dead letters must not prevent a deletion without conditions.
  if ((await queue.awaitDeadLetters?.(by.call)) === false && options.ifEmpty) {
    throw preconditionFailed(
      `${describeObject("queue", at)} not empty: dead letters may still wait for their target`,
      at,
    );
  }
  const decision = options.closure ?? (await decideDeletion(known, queue, options, by));
  if (typeof decision === "string") throw preconditionFailed(`${describeObject("queue", at)} ${decision}`, at);
  await change(
    known,
    {
      kind: "delete-amqp-queue",
      vhost: at.vhost,
      name: at.name,
      id: info.id,
      ...(decision.ifEmpty && { wasEmpty: true }),
    },
    by,
  );
  return decision.ready;
}

/**
 * Judges `if-unused` and `if-empty`. The leader of a stored queue decides them (`QueueCloser`). A stream has no group
 * that could, so it is only counted before the command; RabbitMQ ignores both conditions for streams.
 */
async function decideDeletion(
  known: KnownTopology,
  queue: AmqpQueue,
  options: QueueDeletion,
  by: TopologyCall,
): Promise<PartitionAnswer<"close">> {
  const { ifUnused, ifEmpty } = options;
  if ((ifUnused || ifEmpty) && queue instanceof StoredQueue) {
    return await queue.close(options, by.call).catch((thrown: unknown) => {
      if (known.storedQueue(queue.spec) === queue) throw thrown;
      return { ifEmpty, ready: 0 };
    });
  }
  const { ready, consumers } = await countsToDelete(known, queue, options, by);
  if (ifUnused && consumers > 0) return "in use";
  return ifEmpty && ready > 0 ? "not empty" : { ifEmpty: false, ready };
}

async function countsToDelete(
  { routing }: KnownTopology,
  queue: AmqpQueue,
  { ifUnused, ifEmpty }: QueueDeletion,
  { call }: TopologyCall,
): Promise<QueueCounts> {
  const isNeeded = ifUnused || ifEmpty;
  const remainingMs = isNeeded
    ? call.remainingMs
    : countdown(routing.clock, Math.min(COUNT_MS_MAX, call.remainingMs() / 2));
  const counts = await queue.count({ ...call, remainingMs }).catch(toRefusal);
  if (!(counts instanceof QuireError)) return counts;
  if (isNeeded && counts.reason !== "QUEUE_NOT_FOUND") throw counts;
  return EMPTY;
}
