/** The subscriptions and getters of a queue in this broker's memory. */
import { onAbort } from "../../../../../base/on-abort.ts";
import type { SessionCall } from "../../../../../server/security/session-call.ts";
import type { Delivery, Disposition, Getter, QueueConsumer, Subscription } from "../../amqp-queue.ts";
import type { Taker } from "./consumer-turns.ts";
import { PacedConsumer, pacedGet } from "./paced-consumer.ts";

export interface SourceQueue {
  settle(deliveries: Iterable<Delivery>, disposition: Disposition): void;
  /** @throws QuireError QUEUE_NOT_FOUND */
  get(): Awaited<ReturnType<Getter["get"]>>;
  offer(subscription: MemorySubscription): void;
  /** Requeues `unsettled` before another consumer takes over. Resolves after the deletion of an auto-delete queue. */
  leave(subscription: MemorySubscription, unsettled: Iterable<Delivery>): Promise<void>;
}

export class MemorySubscription implements Subscription, Taker {
  readonly consumer: QueueConsumer;
  readonly #queue: SourceQueue;
  readonly #paced: PacedConsumer;
  readonly #signal: AbortSignal;
  readonly #held = new Set<Delivery>();
  readonly #stopListening: () => void;
  #left: Promise<void> | undefined;

  constructor(queue: SourceQueue, consumer: QueueConsumer, call: SessionCall) {
    this.consumer = consumer;
    this.#queue = queue;
    this.#signal = call.signal;
    this.#paced = new PacedConsumer(consumer, call, () => queue.offer(this));
    this.#stopListening = onAbort(call.signal, () => void this.close());
  }

  /** The consumers of an ended call close one by one, and must not get each other's messages. */
  get hasRoom(): boolean {
    return !this.#signal.aborted && this.#paced.hasRoom;
  }

  deliver(delivery: Delivery): void {
    this.#held.add(delivery);
    this.#paced.deliver(delivery);
  }

  offer(): void {
    this.#paced.isOffered = true;
    this.#queue.offer(this);
  }

  async settle(deliveries: readonly Delivery[], disposition: Disposition): Promise<void> {
    for (const delivery of deliveries) this.#held.delete(delivery);
    this.#queue.settle(deliveries, disposition);
    if (this.#left !== undefined && this.#held.size === 0) this.#stopListening();
  }

  cancel(): Promise<void> {
    return this.#leave([]);
  }

  close(): Promise<void> {
    const unsettled = [...this.#held];
    this.#held.clear();
    return this.#leave(unsettled);
  }

  #leave(unsettled: readonly Delivery[]): Promise<void> {
    this.#paced.close();
    if (this.#held.size === 0) this.#stopListening();
    const left = this.#queue.leave(this, unsettled);
    this.#left ??= left;
    return this.#left;
  }
}

export class MemoryGetter implements Getter {
  readonly #queue: SourceQueue;
  readonly #call: SessionCall;
  readonly #held = new Set<Delivery>();
  #stopListening: (() => void) | undefined;
  #isClosed = false;

  constructor(queue: SourceQueue, call: SessionCall) {
    this.#queue = queue;
    this.#call = call;
  }

  get(): ReturnType<Getter["get"]> {
    return pacedGet(this.#call, async () => {
      const got = this.#isClosed || this.#call.signal.aborted ? undefined : this.#queue.get();
      if (got === undefined) return undefined;
      this.#held.add(got.delivery);
      this.#stopListening ??= onAbort(this.#call.signal, () => void this.close());
      return got;
    });
  }

  async settle(deliveries: readonly Delivery[], disposition: Disposition): Promise<void> {
    for (const delivery of deliveries) this.#held.delete(delivery);
    this.#queue.settle(deliveries, disposition);
    if (this.#held.size > 0) return;
    this.#stopListening?.();
    this.#stopListening = undefined;
  }

  close(): Promise<void> {
    this.#isClosed = true;
    return this.settle([...this.#held], "requeue");
  }
}
