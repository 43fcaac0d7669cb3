import { countdown } from "../../../../base/call-context.js";
import { QuireError } from "../../../../base/errors.js";
import { onAbort } from "../../../../base/on-abort.js";
import { toWork } from "../../../../server/routing/streams/work.js";
import type { SessionCall } from "../../../../server/security/session-call.js";
import { amqpLimits } from "../../model/amqp-limits.js";
import { describeObject } from "../../model/amqp-refusals.js";
import type { Delivery, DeliveryEvents, Disposition, Getter } from "../amqp-queue.js";
import { topicCall } from "../own-call.js";
import type { QueueLeaders } from "./queue-leaders.js";
import { StoredWorker, type WorkerUser } from "./stored-worker.js";

type Got = Awaited<ReturnType<Getter["get"]>>;

/**
 * `basic.get` on a stored queue: a worker without credit, which asks the leader for each message. The worker stops when
 * it has been unused for a while.
 */
export class StoredGetter implements Getter, WorkerUser {
  readonly description = "basic.get";
  readonly asksForEach = true;
  readonly #queue: QueueLeaders;
  readonly #events: DeliveryEvents;
  readonly #call: SessionCall;
  #worker: StoredWorker | undefined;
  /** The get that is under way. A surplus message, after a repeated request, finds no room and is released. */
  #wanted: { delivery?: Delivery | undefined; wake?: () => void } | undefined;
  #last: Promise<unknown> = Promise.resolve();
  #wasUsed = false;
  #turn = 0;
  #closed: Promise<void> | undefined;

  constructor(queue: QueueLeaders, events: DeliveryEvents, call: SessionCall) {
    this.#queue = queue;
    this.#events = events;
    this.#call = call;
  }

  get room(): number {
    return Number(this.#closed === undefined && this.#wanted !== undefined && this.#wanted.delivery === undefined);
  }

  get(): Promise<Got> {
    const got = this.#last.then(() => this.#get());
    this.#last = got.catch(() => {});
    return got;
  }

  settle(deliveries: readonly Delivery[], disposition: Disposition): Promise<void> {
    return this.#worker?.settle(deliveries, disposition) ?? Promise.resolve();
  }

  hurry(): void {
    this.#worker?.hurry();
  }

  progressOf(deliveries: readonly Delivery[]): ReturnType<StoredWorker["progressOf"]> {
    return this.#worker?.progressOf(deliveries) ?? [];
  }

  close(): Promise<void> {
    const worker = this.#worker;
    this.#closed ??= worker === undefined ? Promise.resolve() : worker.requeueAll().then(() => worker.stop());
    this.#wanted?.wake?.();
    return this.#closed;
  }

  deliver([delivery]: readonly Delivery[]): void {
    if (this.#wanted !== undefined) this.#wanted.delivery = delivery;
    this.#wanted?.wake?.();
  }

  /** A message that was on the former link has not arrived, and is asked for again. */
  relinked(): void {
    this.#wanted?.wake?.();
  }

  holdsNothing(why: "renewal" | "result"): void {
    if (why === "result") return;
    if (!this.#wasUsed && this.#wanted === undefined) {
      void this.#worker?.stop();
      this.#worker = undefined;
    }
    this.#wasUsed = false;
  }

  lost(error: QuireError): void {
    this.#events.lost(error);
  }

  ended(): void {
    this.#worker = undefined;
    this.#wanted?.wake?.();
  }

  async #get(): Promise<Got> {
    const queue = this.#queue;
    const { topic, name } = queue.group;
    await topicCall(this.#call, queue.info).require(toWork(topic, name));
    await queue.earlier("addingReady");
    this.#wasUsed = true;
    this.#wanted = {};
    try {
      return await this.#ask(this.#wanted);
    } finally {
      this.#wanted = undefined;
    }
  }

  async #ask(wanted: { delivery?: Delivery | undefined; wake?: () => void }): Promise<Got> {
    const { clock } = this.#queue.routing;
    const leftMs = countdown(clock, amqpLimits.leaderWaitMs);
    while (leftMs() > 0) {
      const worker = this.#openWorker();
      await worker.work.until("linked", leftMs());
      const woken = new Promise<void>((resolve) => {
        wanted.wake = resolve;
      });
      const remaining = await this.#askPartitions(worker, wanted, leftMs());
      if (remaining !== undefined && wanted.delivery === undefined) {
        const timer = clock.after(leftMs(), () => wanted.wake?.());
        await woken;
        timer.cancel();
      }
      if (wanted.delivery !== undefined) return { delivery: wanted.delivery, remaining: remaining ?? 0 };
      if (remaining === undefined) return undefined;
    }
    const problem = `no message of ${describeObject("queue", this.#queue.info)} has arrived within ${amqpLimits.leaderWaitMs} ms`;
    throw new QuireError("DEADLINE", `${problem}; check the leader of its topic`);
  }

  /**
   * Returns the remaining messages of the partition that has sent one, or undefined if all are empty. The partitions
   * take turns.
   */
  async #askPartitions(
    { workerId: worker, signal }: StoredWorker,
    wanted: { delivery?: Delivery | undefined },
    waitMs: number,
  ): Promise<number | undefined> {
    const { length } = this.#queue.partitions;
    for (let left = length; left > 0 && wanted.delivery === undefined; left--) {
      const answer = await this.#queue.ask(this.#turn++ % length, { kind: "get", worker }, signal, waitMs);
      if (answer !== null) return answer.remaining;
    }
    return undefined;
  }

  #openWorker(): StoredWorker {
    this.#call.signal.throwIfAborted();
    if (this.#closed !== undefined) throw new QuireError("CANCELLED", "the channel has closed");
    if (this.#worker === undefined) {
      this.#worker = new StoredWorker(this.#queue, this, this.#call);
      const unwatch = onAbort(this.#call.signal, () => void this.close());
      onAbort(this.#worker.signal, unwatch);
    }
    return this.#worker;
  }
}
