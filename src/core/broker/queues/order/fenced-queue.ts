import { toRefusal } from "../../../../base/errors.js";
import type { Timer } from "../../../../base/ports.js";
import { ancestorsOf } from "../../../../base/topics/growth.js";
import type { PartitionWait } from "../../../../base/topics/partition-wait.js";
import type { Dispatcher } from "../dispatch/dispatcher.js";
import { notReady } from "../dispatch/not-ready.js";
import type { QueueWait } from "../queues-port.js";
import { relativeAt } from "./relative-at.js";

const PAUSE_MS_MIN = 20;
const PAUSE_MS_MAX = 500;
/** Without a worker, only the description needs the answer. */
const UNATTENDED_PAUSE_MS = 10_000;
/**
 * Jobs that are handed out hold a descendant back until none has been finished for this time. A consumer may keep one
 * for hours, or acknowledge only after further ones.
 */
const STALLED_MS = 5_000;

/** Holds a served queue in a descendant back until its ancestors have handed out the jobs before their fences. */
export class FencedQueue {
  readonly #dispatcher: Dispatcher;
  /** The ancestors that have not passed their fences, oldest first. */
  #ancestors: readonly number[];
  /** The last answer of the oldest one. */
  #wait: PartitionWait | undefined;
  /** The first answer in which all of the remaining jobs were handed out. */
  #handedOut: { readonly remaining: number; readonly sinceMs: number } | undefined;
  #timer: Timer | undefined;
  #pauseMs = PAUSE_MS_MIN;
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
    return this.#ancestors.length > 0;
  }

  /** Undefined unless jobs wait for an ancestor. */
  get wait(): QueueWait | undefined {
    const { partition, backlog } = this.#dispatcher;
    const [oldest] = this.#ancestors;
    if (oldest === undefined || backlog === 0) return undefined;
    return { partition: partition.partition, waitsFor: this.#wait ?? { partition: oldest } };
  }

  /**
   * For a client that asks for a single job, and takes "none" for an empty queue. Resolves with false only if an
   * ancestor has a job for it, or this partition has no records yet.
   *
   * @throws QuireError NOT_READY
   */
  async mayGet(): Promise<boolean> {
    const outcome = await this.#ask(0).catch(toRefusal);
    if (this.isHeld && outcome instanceof Error)
      throw notReady(this.#dispatcher, `waits for partition ${this.#ancestors[0]}: ${outcome.message}`);
    return !this.isHeld;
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
      await this.#ask(STALLED_MS).catch(toRefusal);
    }
    if (!this.isHeld || this.#dispatcher.isClosed) return;
    this.#pollAfter(this.#pauseMs);
    this.#pauseMs = Math.min(2 * this.#pauseMs, PAUSE_MS_MAX);
  }

  /** Asks the ancestors in turn, up to the first one that has not passed its fence. */
  async #ask(stalledMs: number): Promise<void> {
    const dispatcher = this.#dispatcher;
    const { partition, group } = dispatcher;
    const { view, clock } = partition.services;
    for (let [ancestor] = this.#ancestors; ancestor !== undefined; [ancestor] = this.#ancestors) {
      const relatives = ancestorsOf(view.topic(partition.topic) ?? {}, partition.partition);
      const fence = relatives.find((each) => each.partition === ancestor)?.fence;
      if (fence == null) return;
      this.#wait ??= { partition: ancestor, offset: fence };
      const { waiting, running } = await partition.services
        .queueCluster()
        .askRelative({ kind: "due-jobs", ...relativeAt(partition, ancestor), group: group.info.id, fence });
      if (dispatcher.isClosed) return;
      if (this.#ancestors[0] !== ancestor) continue;
      const [remaining, nowMs] = [waiting + running, clock.monotonicMs()];
      this.#wait = { partition: ancestor, offset: fence, remaining };
      if (waiting > 0) return;
      if (this.#handedOut?.remaining !== remaining) this.#handedOut = { remaining, sinceMs: nowMs };
      if (running > 0 && nowMs - this.#handedOut.sinceMs < stalledMs) return;
      this.#passOldest();
    }
  }

  #passOldest(): void {
    const { partition, group } = this.#dispatcher;
    this.#ancestors = this.#ancestors.slice(1);
    this.#wait = undefined;
    this.#handedOut = undefined;
    if (this.isHeld) return;
    partition.writer.addLater({ kind: "pass-ancestors", group: group.info.id });
    this.#dispatcher.wake();
  }
}
