import type { Timer } from "../../../../base/ports.ts";
import type { ProduceRequest } from "../../../../core/broker/data-plane-port.ts";
import type { Dispatcher } from "../../../../core/broker/queues/dispatch/dispatcher.ts";
import { expiresByItself } from "../../../../core/broker/queues/dispatch/expires-by-itself.ts";
import type { Advance } from "../../../../core/broker/queues/dispatch/job-finder.ts";
import type { JobLoader } from "../../../../core/broker/queues/dispatch/job-loader.ts";
import { type JobBatch, withRecord } from "../../../../core/broker/queues/leader/job-batch.ts";
import type { MessageRules } from "../../../../core/broker/queues/queue-policy.ts";
import type { Reservation } from "../../../../core/broker/queues/queues-port.ts";
import { readableOffset } from "../../../../core/broker/readable-range.ts";
import { wholeLogOf } from "../../../../core/broker/tiers/state/whole-log.ts";
import { amqpLimits } from "../../model/amqp-limits.ts";
import { firstExpiryMs, haveSameTtls } from "../../model/queue-ttl.ts";
import type { ServedQueue } from "../../model/topology.ts";
import type { ConsumerTurns } from "../consumers/consumer-turns.ts";
import { BodySizes } from "./body-sizes.ts";
import { ExchangeLetters } from "./exchange-letters.ts";
import { bodySizesIn, hasLengthLimit, LengthAdmission } from "./length-admission.ts";
import { MessageExpiry } from "./message-expiry.ts";
import { ReadyMessages } from "./ready-messages.ts";
import { Removals } from "./removals.ts";

/** The number of messages that one call examines, which takes a few milliseconds. */
const SLICE = 8_192;
/** The timer is set for at most this time, because cluster time may be corrected. */
const TIMER_MS_MAX = 60_000;
const UNKNOWN_TIME_MS = 1_000;
/** The timer fires at most once in this time, so that many messages share a step. */
const TIMER_STEP_MS = 5;

type Parts = Pick<Dispatcher, "partition" | "group" | "state" | "leases" | "isLookAheadFull" | "wake">;

/**
 * Applies the TTL, the length limits and the dead-letter exchange of an AMQP queue to one partition. Each round of its
 * dispatcher calls `advance`, offers the ready messages to the consumers, and then calls `offered`.
 */
export class MessageLimits implements MessageRules {
  readonly #letters: ExchangeLetters;
  readonly #parts: Parts;
  readonly #loader: JobLoader;
  readonly #turns: ConsumerTurns;
  readonly #wake = (): void => this.#parts.wake();
  readonly #removals: Removals;
  readonly #admission: LengthAdmission;
  #queue: ServedQueue;
  /** Undefined until the dispatcher builds its waitlists. */
  #expiry: MessageExpiry | undefined;
  /** Undefined without a length limit, and if it must be built again. */
  #ready: ReadyMessages | undefined;
  #sizes: BodySizes | undefined;
  #loaded: JobBatch | undefined;
  /**
   * The time and the readable offset at the last `advance`, whether its search has ended, and whether it may have
   * missed expired messages.
   */
  #round = { nowMs: 0, end: 0, hasFoundAll: false, isSearching: true };
  #offeredEnd = -1;
  /** The time of acceptance and the offset of the newest unmarked message that the search has found. */
  #foundMs = 0;
  #foundOffset = 0;
  /** `firesMs` is monotonic. */
  #timer: { readonly firesMs: number; readonly timer: Timer } | undefined;
  #waiters: (() => void)[] = [];
  #isClosed = false;

  constructor(parts: Parts, loader: JobLoader, turns: ConsumerTurns, queue: ServedQueue) {
    const { partition, group, state } = parts;
    this.#parts = parts;
    this.#loader = loader;
    this.#turns = turns;
    this.#queue = queue;
    this.#removals = new Removals(partition, group, this.#wake);
    this.#admission = new LengthAdmission(partition.services.records);
    this.#letters = new ExchangeLetters(partition, group, state, this.#wake);
  }

  /**
   * The number of messages that have expired or were dropped, although the replicated state still has them as waiting.
   */
  get leaving(): number {
    return this.#removals.offsets.size;
  }

  /** The size of the ready bodies. Undefined if the queue does not limit it, or some are not measured yet. */
  get readyBytes(): number | undefined {
    const ready = this.#ready;
    if (ready?.sizes === undefined || ready.unsized.size > 0) return undefined;
    return ready.end < readableOffset(this.#parts.partition.replica) ? undefined : ready.bytes;
  }

  get isBlocked(): boolean {
    return this.#letters.isBlocked;
  }

  /** Whether no message may be handed out, because the time of one is being read. */
  get isReading(): boolean {
    return !this.#isPaused() && (this.#expiry?.unread.size ?? 0) > 0;
  }

  /**
   * Whether a waiting message may be expired or beyond a limit without being among the `leaving` ones. A count or a get
   * must then wait.
   */
  get isBehind(): boolean {
    const { partition, group } = this.#parts;
    if (this.#isClosed || this.#isPaused()) return false;
    // Publishers declare their queue first, which counts its messages.
    if (this.#loader.outage.isActive) return false;
    if (this.#expiry === undefined || this.#round.isSearching || this.isReading || this.#queue !== group.info.amqp)
      return true;
    if (this.#offeredEnd !== readableOffset(partition.replica) || this.#nextMs() <= partition.services.nowMs())
      return true;
    // After a failover, the sizes of a long backlog take too long to wait for.
    const unsized = this.#ready?.unsized.size ?? 0;
    return (
      this.#isOverflowing() ||
      (unsized > 0 && unsized <= SLICE) ||
      (this.#ready === undefined && hasLengthLimit(this.#queue))
    );
  }

  /** Calls `run` once, after the next round that is not behind, or when the dispatcher closes. */
  whenCaughtUp(run: () => void): void {
    this.#waiters.push(run);
    this.#wake();
  }

  /**
   * Whether the replicated state would still show some dead letters as waiting messages after the steps that are
   * proposed. A purge would discard them.
   */
  get hasUnproposedLetters(): boolean {
    return this.#queue.rules.deadLetterExchange !== undefined && this.#removals.hasUnproposed;
  }

  /**
   * Returns the number of messages before `end` that have died, and have not reached the exchange yet. All count while
   * it is unknown which have expired.
   */
  async countOwedLetters(end: number): Promise<number> {
    const { group, state, partition } = this.#parts;
    if (group.info.amqp?.rules.deadLetterExchange === undefined) return 0;
    if (this.isBehind) await new Promise<void>((resolve) => this.whenCaughtUp(resolve));
    const nowMs = partition.services.nowMs();
    const isOutOfSight = this.#parts.isLookAheadFull && this.#unfoundExpiryMs() <= nowMs;
    if (nowMs === 0 || isOutOfSight || this.#isClosed || this.#loader.outage.isActive)
      return state.countUnfinished(0, end);
    return this.#removals.offsets.count(0, end) + this.#letters.countBefore(end);
  }

  isLeaving(offset: number): boolean {
    return this.leaving > 0 && this.#removals.offsets.has(offset);
  }

  /**
   * Adopts changed rules. Returns whether the waitlists must be built again, because their search supplies the times of
   * expiry.
   */
  update(): boolean {
    const queue = this.#parts.group.info.amqp ?? this.#queue;
    const countsBytes = queue.rules.lengthBytesMax !== undefined;
    this.#queue = queue;
    if (!hasLengthLimit(queue) || countsBytes !== (this.#sizes !== undefined)) this.#ready = undefined;
    this.#sizes = countsBytes ? (this.#sizes ?? new BodySizes()) : undefined;
    if (this.#expiry !== undefined && !haveSameTtls(this.#expiry.ttls, queue.rules)) this.#expiry = undefined;
    return this.#expiry === undefined;
  }

  /** Must be called when the waitlists are built. Their search then reports each message to `found`. */
  build(): void {
    const { state, leases, partition } = this.#parts;
    this.#foundMs = 0;
    this.#foundOffset = 0;
    this.#expiry = new MessageExpiry({
      state,
      partition: partition.partition,
      ttls: this.#queue.rules,
      nowMs: partition.services.nowMs,
      isNew: (offset) => this.#offeredEnd >= 0 && offset >= this.#offeredEnd,
      isHeld: (offset) => state.leased.has(offset) || leases.granting.has(offset),
      expired: (offset) => this.#isWaiting(offset) && this.#remove(offset, "expired"),
    });
  }

  found(offset: number, readyMs: number, expiresMs: number, isDelayed: boolean, isMarked: boolean): void {
    if (!isMarked && readyMs > this.#foundMs) this.#foundMs = readyMs;
    if (!isMarked) this.#foundOffset = offset;
    this.#expiry?.found(offset, readyMs, expiresMs, isDelayed);
  }

  /** Must be called after the search of a round, whose result is `search`. */
  advance(nowMs: number, search: Advance): void {
    const { partition } = this.#parts;
    const isSearching = search === "again" || (search !== "done" && this.#unfoundExpiryMs() <= nowMs);
    this.#round = { nowMs, end: readableOffset(partition.replica), hasFoundAll: search === "done", isSearching };
    if (this.#isPaused()) return;
    this.#loaded = this.#loader.take("limits");
    const unreadTime = this.#readTimes();
    const unreadSize = this.#updateReady(nowMs)?.measure(SLICE, this.#readSize);
    const unread = unreadTime ?? unreadSize;
    this.#loaded = undefined;
    if (unread !== undefined) this.#loader.load(unread, "limits");
    else if (this.isReading || (this.#ready?.unsized.size ?? 0) > 0) this.#wake();
  }

  /** Removes expired messages. Returns whether none is left, so that messages may be handed out. */
  expire(nowMs: number): boolean {
    if (this.#isPaused() || this.#expiry?.expire(nowMs, SLICE) === true) return true;
    this.#wake();
    return false;
  }

  /**
   * Must be called after the deliveries of a round. `isComplete` is false if a consumer with room may not have got its
   * messages yet.
   */
  offered(isComplete: boolean): void {
    const { partition, state, group } = this.#parts;
    const nowMs = partition.services.nowMs();
    if (!this.#isPaused()) {
      this.#expiry?.offered(this.#round.nowMs, isComplete && !this.isReading && !this.#turns.isCreditDue(nowMs));
      if (this.#expiry !== undefined && this.expire(nowMs) && isComplete && !this.#dropHead()) this.#wake();
      if (this.leaving > 0 && expiresByItself(partition.replica, group.info.settings))
        this.#removals.propose(this.#letters.size);
      this.#letters.send(this.#queue);
      this.#expiry?.tidy(() => state.countUnfinished(0, this.#round.end));
      this.#sizes?.tidy(state, this.#round.end);
    }
    if (isComplete) this.#offeredEnd = this.#round.end;
    this.#setTimer(this.#isPaused() ? Number.POSITIVE_INFINITY : this.#nextMs(), nowMs);
    if (this.#waiters.length > 0 && !this.isBehind) this.#release();
  }

  /** Decides whether a batch fits. @throws QuireError QUEUE_FULL, NOT_READY, CORRUPT_BATCH */
  admit(request: ProduceRequest): Reservation | undefined {
    const { partition } = this.#parts;
    const nowMs = partition.services.nowMs();
    this.update();
    this.expire(nowMs);
    const ready = this.#updateReady(nowMs);
    if (ready === undefined) return undefined;
    if (this.#letters.isBlocked && this.#letters.size >= amqpLimits.dyingMessages)
      this.#admission.admitOnlyRejected(request, this.#queue);
    ready.measure(SLICE, this.#readSize);
    // No write waits for a failing object store, so the queue may exceed its limit meanwhile.
    const isEstimate = ready.unsized.size > 0 && !this.#loader.outage.isActive;
    const bytes = isEstimate ? Math.max(ready.bytes, wholeLogOf(partition.replica).bytes) : ready.bytes;
    const wanted = (enough: number): number => this.#turns.wanted(enough);
    return this.#admission.admit(
      request,
      this.#queue,
      { count: ready.offsets.size, bytes, end: ready.end, isEstimate, wanted },
      this.#sizes,
    );
  }

  picked(offset: number): void {
    this.#ready?.remove(offset);
  }

  returned(offset: number, isDead: boolean): void {
    if (isDead) {
      this.finished(offset);
      this.#letters.add(offset);
    } else {
      this.#expiry?.returned(offset);
      this.#ready?.add(offset);
    }
    this.#wake();
  }

  finished(offset: number): void {
    this.#expiry?.finished(offset);
    this.#ready?.remove(offset);
  }

  /** Any message may have been finished. */
  cleared(): void {
    this.#expiry = undefined;
    this.#ready = undefined;
    this.#removals.dropFinished(this.#parts.state);
  }

  /** Called every second. A filter and compaction finish messages without a call to `finished`. */
  tick(): void {
    if (this.#ready !== undefined && this.#ready.offsets.size > this.#parts.state.countUnfinished(0, this.#ready.end))
      this.#ready = undefined;
  }

  close(): void {
    this.#isClosed = true;
    this.#setTimer(Number.POSITIVE_INFINITY, 0);
    this.#letters.close();
    this.#release();
  }

  /** A restore keeps its groups paused until all records and targets are back. */
  #isPaused(): boolean {
    return this.#parts.group.info.settings.paused;
  }

  /** The earliest expiry of a message that the search has not found yet. */
  #unfoundExpiryMs(): number {
    return firstExpiryMs(this.#queue.rules, this.#foundMs, {
      partition: this.#parts.partition.partition,
      offset: this.#foundOffset,
    });
  }

  #nextMs(): number {
    return Math.min(this.#expiry?.nextMs ?? Number.POSITIVE_INFINITY, this.#ready?.nextMs ?? Number.POSITIVE_INFINITY);
  }

  #isOverflowing(): boolean {
    const {
      overflow,
      lengthMax = Number.POSITIVE_INFINITY,
      lengthBytesMax = Number.POSITIVE_INFINITY,
    } = this.#queue.rules;
    return (
      overflow === "drop-head" &&
      this.#ready !== undefined &&
      (this.#ready.offsets.size > lengthMax || this.#ready.bytes > lengthBytesMax)
    );
  }

  #isWaiting(offset: number): boolean {
    return this.#parts.state.isWaiting(offset) && !this.#parts.leases.granting.has(offset) && !this.isLeaving(offset);
  }

  #remove(offset: number, reason: "expired" | "maxlen"): void {
    this.#ready?.remove(offset);
    this.#removals.add(offset, reason);
  }

  /** Returns false if another round must drop more. Waits for a search whose messages a consumer would take. */
  #dropHead(): boolean {
    if (!this.#isOverflowing() || (!this.#round.hasFoundAll && this.#turns.wanted(1) > 0)) return true;
    for (let left = SLICE; left > 0 && this.#ready !== undefined && this.#isOverflowing(); left--)
      this.#remove(this.#ready.offsets.next(0), "maxlen");
    return !this.#isOverflowing();
  }

  #updateReady(nowMs: number): ReadyMessages | undefined {
    const { partition, state, leases } = this.#parts;
    if (!hasLengthLimit(this.#queue)) return undefined;
    const isNew = this.#ready === undefined;
    this.#ready ??= new ReadyMessages(state, this.#sizes);
    const ready = this.#ready;
    ready.extend(readableOffset(partition.replica), partition.state.marks, nowMs);
    ready.addDue(nowMs, (offset) => this.#isWaiting(offset));
    if (!isNew) return ready;
    for (const set of [state.leased, leases.granting, this.#removals.offsets])
      for (const offset of set.list(0, set.size)) ready.remove(offset);
    for (const [offset, { deadReason }] of state.tried.all) if (deadReason !== undefined) ready.remove(offset);
    return ready;
  }

  /** Returns the offset of a message whose batch must be loaded first. */
  #readTimes(): number | undefined {
    const expiry = this.#expiry;
    for (let left = SLICE; left > 0 && expiry !== undefined && expiry.unread.size > 0; left--) {
      const offset = expiry.unread.next(0);
      const batch = this.#batchOf(offset);
      if (batch !== undefined) expiry.read(offset, batch);
      else if (this.#parts.state.isUnfinished(offset)) return offset;
      expiry.unread.delete(offset);
    }
    return undefined;
  }

  readonly #readSize = (offset: number): number | undefined => {
    const batch = this.#batchOf(offset);
    if (batch === undefined) return this.#parts.state.isUnfinished(offset) ? undefined : 0;
    const at = batch.positionOf(offset);
    return bodySizesIn(batch.slice(at, at), this.#parts.partition.services.records)[0] ?? 0;
  };

  #batchOf(offset: number): JobBatch | undefined {
    return this.#parts.partition.batches.find(offset) ?? withRecord(this.#loaded, offset);
  }

  #release(): void {
    for (const resolve of this.#waiters.splice(0)) resolve();
  }

  #setTimer(atMs: number, nowMs: number): void {
    const { clock } = this.#parts.partition.services;
    if (clock.calendar !== undefined) return clock.calendar.wakeAt(atMs, this.#wake);
    const isNeeded = atMs < Number.POSITIVE_INFINITY;
    const delayMs = nowMs === 0 ? UNKNOWN_TIME_MS : Math.min(Math.max(TIMER_STEP_MS, atMs - nowMs), TIMER_MS_MAX);
    const firesMs = clock.monotonicMs() + delayMs;
    if (isNeeded && this.#timer !== undefined && this.#timer.firesMs < firesMs + 1) return;
    this.#timer?.timer.cancel();
    this.#timer = isNeeded ? { firesMs, timer: clock.after(delayMs, this.#fired) } : undefined;
  }

  readonly #fired = (): void => {
    this.#timer = undefined;
    this.#wake();
  };
}
