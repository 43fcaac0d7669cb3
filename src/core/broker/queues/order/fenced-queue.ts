import { toRefusal } from "../../../../base/errors.ts";
import type { Timer } from "../../../../base/ports.ts";
import { Backoff } from "../../../../base/retry.ts";
import { ancestorsOf } from "../../../../base/topics/growth.ts";
import type { PartitionWait } from "../../../../base/topics/partition-wait.ts";
import type { Dispatcher } from "../dispatch/dispatcher.ts";
import { notReady } from "../dispatch/not-ready.ts";
import type { QueueWait } from "../queues-port.ts";
import type { DueJobs } from "./order-port.ts";
import { relativeAt } from "./relative-at.ts";

const PAUSE_MS_MIN = 20;
const PAUSE_MS_MAX = 500;
/** Without a worker, only the description needs the answer. */
const UNATTENDED_PAUSE_MS = 10_000;
/**
 * Jobs that are handed out hold a descendant back until none has been finished for this time. A consumer may keep one
 * for hours, or acknowledge only after further ones. The limit does not apply to one that could take no further job.
 */
const STALLED_MS = 5_000;

/**
 * Holds a served queue in a descendant back until its ancestors have handed out the jobs before their fences.
 *
 * Jobs that are handed out count too, because they may return or still be on their way. The wait ends for good: a job
 * that becomes due or returns afterwards has no fixed place.
 */
export class FencedQueue {
  readonly #dispatcher: Dispatcher;
  /** The ancestors that have not passed their fences, oldest first. */
  #ancestors: readonly number[];
  /** The last answer of the oldest one. */
  #wait: PartitionWait | undefined;
  /** The first answer in which all of the remaining jobs were handed out. */
  #handedOut: { readonly running: number; readonly sinceMs: number } | undefined;
  /** The gets that are under way, and need not wait. */
  #gets = 0;
  #timer: Timer | undefined;
  readonly #backoff = new Backoff(PAUSE_MS_MIN, PAUSE_MS_MAX);
  #askedMs = Number.NEGATIVE_INFINITY;

  /** Returns undefined if there is nothing to wait for. An ordered group waits key by key instead. */
  static of(dispatcher: Dispatcher): FencedQueue | undefined {
    const { state, partition } = dispatcher;
    if (state.hasPassedAncestors || state.isOrdered) return undefined;
    const ancestors = ancestorsOf(partition.services.view.topic(partition.topic) ?? {}, partition.partition);
    if (ancestors.length === 0) return undefined;
    return new FencedQueue(dispatcher, ancestors.map((ancestor) => ancestor.partition).reverse());
  }

  private constructor(dispatcher: Dispatcher, ancestors: readonly number[]) {
    this.#dispatcher = dispatcher;
    this.#ancestors = ancestors;
    this.#pollAfter(0);
  }

  get isHeld(): boolean {
    return this.#ancestors.length > 0 && this.#gets === 0;
  }

  /** Undefined unless jobs wait for an ancestor. */
  get wait(): QueueWait | undefined {
    const { partition, backlog } = this.#dispatcher;
    const [oldest] = this.#ancestors;
    if (oldest === undefined || backlog === 0) return undefined;
    return { partition: partition.partition, waitsFor: this.#wait ?? { partition: oldest } };
  }

  /**
   * Runs `get` for a client that asks for a single job, and takes "none" for an empty queue. Returns null only if an
   * ancestor has a job for it, or this partition has no records yet. The jobs that are handed out do not keep it
   * waiting, but precede its next one if they return.
   *
   * @throws QuireError NOT_READY
   */
  async forGetter<Got>(get: () => Promise<Got>): Promise<Got | null> {
    for (const ancestor of this.#ancestors) {
      const due = await this.#ask(ancestor).catch(toRefusal);
      if (!this.#ancestors.includes(ancestor)) continue;
      if (due instanceof Error) throw notReady(this.#dispatcher, `waits for partition ${ancestor}: ${due.message}`);
      if (due === undefined || due.waiting > 0) return null;
    }
    this.#gets += 1;
    try {
      return await get();
    } finally {
      this.#gets -= 1;
    }
  }

  close(): void {
    this.#timer?.cancel();
  }

  #pollAfter(ms: number): void {
    this.#timer = this.#dispatcher.partition.services.clock.after(ms, () => void this.#poll());
  }

  async #poll(): Promise<void> {
    const { group, partition } = this.#dispatcher;
    const nowMs = partition.services.clock.monotonicMs();
    if (!group.isUnattended || this.#wait?.offset === undefined || nowMs - this.#askedMs >= UNATTENDED_PAUSE_MS) {
      this.#askedMs = nowMs;
      // After a failure, the jobs go on waiting, and the question is repeated.
      await this.#askForConsumers().catch(toRefusal);
    }
    if (this.#ancestors.length === 0 || this.#dispatcher.isClosed) return;
    this.#pollAfter(this.#backoff.next());
  }

  /** Asks the ancestors in turn, up to the first one that keeps a consumer waiting. */
  async #askForConsumers(): Promise<void> {
    for (let [ancestor] = this.#ancestors; ancestor !== undefined; [ancestor] = this.#ancestors) {
      const due = await this.#ask(ancestor);
      if (due === undefined) return;
      if (this.#ancestors[0] !== ancestor) continue;
      if (!this.#isStalled(due)) return;
      this.#passOldest();
    }
  }

  /** Passes the oldest ancestor if it has nothing left. Returns undefined if there can be no answer. */
  async #ask(ancestor: number): Promise<DueJobs | undefined> {
    const { partition, group } = this.#dispatcher;
    const relatives = ancestorsOf(partition.services.view.topic(partition.topic) ?? {}, partition.partition);
    const fence = relatives.find((each) => each.partition === ancestor)?.fence;
    if (fence == null) return undefined;
    if (this.#ancestors[0] === ancestor) this.#wait ??= { partition: ancestor, offset: fence };
    const due = await partition.services
      .queueCluster()
      .askRelative({ kind: "due-jobs", ...relativeAt(partition, ancestor), group: group.info.id, fence });
    if (this.#dispatcher.isClosed) return undefined;
    if (this.#ancestors[0] !== ancestor) return due;
    const remaining = due.waiting + due.running;
    this.#wait = { partition: ancestor, offset: fence, remaining };
    if (remaining === 0) this.#passOldest();
    return due;
  }

  /** Whether consumers that could take further jobs have waited too long for those that are handed out. */
  #isStalled({ waiting, running, isSerial }: DueJobs): boolean {
    const { partition, consumers } = this.#dispatcher;
    const nowMs = partition.services.clock.monotonicMs();
    if (waiting > 0 || isSerial === true || consumers?.count === 0) this.#handedOut = undefined;
    else if (this.#handedOut?.running !== running) this.#handedOut = { running, sinceMs: nowMs };
    return nowMs - (this.#handedOut?.sinceMs ?? nowMs) >= STALLED_MS;
  }

  #passOldest(): void {
    const { partition, group } = this.#dispatcher;
    this.#ancestors = this.#ancestors.slice(1);
    this.#wait = undefined;
    this.#handedOut = undefined;
    if (this.#ancestors.length > 0) return;
    partition.writer.addLater({ kind: "pass-ancestors", group: group.info.id });
    this.#dispatcher.wake();
  }
}
