import { type QuireError, toQuireError } from "../../../../base/errors.ts";
import { onAbort } from "../../../../base/on-abort.ts";
import type { SessionCall } from "../../../../server/security/session-call.ts";
import { amqpLimits } from "../../model/amqp-limits.ts";
import { amqpQueueNotFound, exclusiveConsumer } from "../../model/amqp-refusals.ts";
import { consumerPriorityOf } from "../../model/queue-arguments.ts";
import type { Delivery, Disposition, QueueConsumer, Subscription } from "../amqp-queue.ts";
import { isGone, type QueueLeaders } from "./queue-leaders.ts";
import { StoredWorker, type WorkerUser } from "./stored-worker.ts";
import { Surplus } from "./surplus.ts";

/** A consumer of a stored queue: a worker that has joined the consumers of each partition. */
export class StoredSubscription implements Subscription, WorkerUser {
  readonly asksForEach = false;
  readonly #queue: QueueLeaders;
  readonly #consumer: QueueConsumer;
  readonly #priority: number;
  readonly #worker: StoredWorker;
  readonly #surplus: Surplus;
  #phase: "joining" | "joined" | "consuming" | "cancelled" = "joining";
  /** The last request to join. A leave must not overtake it. */
  #joined: Promise<unknown> = Promise.resolve();
  #left: Promise<void> | undefined;
  #closed: Promise<void> | undefined;
  /** Whether the client has got the consumer, and no failure in the cluster has ended it. */
  #isIntact = false;

  private constructor(queue: QueueLeaders, consumer: QueueConsumer, call: SessionCall) {
    this.#queue = queue;
    this.#consumer = consumer;
    this.#priority = consumerPriorityOf(consumer.arguments);
    this.#worker = new StoredWorker(queue, this, call);
    this.#surplus = new Surplus(consumer, this.#worker, queue.routing.clock);
  }

  /** @throws QuireError EXCLUSIVE_CONSUMER, PRECONDITION_FAILED, QUEUE_NOT_FOUND */
  static async open(queue: QueueLeaders, consumer: QueueConsumer, call: SessionCall): Promise<StoredSubscription> {
    if (consumer.exclusive && queue.info.rules.singleActiveConsumer) throw exclusiveConsumer(queue.info);
    call.signal.throwIfAborted();
    const subscription = new StoredSubscription(queue, consumer, call);
    try {
      await subscription.#open(call);
      return subscription;
    } catch (thrown) {
      void subscription.close();
      throw thrown;
    }
  }

  get description(): string {
    return this.#consumer.description;
  }

  get room(): number {
    return this.#phase === "consuming" ? this.#surplus.room : 0;
  }

  offer(): void {
    if (this.#phase === "joined") this.#phase = "consuming";
    this.#surplus.passOn();
    this.#worker.work.offer();
  }

  settle(deliveries: readonly Delivery[], disposition: Disposition): Promise<void> {
    return this.#worker.settle(deliveries, disposition);
  }

  hurry(): void {
    this.#worker.hurry();
  }

  progressOf(deliveries: readonly Delivery[]): ReturnType<StoredWorker["progressOf"]> {
    return this.#worker.progressOf(deliveries);
  }

  /** The messages that are on their way return before the consumer leaves, so that a successor gets them in order. */
  async cancel(): Promise<void> {
    this.#endDeliveries();
    this.#left ??= this.#worker.quiet().then(() => this.#leave());
    await this.#left;
    if (this.#worker.holdsNothing) void this.close();
  }

  close(): Promise<void> {
    this.#endDeliveries();
    this.#closed ??= this.#close();
    return this.#closed;
  }

  deliver(deliveries: readonly Delivery[]): void {
    this.#surplus.add(deliveries);
  }

  /** The leader may have removed a consumer that it did not reach, and a new partition does not know it yet. */
  relinked(): void {
    if (this.#phase === "joining" || this.#phase === "cancelled") return;
    this.#join(Number.POSITIVE_INFINITY).catch((thrown: unknown) => this.#cancelled(toQuireError(thrown)));
  }

  holdsNothing(): void {
    if (this.#phase === "cancelled") void this.close();
  }

  lost(error: QuireError): void {
    this.#isIntact = false;
    this.#consumer.lost(error);
  }

  ended(error: QuireError): void {
    if (isGone(error)) this.#cancelled(amqpQueueNotFound(this.#queue.info));
    else if (error.reason === "PERMISSION_DENIED") this.#cancelled(error);
    else if (this.#phase === "joined" || this.#phase === "consuming") this.lost(error);
    void this.close();
  }

  async #open(call: SessionCall): Promise<void> {
    const { signal, work } = this.#worker;
    const unwatch = onAbort(call.signal, () => void this.close());
    onAbort(signal, unwatch);
    await this.#join(amqpLimits.leaderWaitMs);
    // The first credit then leaves with `consume-ok`. Messages with a TTL of 0 wait for it at the leader.
    await work.until("linked", amqpLimits.leaderWaitMs);
    if (this.#queue.current() === undefined) throw amqpQueueNotFound(this.#queue.info);
    call.signal.throwIfAborted();
    signal.throwIfAborted();
    this.#phase = "joined";
    this.#isIntact = true;
  }

  /** The partitions are asked in order, so that two exclusive consumers cannot each win some of them. */
  #join(waitMs: number): Promise<void> {
    const request = {
      kind: "join",
      worker: this.#worker.workerId,
      priority: this.#priority,
      isExclusive: this.#consumer.exclusive,
      isSerial: this.#consumer.isSerial === true,
    } as const;
    const joined = this.#joined.then(async () => {
      for (const partition of this.#queue.partitions) {
        if (this.#phase === "cancelled") return;
        if (!(await this.#queue.ask(partition, request, this.#worker.signal, waitMs)))
          throw exclusiveConsumer(this.#queue.info);
      }
    });
    this.#joined = joined.catch(() => {});
    return joined;
  }

  async #leave(): Promise<void> {
    const { workerId: worker, signal } = this.#worker;
    const isFinal = this.#queue.info.autoDelete && this.#isIntact && this.#consumer.isInterrupted !== true;
    // The deletion of an auto-delete queue stops the worker before all brokers know of it, so that request must outlast
    // the worker.
    const left = this.#joined.then(() =>
      isFinal
        ? this.#queue.askAll({ kind: "leave", worker, isFinal }, new AbortController().signal, amqpLimits.leaveWaitMs)
        : this.#queue.askAll({ kind: "leave", worker }, signal, Number.POSITIVE_INFINITY),
    );
    // The requests go on until the worker has stopped. After that, the leader removes the consumer by itself.
    await new Promise<void>((resolve) => {
      const timer = this.#queue.routing.clock.after(amqpLimits.leaveWaitMs, resolve);
      const done = (): void => {
        timer.cancel();
        resolve();
      };
      left.then(done, done);
    });
  }

  async #close(): Promise<void> {
    await this.#worker.requeueAll();
    this.#left ??= this.#leave();
    await this.#left;
    await this.#worker.stop();
  }

  #endDeliveries(): void {
    this.#phase = "cancelled";
    this.#surplus.close();
    this.#worker.work.offer();
  }

  #cancelled(error: QuireError): void {
    if (this.#phase === "joining" || this.#phase === "cancelled") return;
    void this.cancel();
    this.#consumer.cancelled(error);
  }
}
