import { TimeHeap } from "../../../../base/algorithms/time-heap.ts";
import { OffsetSet } from "../../../../core/broker/formats/offset-set.ts";
import type { JobBatch } from "../../../../core/broker/queues/leader/job-batch.ts";
import type { GroupState } from "../../../../core/broker/queues/state/group-state.ts";
import { expiryMsOf, type QueueTtls } from "../../model/queue-ttl.ts";

/**
 * A message that arrives with a shorter TTL is first offered to the waiting consumers, unless it is older than this and
 * was readable before.
 */
const OFFER_MS = 1_000;
/** The times of finished messages are removed when they exceed this number and that of the others. */
const STALE_MAX = 1_024;

export interface ExpiryParts {
  readonly state: GroupState;
  readonly partition: number;
  readonly ttls: QueueTtls;
  readonly nowMs: () => number;
  /** Whether the message has only just become readable. Its commit may have taken longer than its TTL. */
  readonly isNew: (offset: number) => boolean;
  /** Whether a consumer has the message, or is about to get it. */
  readonly isHeld: (offset: number) => boolean;
  /** Called for an unfinished message that is not held. */
  readonly expired: (offset: number) => void;
}

/**
 * Tracks the expiry time of each message in one partition of a queue. It is built together with the waitlists, from the
 * records that their search reads anyway.
 *
 * Expiry therefore reaches as far as the look-ahead. Behind it, a message without a mark expires only when the search
 * finds it. It is counted until then, but never delivered.
 */
export class MessageExpiry {
  readonly ttls: QueueTtls;
  /** The waiting messages whose times must be read, because they were handed out before this object existed. */
  readonly unread = new OffsetSet();
  /** Messages with an unread time that consumers still hold. Most are acknowledged, and never read. */
  readonly #unknown = new OffsetSet();
  /** The held messages whose time has passed. They expire if they return. */
  readonly #overdue = new OffsetSet();
  readonly #times = new TimeHeap();
  /** The messages that await their first offer, by the time at which they become ready, and their times of expiry. */
  readonly #arriving = new TimeHeap();
  readonly #arrivingUntil = new Map<number, number>();
  readonly #parts: ExpiryParts;

  constructor(parts: ExpiryParts) {
    const { state } = parts;
    this.#parts = parts;
    this.ttls = parts.ttls;
    for (let from = state.leased.next(0); from < Number.POSITIVE_INFINITY;) {
      const to = state.leased.nextGap(from);
      this.#unknown.add(from, to);
      from = state.leased.next(to);
    }
    for (const offset of state.tried.all.keys()) if (state.isWaiting(offset)) this.unread.add(offset);
  }

  /** The next time at which `expire` or `offered` has work. */
  get nextMs(): number {
    return Math.min(this.#times.firstMs, this.#arriving.firstMs);
  }

  /**
   * Adds a message that no consumer has had. `readyMs` is the time of its acceptance, or its due time. `ownMs` is its
   * own time of expiry, or 0.
   */
  found(offset: number, readyMs: number, ownMs: number, isDelayed: boolean): void {
    const expiresMs = this.#expiresMs(offset, readyMs, ownMs, isDelayed);
    if (expiresMs === Number.POSITIVE_INFINITY) return;
    const { nowMs, isNew } = this.#parts;
    if (expiresMs - readyMs >= OFFER_MS || (readyMs + OFFER_MS <= nowMs() && !isNew(offset)))
      return this.#times.push(expiresMs, offset);
    // A slow commit must not use up the time in which an incomplete round is repeated.
    this.#arriving.push(Math.max(readyMs, nowMs() - OFFER_MS / 2), offset);
    this.#arrivingUntil.set(offset, expiresMs);
  }

  /** Adds an `unread` message. */
  read(offset: number, batch: JobBatch): void {
    const at = batch.positionOf(offset);
    const job = batch.job(at);
    const expiresMs = this.#expiresMs(
      offset,
      job?.dueMs || batch.acceptedMs(at),
      job?.expiresMs ?? 0,
      Boolean(job?.dueMs),
    );
    if (expiresMs < Number.POSITIVE_INFINITY) this.#times.push(expiresMs, offset);
  }

  /**
   * The messages that were ready at this time have been offered to the consumers, or only the older ones unless
   * `isComplete`.
   */
  offered(nowMs: number, isComplete: boolean): void {
    while (this.#arriving.firstMs <= nowMs - (isComplete ? 0 : OFFER_MS)) {
      const offset = this.#arriving.pop();
      const expiresMs = this.#arrivingUntil.get(offset);
      if (expiresMs !== undefined) this.#times.push(expiresMs, offset);
      this.#arrivingUntil.delete(offset);
    }
  }

  /** Examines up to `countMax` messages whose time has come. Returns whether none is left. */
  expire(nowMs: number, countMax: number): boolean {
    const { state, isHeld, expired } = this.#parts;
    for (let left = countMax; left > 0 && this.#times.firstMs <= nowMs; left--) {
      const offset = this.#times.pop();
      if (isHeld(offset)) this.#overdue.add(offset);
      else if (state.isUnfinished(offset)) expired(offset);
    }
    return this.#times.firstMs > nowMs;
  }

  returned(offset: number): void {
    if (this.#unknown.has(offset)) this.unread.add(offset);
    else if (this.#overdue.has(offset)) this.#times.push(0, offset);
    this.finished(offset);
  }

  finished(offset: number): void {
    if (this.#unknown.size > 0) this.#unknown.delete(offset);
    if (this.#overdue.size > 0) this.#overdue.delete(offset);
  }

  /** Frees the times of finished messages, which could otherwise take memory and keep a timer for years. */
  tidy(countUnfinished: () => number): void {
    if (this.#times.size === 0) return;
    const unfinished = countUnfinished();
    if (unfinished === 0 || this.#times.size > 2 * unfinished + STALE_MAX)
      this.#times.retain((offset) => this.#parts.state.isUnfinished(offset));
  }

  #expiresMs(offset: number, readyMs: number, ownMs: number, isDelayed: boolean): number {
    const place =
      isDelayed || this.ttls.formerTtls === undefined ? undefined : { partition: this.#parts.partition, offset };
    return Math.min(ownMs || Number.POSITIVE_INFINITY, expiryMsOf(this.ttls, readyMs, place));
  }
}
