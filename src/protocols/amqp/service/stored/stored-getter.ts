import { countdown } from "../../../../base/call-context.ts";
import { QuireError } from "../../../../base/errors.ts";
import { onAbort } from "../../../../base/on-abort.ts";
import { toWork } from "../../../../server/routing/streams/work.ts";
import type { SessionCall } from "../../../../server/security/session-call.ts";
import { amqpLimits } from "../../model/amqp-limits.ts";
import { describeObject } from "../../model/amqp-refusals.ts";
import type { Delivery, DeliveryEvents, Disposition, Getter, Got } from "../amqp-queue.ts";
import { topicCall } from "../own-call.ts";
import type { QueueLeaders } from "./queue-leaders.ts";
import { StoredWorker, type WorkerUser } from "./stored-worker.ts";

interface Wanted {
  readonly countMax: number;
  /** Those of one lease. */
  deliveries?: readonly Delivery[];
  wake?: () => void;
}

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
  /** The get that is under way. */
  #wanted: Wanted | undefined;
  /** Present while messages that no get has taken return to the queue. A get would overtake them. */
  #returning: Promise<void> | undefined;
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
    return this.#closed === undefined && this.#wanted?.deliveries === undefined ? (this.#wanted?.countMax ?? 0) : 0;
  }

  async get(): Promise<Got | undefined> {
    return (await this.getSeveral(1))[0];
  }

  getSeveral(countMax: number): Promise<readonly Got[]> {
    const got = this.#last.then(() => this.#get(countMax));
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

  close(isUnhurried = false): Promise<void> {
    const worker = this.#worker;
    const waitMs = isUnhurried ? amqpLimits.leaderWaitMs : amqpLimits.leaveWaitMs;
    this.#closed ??= worker === undefined ? Promise.resolve() : worker.requeueAll(waitMs).then(() => worker.stop());
    this.#wanted?.wake?.();
    return this.#closed;
  }

  /** Releases the messages if they find no room. That happens after a repeated request. */
  deliver(deliveries: readonly Delivery[]): void {
    if (this.#wanted === undefined || deliveries.length > this.room) return this.#giveBack(deliveries);
    this.#wanted.deliveries = deliveries;
    this.#wanted.wake?.();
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

  #giveBack(deliveries: readonly Delivery[]): void {
    const returning = Promise.all([this.#returning, this.settle(deliveries, "release")]).then(() => {
      if (this.#returning === returning) this.#returning = undefined;
    });
    this.#returning = returning;
  }

  async #get(countMax: number): Promise<Got[]> {
    const queue = this.#queue;
    const { topic, name } = queue.group;
    await topicCall(this.#call, queue.info).require(toWork(topic, name));
    await queue.earlier("addingReady");
    while (this.#returning !== undefined) await this.#returning;
    this.#wasUsed = true;
    this.#wanted = { countMax };
    try {
      return await this.#ask(this.#wanted);
    } finally {
      this.#wanted = undefined;
    }
  }

  async #ask(wanted: Wanted): Promise<Got[]> {
    const { clock } = this.#queue.routing;
    const leftMs = countdown(clock, amqpLimits.leaderWaitMs);
    while (leftMs() > 0) {
      const worker = this.#openWorker();
      await worker.work.until("linked", leftMs());
      const woken = new Promise<void>((resolve) => {
        wanted.wake = resolve;
      });
      const remaining = await this.#askPartitions(worker, wanted, leftMs());
      if (remaining !== undefined && wanted.deliveries === undefined) {
        const timer = clock.after(leftMs(), () => wanted.wake?.());
        await woken;
        timer.cancel();
      }
      const { deliveries } = wanted;
      if (deliveries !== undefined)
        return deliveries.map((delivery, at) => ({
          delivery,
          remaining: (remaining ?? 0) + deliveries.length - 1 - at,
        }));
      if (remaining === undefined) return [];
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
    wanted: Wanted,
    waitMs: number,
  ): Promise<number | undefined> {
    const { length } = this.#queue.partitions;
    const request = { kind: "get", worker, ...(wanted.countMax > 1 && { countMax: wanted.countMax }) } as const;
    for (let left = length; left > 0 && wanted.deliveries === undefined; left--) {
      const answer = await this.#queue.ask(this.#turn++ % length, request, signal, waitMs);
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
