import { TimeHeap } from "../../../../base/algorithms/time-heap.ts";
import { demotionIn, type FinePriority, priorityIn } from "../../../../base/queues/fine-priority.ts";
import type { PrioritySet } from "../../../../base/queues/priority-share.ts";
import type { TriedJob } from "../state/tried-jobs.ts";
import { FairWaitlist, RecentTenants } from "./fair-waitlist.ts";
import { FifoWaitlist } from "./fifo-waitlist.ts";
import { EMPTY, JobSlots } from "./job-slots.ts";
import { KeyOrder, UNKNOWN } from "./key-order.ts";

/**
 * The look-ahead: the leader reads no further records while it has this many jobs, or this many keys of an ordered
 * group, in memory.
 */
const JOBS_MAX = 2_000_000;
const KEYS_MAX = 200_000;
/** The tenant of jobs with a history. They have turns of their own, and do not count as recent jobs of a tenant. */
export const TRIED = 0x7fff_ffff;

type Waitlist = FairWaitlist | FifoWaitlist | GradedWaitlist;

/**
 * Decides in which order the jobs of one group and partition are handed out. A job passes three stages: it waits until
 * it is due, then in an ordered group until its key is free, and then in the waitlist of its priority. Performs no IO,
 * and learns nothing about jobs that are finished meanwhile: the caller drops them when it takes them.
 */
export class JobWaitlists {
  readonly hasTenantLimits: boolean = false;
  readonly slots: JobSlots;
  /** The keys that a job in a waitlist or a begun job holds, each with the jobs that wait for it. */
  readonly keys: KeyOrder;
  readonly #delayed: TimeHeap;
  readonly #retries: TimeHeap;
  readonly #waitlists: (Waitlist | undefined)[] = [];
  /** Undefined if the waitlists are first in, first out. */
  readonly #recent: RecentTenants | undefined;
  /** The newest slot of each job with a history that waits for its key. */
  #places: WeakMap<TriedJob, number> | undefined;
  #priorities: PrioritySet = 0;
  #ready = 0;

  constructor(order: "fair" | "fifo" = "fair", slots = new JobSlots()) {
    this.slots = slots;
    this.keys = new KeyOrder(slots, (slot) => this.enter(slot));
    this.#delayed = new TimeHeap(slots);
    this.#retries = new TimeHeap(slots);
    this.#recent = order === "fair" ? new RecentTenants() : undefined;
  }

  /** The priorities whose waitlists have jobs. */
  get priorities(): PrioritySet {
    return this.#priorities;
  }

  /** The number of jobs in all waitlists. */
  get ready(): number {
    return this.#ready;
  }

  /** The priorities in which jobs with a history are ready. */
  get triedPriorities(): PrioritySet {
    return this.#waitlists.reduce(
      (priorities, waitlist, priority) => (waitlist?.hasTried === true ? priorities | (1 << priority) : priorities),
      0,
    );
  }

  /** The number of jobs in all stages. */
  get size(): number {
    return this.slots.size;
  }

  /** The number of further jobs that fit into the look-ahead. */
  get room(): number {
    return Math.min(JOBS_MAX - this.slots.size + this.slots.extras, KEYS_MAX - this.keys.size);
  }

  /** Infinity if no job waits for its time. */
  get nextDueMs(): number {
    return Math.min(this.#delayed.firstMs, this.#retries.firstMs);
  }

  readyIn(priority: number): number {
    return this.#waitlists[priority]?.size ?? 0;
  }

  /** Returns the id of a taken job's tenant; 0 unless tenants have limits. */
  tenantAt(_slot: number): number {
    return 0;
  }

  /**
   * Returns the offset of the next job of a priority whose waitlist is first in, first out. Infinity if there is none.
   */
  firstOffset(priority: number): number {
    const waitlist = this.#waitlists[priority];
    return waitlist instanceof FifoWaitlist ? waitlist.firstOffset : Number.POSITIVE_INFINITY;
  }

  /** Returns the offsets of up to `countMax` delayed jobs that will be due by this time, in any order. */
  delayedUntil(timeMs: number, countMax: number): number[] {
    return this.#delayed.offsetsUntil(timeMs, countMax);
  }

  /**
   * Adds a job that has not begun, and returns its slot. `key` is 0 unless the job must wait for its key. `dueMs` is 0
   * if the job is due. An extra job takes no `room`.
   */
  add(
    offset: number,
    priority: FinePriority,
    key: number,
    tenant: number,
    dueMs: number,
    isExtra = false,
    fingerprint = UNKNOWN,
  ): number {
    const obeyed = this.#recent === undefined ? priority : priorityIn(priority);
    const slot = this.slots.create(offset, obeyed, key, tenant, isExtra);
    if (key !== 0) this.keys.setFingerprint(slot, fingerprint);
    if (dueMs === 0) this.#admit(slot);
    // A rescheduled job joins the waitlist of its key like a delayed one, also when a new leader restores that
    // waitlist.
    else (tenant === TRIED && key === 0 ? this.#retries : this.#delayed).push(dueMs, slot);
    return slot;
  }

  /** Adds a job with a history. `key` is 0 if the job still holds its key. */
  addTried(offset: number, priority: FinePriority, key: number, dueMs: number, history?: TriedJob): void {
    const slot = this.add(offset, priority, key, TRIED, dueMs);
    if (key === 0 || history === undefined) return;
    this.#places ??= new WeakMap();
    this.#places.set(history, slot);
  }

  /**
   * Whether the slot is left from before its job was retried or rescheduled. The job must wait for its key in its new
   * place.
   */
  isFormerPlace(slot: number, history: TriedJob): boolean {
    return history.key !== 0 && !history.holdsKey && this.#places?.get(history) !== slot;
  }

  /** Whether the slot comes from `addTried`. */
  isTried(slot: number): boolean {
    return this.slots.tenants[slot] === TRIED;
  }

  /**
   * Lets up to `countMax` jobs pass on: retries that are due at `nowMs`, and delayed jobs that are due at `delayedMs`.
   * Returns whether none is left.
   */
  admitDue(nowMs: number, countMax: number, delayedMs = nowMs): boolean {
    let left = countMax;
    for (; left > 0 && this.#retries.firstMs <= nowMs; left--) this.#admit(this.#retries.pop());
    for (; left > 0 && this.#delayed.firstMs <= delayedMs; left--) this.#admit(this.#delayed.pop(), true);
    return this.#retries.firstMs > nowMs && this.#delayed.firstMs > delayedMs;
  }

  /**
   * Removes and returns the next job of a priority, or `EMPTY`. The caller must pass it to `begin`, `drop`,
   * `putBack` or `setAside`.
   */
  take(priority: number, isTriedOnly: boolean): number {
    const waitlist = this.#waitlists[priority];
    if (waitlist === undefined || waitlist.size === 0 || (isTriedOnly && !waitlist.hasTried)) return EMPTY;
    this.#ready -= 1;
    if (waitlist.size === 1) this.#priorities &= ~(1 << priority);
    return waitlist.take(isTriedOnly);
  }

  /** The job is handed out, and keeps its key until `KeyOrder.free`. */
  begin(slot: number): void {
    this.served(slot);
    this.slots.delete(slot);
  }

  drop(slot: number): void {
    const key = this.slots.keys[slot] as number;
    const offset = this.slots.offsets[slot] as number;
    this.slots.delete(slot);
    if (key !== 0) this.keys.free(key, offset);
  }

  putBack(slot: number): void {
    this.#waitlistFor(slot).putBack(slot, this.isTried(slot));
  }

  /** The job keeps its slot and its key, and returns by `enter`. */
  setAside(_slot: number): void {}

  protected served(slot: number): void {
    if (!this.isTried(slot)) this.#recent?.served(this.slots.tenants[slot] as number);
  }

  #admit(slot: number, wasDelayed = false): void {
    if (this.slots.keys[slot] === 0) this.enter(slot, wasDelayed);
    else this.keys.admit(slot);
  }

  /** Adds a job that is due and has its key to its waitlist. */
  enter(slot: number, wasDelayed = false): void {
    this.#waitlistFor(slot).add(slot, this.isTried(slot), wasDelayed);
  }

  /** Returns the waitlist to which the caller adds the job, and counts the job. */
  #waitlistFor(slot: number): Waitlist {
    const fine = this.slots.priorities[slot] as number;
    const priority = priorityIn(fine);
    this.#priorities |= 1 << priority;
    this.#ready += 1;
    this.#waitlists[priority] ??=
      this.#recent === undefined ? new FifoWaitlist(this.slots) : new FairWaitlist(this.slots, this.#recent);
    const waitlist = this.#waitlists[priority];
    if (fine === priority || !(waitlist instanceof FifoWaitlist)) return waitlist;
    this.#waitlists[priority] = new GradedWaitlist(this.slots, waitlist);
    return this.#waitlists[priority];
  }
}

/** Replaces the `FifoWaitlist` of a priority when its first demoted job arrives. The lowest demotion leaves first. */
class GradedWaitlist {
  readonly #slots: JobSlots;
  /** By demotion. */
  readonly #waitlists: (FifoWaitlist | undefined)[];
  size: number;

  constructor(slots: JobSlots, undemoted: FifoWaitlist) {
    this.#slots = slots;
    this.#waitlists = [undemoted];
    this.size = undemoted.size;
  }

  get hasTried(): boolean {
    return this.#waitlists.some((waitlist) => waitlist?.hasTried);
  }

  add(slot: number, isTried: boolean, wasDelayed: boolean): void {
    this.#waitlistFor(slot).add(slot, isTried, wasDelayed);
  }

  /** Makes the job that `take` has just returned the next one again. */
  putBack(slot: number): void {
    this.#waitlistFor(slot).putBack(slot);
  }

  /** Removes and returns the next job. The waitlist must have one that fits. */
  take(isTriedOnly: boolean): number {
    const first = this.#waitlists.find((waitlist) =>
      isTriedOnly ? waitlist?.hasTried : waitlist?.size,
    ) as FifoWaitlist;
    this.size -= 1;
    return first.take(isTriedOnly);
  }

  /** Returns the waitlist to which the caller adds the job, and counts the job. */
  #waitlistFor(slot: number): FifoWaitlist {
    const demotion = demotionIn(this.#slots.priorities[slot] as number);
    this.size += 1;
    this.#waitlists[demotion] ??= new FifoWaitlist(this.#slots);
    return this.#waitlists[demotion];
  }
}
