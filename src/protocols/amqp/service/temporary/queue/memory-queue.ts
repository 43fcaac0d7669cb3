import { unreachable } from "../../../../../base/assert.ts";
import type { QuireError } from "../../../../../base/errors.ts";
import type { NodeId } from "../../../../../base/ids.ts";
import type { Clock, Timer } from "../../../../../base/ports.ts";
import { DELAY_MS_MAX } from "../../../../../base/waiting.ts";
import type { SessionCall } from "../../../../../server/security/session-call.ts";
import { temporaryLimits } from "../../../model/amqp-limits.ts";
import {
  amqpQueueNotFound,
  describeObject,
  exclusiveConsumer,
  preconditionFailed,
  queueFull,
} from "../../../model/amqp-refusals.ts";
import { SERVER_NAME_PREFIX } from "../../../model/queue-rules.ts";
import type { AmqpQueueSpec, QueueRules } from "../../../model/topology.ts";
import type {
  AmqpQueue,
  Delivery,
  Disposition,
  Getter,
  Published,
  QueueConsumer,
  QueueCounts,
  Refusals,
  Subscription,
} from "../../amqp-queue.ts";
import { BriefDelivery } from "../../brief-delivery.ts";
import { ConsumerTurns } from "./consumer-turns.ts";
import { DyingMessages, type SendLetters } from "./dying-messages.ts";
import { type MemoryBudget, MemoryShare } from "./memory-budget.ts";
import { MemoryGetter, MemorySubscription, type SourceQueue } from "./memory-sources.ts";
import { detached, memoryOf, type PackedMessage, packMessage, unpackMessage } from "./packed-message.ts";
import { type Entry, entryOf, WaitingMessages } from "./waiting-messages.ts";

export interface MemoryQueueOptions {
  readonly spec: AmqpQueueSpec;
  readonly rules: QueueRules;
  readonly ownerConnection: string | undefined;
  readonly ownerNodeId: NodeId;
  readonly clock: Clock;
  readonly budget: MemoryBudget;
  readonly sendLetters: SendLetters;
  /**
   * Must call `end` at once: an auto-delete queue has lost its last consumer, or `x-expires` has passed. Never rejects.
   */
  unused(): Promise<void>;
}

/**
 * A temporary queue on its owner. Every method takes effect before it returns, so requests keep their order. A publish
 * is accepted or refused, and never waits.
 */
export class MemoryQueue implements AmqpQueue {
  readonly kind = "temporary";
  readonly topic = undefined;
  readonly spec: AmqpQueueSpec;
  readonly ownerConnection: string | undefined;
  readonly ownerNodeId: NodeId;
  readonly #options: MemoryQueueOptions;
  readonly #share: MemoryShare;
  readonly #waiting = new WaitingMessages();
  readonly #held = new Map<Delivery, Entry>();
  readonly #consumers = new ConsumerTurns<MemorySubscription>();
  readonly #dying: DyingMessages;
  #rules: QueueRules;
  #usedMs: number;
  /** Present while an unused queue stays only for its delayed messages. */
  #sparedUntilMs: number | undefined;
  #timer: Timer | undefined;
  #timerMs = Number.POSITIVE_INFINITY;
  #isDispatching = false;
  #hasEnded = false;

  constructor(options: MemoryQueueOptions) {
    const { clock, sendLetters: send } = options;
    this.#options = options;
    this.spec = options.spec;
    this.ownerConnection = options.ownerConnection;
    this.ownerNodeId = options.ownerNodeId;
    this.#rules = options.rules;
    this.#share = new MemoryShare(options.budget);
    this.#dying = new DyingMessages({ send, share: this.#share, clock });
    this.#usedMs = clock.monotonicMs();
    this.#setTimer();
  }

  get rules(): QueueRules {
    return this.#rules;
  }

  /** As in RabbitMQ, a new TTL applies only to later messages. */
  set rules(rules: QueueRules) {
    if (rules.expiresMs !== this.#rules.expiresMs && !(this.spec.autoDelete && this.#sparedUntilMs !== undefined))
      this.#use();
    this.#rules = rules;
    this.#advance();
  }

  get counts(): QueueCounts {
    this.#advance();
    const { ready, readyBytes } = this.#waiting;
    const counts = { ready, unacknowledged: this.#held.size, consumers: this.#consumers.size };
    return this.#rules.lengthBytesMax === undefined ? counts : { ...counts, readyBytes };
  }

  async publish(messages: readonly Published[]): Promise<Refusals> {
    const refusals = new Map<number, QuireError>();
    messages.forEach(({ message, delayMs }, position) => {
      const refusal = this.accept(packMessage(message), delayMs);
      if (refusal !== undefined) refusals.set(position, refusal);
    });
    return refusals;
  }

  /** Adds a message, or returns its refusal. */
  accept(message: PackedMessage, delayMs: number): QuireError | undefined {
    if (this.#hasEnded) return undefined;
    const nowMs = this.#advance();
    const rules = this.#rules;
    const isOverLimit = delayMs === 0 && rules.overflow !== "drop-head" && this.#waiting.exceeds(rules, message);
    if (isOverLimit && rules.overflow === "reject-publish") return queueFull(this.spec, "its length limit");
    const bytes = memoryOf(message);
    if (!this.#share.take(bytes))
      return queueFull(this.spec, `its share of the ${this.#options.budget.bytesMax} bytes for temporary queues`);
    const entry = entryOf(detached(message), bytes, rules);
    if (isOverLimit) {
      this.#dying.add(entry, "maxlen");
      return queueFull(this.spec, "its length limit");
    }
    if (delayMs > 0) this.#waiting.delay(entry, nowMs + delayMs);
    else this.#append(entry, nowMs);
    this.#setTimer();
    return undefined;
  }

  backlog(): undefined {
    return undefined;
  }

  async consume(consumer: QueueConsumer, call: SessionCall): Promise<Subscription> {
    return this.subscribe(consumer, call);
  }

  subscribe(consumer: QueueConsumer, call: SessionCall): Subscription {
    this.#checkExists();
    call.signal.throwIfAborted();
    const isTaken = consumer.exclusive
      ? this.#consumers.size > 0 || this.#rules.singleActiveConsumer
      : this.#consumers.oldest?.consumer.exclusive;
    if (isTaken === true) throw exclusiveConsumer(this.spec);
    const subscription = new MemorySubscription(this.#forSources, consumer, call);
    this.#consumers.add(subscription);
    return subscription;
  }

  getter(_events: unknown, call: SessionCall): Getter {
    return new MemoryGetter(this.#forSources, call);
  }

  async count(): Promise<QueueCounts> {
    this.#checkExists();
    return this.counts;
  }

  async purge(): Promise<number> {
    this.#checkExists();
    const { ready } = this.counts;
    this.#discard(() => this.#waiting.takeHead());
    return ready;
  }

  touch(): Promise<QueueCounts> {
    this.#use();
    return this.count();
  }

  /** Returns the number of ready messages. @throws QuireError PRECONDITION_FAILED */
  checkDeletion({ ifUnused, ifEmpty }: { readonly ifUnused: boolean; readonly ifEmpty: boolean }): number {
    const { ready, consumers } = this.counts;
    if (ifEmpty && ready > 0) throw preconditionFailed(`${describeObject("queue", this.spec)} not empty`, this.spec);
    if (ifEmpty && this.#hasDelayed)
      throw preconditionFailed(
        `${describeObject("queue", this.spec)} not empty: delayed messages are not due yet`,
        this.spec,
      );
    if (ifUnused && consumers > 0) throw preconditionFailed(`${describeObject("queue", this.spec)} in use`, this.spec);
    return ready;
  }

  /** Discards the messages and cancels the consumers. */
  end(): void {
    this.#hasEnded = true;
    this.#timer?.cancel();
    this.#dying.end();
    this.#discard(() => this.#waiting.takeHead() ?? this.#waiting.takeDue(Number.POSITIVE_INFINITY));
    for (const { memoryBytes } of this.#held.values()) this.#share.free(memoryBytes);
    this.#held.clear();
    for (let subscription = this.#consumers.oldest; subscription !== undefined; subscription = this.#consumers.oldest) {
      void subscription.close();
      subscription.consumer.cancelled(amqpQueueNotFound(this.spec));
    }
  }

  readonly #forSources: SourceQueue = {
    settle: (deliveries, disposition) => {
      for (const delivery of deliveries) this.#settle(delivery, disposition);
      if (disposition !== "ack") this.#advance();
    },
    get: () => {
      this.#checkExists();
      this.#use();
      this.#advance();
      return this.#waiting.ready === 0 ? undefined : { delivery: this.#deliverHead(), remaining: this.#waiting.ready };
    },
    offer: (subscription) => {
      this.#consumers.offer(subscription);
      this.#advance();
    },
    leave: async (subscription, unsettled) => {
      const wasLast = this.#consumers.remove(subscription) && this.#consumers.size === 0 && !this.#hasEnded;
      if (wasLast) this.#use();
      this.#forSources.settle(unsettled, "requeue");
      if (wasLast && this.spec.autoDelete) await this.#endUnused();
    },
  };

  #settle(delivery: Delivery, disposition: Disposition): void {
    const entry = this.#held.get(delivery);
    if (entry === undefined) return;
    this.#held.delete(delivery);
    switch (disposition) {
      case "ack":
        return this.#share.free(entry.memoryBytes);
      case "reject":
        return this.#dying.add(entry, "rejected");
      case "requeue":
        entry.returns += 1;
        return entry.returns > (this.#rules.deliveryLimit ?? Number.POSITIVE_INFINITY)
          ? this.#dying.add(entry, "delivery_limit")
          : this.#waiting.restore(entry);
      case "release":
        return this.#waiting.restore(entry);
      default:
        unreachable(disposition);
    }
  }

  /** Does everything that is due, and returns the time. Each request calls it, so a late timer changes no result. */
  #advance(): number {
    const nowMs = this.#options.clock.monotonicMs();
    if (this.#hasEnded) return nowMs;
    this.#expire(nowMs);
    for (let due = this.#waiting.takeDue(nowMs); due !== undefined; due = this.#waiting.takeDue(nowMs))
      this.#append(due, nowMs);
    this.#dispatch();
    this.#setTimer();
    return nowMs;
  }

  /** A waiting consumer gets the message even if its TTL or the length limit is 0. */
  #append(entry: Entry, nowMs: number): void {
    this.#waiting.append(entry, this.#rules, nowMs);
    this.#dispatch();
    this.#expire(nowMs);
  }

  #expire(nowMs: number): void {
    for (let entry = this.#waiting.takeExpired(nowMs); entry !== undefined; entry = this.#waiting.takeExpired(nowMs))
      this.#dying.add(entry, "expired");
  }

  /** Delivers what the consumers accept, and drops what then exceeds the length limit. */
  #dispatch(): void {
    // A consumer may settle or offer while it takes a delivery.
    if (this.#isDispatching) return;
    this.#isDispatching = true;
    try {
      while (this.#waiting.ready > 0) {
        const subscription = this.#consumers.next(this.#rules.singleActiveConsumer);
        if (subscription === undefined) break;
        subscription.deliver(this.#deliverHead());
      }
    } finally {
      this.#isDispatching = false;
    }
    while (this.#rules.overflow === "drop-head" && this.#waiting.exceeds(this.#rules))
      this.#dying.add(this.#waiting.takeHead() as Entry, "maxlen");
  }

  #deliverHead(): Delivery {
    const entry = this.#waiting.takeHead() as Entry;
    const delivery = new BriefDelivery(unpackMessage(entry.message), entry.returns > 0);
    this.#held.set(delivery, entry);
    return delivery;
  }

  #discard(take: () => Entry | undefined): void {
    for (let entry = take(); entry !== undefined; entry = take()) this.#share.free(entry.memoryBytes);
  }

  /** Restarts `x-expires`. */
  #use(): void {
    this.#usedMs = this.#options.clock.monotonicMs();
    this.#sparedUntilMs = undefined;
  }

  get #unusedMs(): number {
    if (this.#consumers.size > 0) return Number.POSITIVE_INFINITY;
    return this.#sparedUntilMs ?? this.#usedMs + (this.#rules.expiresMs ?? Number.POSITIVE_INFINITY);
  }

  /**
   * Whether RabbitMQ's plugin would still hold a message for a queue that is declared again. No client can do that with
   * a server-named one.
   */
  get #hasDelayed(): boolean {
    return (
      this.#waiting.delayedUntilMs > this.#options.clock.monotonicMs() && !this.spec.name.startsWith(SERVER_NAME_PREFIX)
    );
  }

  /** Waits only for the present delays, because a steady flow of later ones would keep the queue for ever. */
  async #endUnused(): Promise<void> {
    if (this.#sparedUntilMs !== undefined || !this.#hasDelayed) return await this.#options.unused();
    this.#sparedUntilMs = this.#waiting.delayedUntilMs;
    this.#setTimer();
  }

  /** The timer is only ever moved forwards, because one that fires early costs less than a new one for each message. */
  #setTimer(): void {
    const dueMs = Math.min(this.#waiting.dueMs, this.#unusedMs);
    if (dueMs >= this.#timerMs || this.#hasEnded) return;
    const { clock } = this.#options;
    this.#timer?.cancel();
    this.#timerMs = dueMs;
    this.#timer = clock.after(Math.min(Math.max(1, Math.ceil(dueMs - clock.monotonicMs())), DELAY_MS_MAX), () => {
      this.#timerMs = Number.POSITIVE_INFINITY;
      // An expiry would discard the dead letters that wait for their target.
      if (this.#dying.isBlocked && this.#sparedUntilMs === undefined) this.#use();
      else if (this.#dying.isBlocked)
        this.#sparedUntilMs = Math.max(
          this.#sparedUntilMs ?? 0,
          clock.monotonicMs() + temporaryLimits.deadLetterRetryMs,
        );
      if (this.#advance() >= this.#unusedMs && !this.#dying.isBlocked) void this.#endUnused();
    });
  }

  #checkExists(): void {
    if (this.#hasEnded) throw amqpQueueNotFound(this.spec);
  }
}
