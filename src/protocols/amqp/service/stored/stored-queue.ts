import { sumOf } from "../../../../base/algorithms/sum-of.ts";
import { assert } from "../../../../base/assert.ts";
import { type CallContext, countdown } from "../../../../base/call-context.ts";
import { QuireError, toRefusal } from "../../../../base/errors.ts";
import { delay } from "../../../../base/waiting.ts";
import type { PartitionAnswer } from "../../../../core/broker/queues/queues-port.ts";
import { toWork } from "../../../../server/routing/streams/work.ts";
import { writeBacklog } from "../../../../server/routing/streams/write.ts";
import type { SessionCall } from "../../../../server/security/session-call.ts";
import { amqpLimits } from "../../model/amqp-limits.ts";
import { amqpQueueNotFound, describeObject } from "../../model/amqp-refusals.ts";
import type { AmqpQueueSpec, QueueRules, StoredQueueInfo } from "../../model/topology.ts";
import type {
  AmqpQueue,
  DeliveryEvents,
  Getter,
  Published,
  QueueConsumer,
  QueueCounts,
  Refusals,
  Subscription,
} from "../amqp-queue.ts";
import type { AmqpRouting } from "../amqp-routing.ts";
import { topicCall } from "../own-call.ts";
import { publishToTopic, topicRefusal } from "../topic-publish.ts";
import type { QueueDeletion } from "../topology-port.ts";
import { isGone, QueueLeaders } from "./queue-leaders.ts";
import { StoredGetter } from "./stored-getter.ts";
import { StoredSubscription } from "./stored-subscription.ts";

/** A replicated queue: a topic with a queue group. Without consumers it has no timer and no stream. */
export class StoredQueue implements AmqpQueue {
  readonly kind = "stored";
  readonly ownerConnection = undefined;
  wasDeletedEmpty = false;
  readonly #leaders: QueueLeaders;

  /** @param current returns undefined after the deletion */
  constructor(routing: AmqpRouting, current: () => StoredQueueInfo | undefined) {
    const first = current();
    assert(first !== undefined, "a queue exists when its object is created");
    this.#leaders = new QueueLeaders(routing, current, first);
  }

  get spec(): AmqpQueueSpec {
    return this.#leaders.info;
  }

  get rules(): QueueRules {
    return this.#leaders.info.rules;
  }

  get topic(): string {
    return this.#leaders.info.topic;
  }

  publish(messages: readonly Published[], call: SessionCall): Promise<Refusals> {
    const leaders = this.#leaders;
    return leaders.track(
      publishToTopic(leaders.routing, leaders.current(), messages, call, () => this.#refusalAfterDeletion()),
      true,
    );
  }

  refusalOf(published: Published): QuireError | undefined {
    return topicRefusal(this.#leaders.routing, this.#leaders.info, published);
  }

  backlog(call: SessionCall): Promise<void> | undefined {
    return writeBacklog(this.#leaders.routing, call);
  }

  async consume(consumer: QueueConsumer, call: SessionCall): Promise<Subscription> {
    await this.#requireWork(call);
    return await StoredSubscription.open(this.#leaders, consumer, call);
  }

  getter(events: DeliveryEvents, call: SessionCall): Getter {
    return new StoredGetter(this.#leaders, events, call);
  }

  count(call: SessionCall): Promise<QueueCounts> {
    return this.#count(false, call);
  }

  /** Like `count`, for a declaration: the time of `x-expires` begins again. */
  touch(call: SessionCall): Promise<QueueCounts> {
    return this.#count(true, call);
  }

  awaitDeadLetters(call: SessionCall): Promise<boolean> {
    return awaitDeadLetters(this.#leaders, call);
  }

  async purge(call: SessionCall): Promise<number> {
    await this.#requireWork(call);
    await this.#leaders.earlier("addingReady");
    return sumOf(await this.#leaders.askAll({ kind: "purge" }, call.signal), (count) => count);
  }

  /**
   * Decides a deletion with conditions. Partition 0 has every consumer. The others are only counted, because an adopted
   * topic keeps its records.
   */
  async close({ ifUnused, ifEmpty }: QueueDeletion, call: SessionCall): Promise<PartitionAnswer<"close">> {
    const leaders = this.#leaders;
    await leaders.earlier("all");
    const waitMs = Math.min(call.remainingMs(), amqpLimits.leaderWaitMs);
    const others = await Promise.all(
      leaders.partitions.slice(1).map((at) => leaders.ask(at, { kind: "count", isUse: false }, call.signal, waitMs)),
    );
    const elsewhere = sumOf(others, ({ ready }) => ready);
    if (ifEmpty && elsewhere > 0) return "not empty";
    const answer = await leaders.ask(0, { kind: "close", ifUnused, ifEmpty }, call.signal, waitMs);
    return typeof answer === "string" ? answer : { ...answer, ready: answer.ready + elsewhere };
  }

  #refusalAfterDeletion(): QuireError | undefined {
    return this.wasDeletedEmpty ? amqpQueueNotFound(this.spec) : undefined;
  }

  async #count(isUse: boolean, call: SessionCall): Promise<QueueCounts> {
    await this.#leaders.earlier("all");
    const counts = await this.#leaders.askAll(
      { kind: "count", isUse },
      call.signal,
      Math.min(call.remainingMs(), amqpLimits.leaderWaitMs),
    );
    const isMeasured = counts.every(({ readyBytes }) => readyBytes !== undefined);
    return {
      ...(isMeasured && { readyBytes: sumOf(counts, ({ readyBytes = 0 }) => readyBytes) }),
      ready: sumOf(counts, ({ ready }) => ready),
      unacknowledged: sumOf(counts, ({ unacknowledged }) => unacknowledged),
      // Each consumer joins every partition.
      consumers: counts[0]?.consumers ?? 0,
    };
  }

  /** Checks the permission to work on the queue's topic. An adopted topic has rules of its own. */
  #requireWork(call: SessionCall): Promise<void> | undefined {
    const { group, info } = this.#leaders;
    return topicCall(call, info).require(toWork(group.topic, group.name));
  }
}

const LOOK_MS = 25;

/** Implements `AmqpQueue.awaitDeadLetters`. It does not wait for the letters of later messages. */
async function awaitDeadLetters(queue: QueueLeaders, context: CallContext): Promise<boolean> {
  if (queue.info.rules.deadLetterExchange === undefined) return true;
  return (await Promise.all(queue.partitions.map((partition) => awaitPartition(queue, partition, context)))).every(
    (haveLeft) => haveLeft,
  );
}

async function awaitPartition(
  queue: QueueLeaders,
  partition: number,
  { signal, remainingMs }: CallContext,
): Promise<boolean> {
  const { clock } = queue.routing;
  let last: { readonly end: number; readonly count: number } | undefined;
  for (let patienceMs = countdown(clock, amqpLimits.stalledLettersMs); patienceMs() > 0; await delay(clock, LOOK_MS)) {
    const owed = await queue
      .ask(partition, { kind: "owed-letters", end: last?.end }, signal, patienceMs())
      .catch(toRefusal);
    signal.throwIfAborted();
    if (owed instanceof QuireError) return isGone(owed);
    if (owed.count === 0) return true;
    if (remainingMs() <= LOOK_MS)
      throw new QuireError(
        "NOT_READY",
        `${describeObject("queue", queue.info)} is still sending ${owed.count} dead letters; try again`,
      );
    if (owed.count < (last?.count ?? 0)) patienceMs = countdown(clock, amqpLimits.stalledLettersMs);
    last = owed;
  }
  return false;
}
