import { LazyMap } from "../../../../base/algorithms/lazy-map.ts";
import { queueLimits } from "../../../../base/limits.ts";
import type { ByteReader, ByteWriter } from "../../formats/bytes.ts";
import { OffsetSet } from "../../formats/offset-set.ts";
import type { FinishedStore } from "../results/finished-store.ts";
import { JobStacks, type SavedStacks } from "../results/job-stacks.ts";
import { TenantState } from "../tenants/tenant-state.ts";
import { DeadLetters, JOB_BYTES } from "./dead-letters.ts";
import { Lease, type SavedLease } from "./lease.ts";
import type { Descendant } from "./order-steps.ts";
import { type SavedServedGroup, ServedGroupState } from "./served-group-state.ts";
import { type TriedJob, TriedJobs } from "./tried-jobs.ts";

/** The ways in which a job is finished. */
export type Finish = "done" | "deadLettered" | "expired" | "cancelled" | "duplicate" | "discarded" | "skipped";

/**
 * What has happened since the group began. Every record that is not aborted is unfinished or counted under one
 * `Finish`, once more each time it is `revived`.
 */
export type Totals = Record<Finish | "failedAttempts" | "lostLeases" | "lateResults" | "revived", number>;

export const noTotals = (): Totals => ({
  done: 0,
  deadLettered: 0,
  expired: 0,
  cancelled: 0,
  duplicate: 0,
  discarded: 0,
  skipped: 0,
  failedAttempts: 0,
  lostLeases: 0,
  lateResults: 0,
  revived: 0,
});

interface SavedGroup {
  readonly isOrdered: boolean;
  readonly next: number;
  readonly totals: Totals;
  readonly leases: readonly SavedLease[];
  readonly stacks?: SavedStacks;
  readonly unusedSinceMs?: number;
  readonly unusedUntilMs?: number;
  readonly lastStartMs?: number;
  readonly filterVersion?: number;
  readonly filteredTo?: number;
  readonly amqp?: SavedServedGroup;
  readonly descendants?: readonly Descendant[];
  readonly hasPassedAncestors?: true;
  /** Whether a `TenantState` follows. */
  readonly hasTenants?: true;
}

/** The dead letters of a served queue that may wait for their exchange. */
const DYING_MAX = queueLimits.triedBytesPerPartition / JOB_BYTES;

/** The number of offsets that a search passes over at once if all their unfinished jobs are running. */
const STRIDE = 1_024;

/** The replicated state of one queue group in one partition. `group-steps.ts` changes it. */
export class GroupState {
  readonly isOrdered: boolean;
  readonly leases = new LazyMap<number, Lease>();
  /** The offsets in all leases. */
  readonly leased = new OffsetSet();
  /** The leased jobs that a transaction holds. The state of the transactions restores them. */
  readonly held = new OffsetSet();
  readonly tried = new TriedJobs();
  readonly dead = new DeadLetters();
  readonly totals = noTotals();
  /** Present once the group has had the setting `keepFinished`. `FinishedStores` writes it into snapshots. */
  finished: FinishedStore | undefined;
  stacks: JobStacks | undefined;
  /**
   * The time since which jobs wait while no worker asks for any. 0 otherwise, and in a group that is never abandoned.
   */
  unusedSinceMs = 0;
  /** The last time at which a leader has noted that this is still so, or 0. */
  unusedUntilMs = 0;
  /** The last `GrantStep.startMs`, or 0. */
  lastStartMs = 0;
  /**
   * The newest `QueueGroupInfo.filterVersion` that a leader has applied. A leader with older cluster metadata must not
   * apply its filter.
   */
  filterVersion = 0;
  /** The untouched records before this offset match that filter. */
  filteredTo = 0;
  /** Present if the group serves a queue. Snapshots have it in the field `amqp`. */
  served: ServedGroupState | undefined;
  /** The descendants that may run jobs with the keys of unfinished jobs in this partition. */
  descendants: readonly Descendant[] | undefined;
  hasPassedAncestors = false;
  /** Called before a range is finished. */
  onFinish: ((from: number, to: number, how: Finish) => void) | undefined;
  /** Absent until `useTenants` is called. */
  tenants: TenantState | undefined;
  /** All records from this offset on are unfinished, so an append does not change the state. */
  #next: number;
  /** The unfinished records before `#next`. A straggler thus costs four bytes, however far the group has advanced. */
  readonly #unfinished = new OffsetSet();

  constructor(isOrdered: boolean, start: number) {
    this.isOrdered = isOrdered;
    this.#next = start;
  }

  /** Whether so many jobs have a history that no further ones may begin. */
  get isFull(): boolean {
    // A consumer with a large prefetch may hold all requeued messages, which must not stop the others.
    if (this.served !== undefined)
      return this.tried.dying >= DYING_MAX || this.tried.bytes >= queueLimits.requeuedBytesPerPartition;
    return this.tried.bytes + this.dead.holdingBytes >= queueLimits.triedBytesPerPartition;
  }

  /** Whether no worker holds a job. */
  get isUnworked(): boolean {
    return this.leases.size === 0;
  }

  useTenants(): TenantState {
    this.tenants ??= new TenantState();
    return this.tenants;
  }

  isUnfinished(offset: number): boolean {
    return offset >= this.#next || this.#unfinished.has(offset);
  }

  /** Whether the job is unfinished, and neither running nor on its way to the dead letters. It may not be due yet. */
  isWaiting(offset: number): boolean {
    return this.isUnfinished(offset) && !this.leased.has(offset) && this.tried.get(offset)?.deadReason === undefined;
  }

  /** Whether the job waits and has no history. */
  isUntouched(offset: number): boolean {
    return this.isUnfinished(offset) && !this.leased.has(offset) && this.tried.get(offset) === undefined;
  }

  /** Returns the first unfinished offset at or after `offset`. The result may lie beyond the end of the log. */
  nextUnfinished(offset: number): number {
    return offset >= this.#next ? offset : Math.min(this.#unfinished.next(offset), this.#next);
  }

  /** Returns the first finished offset at or after `offset`, or infinity. */
  nextFinished(offset: number): number {
    const gap = this.#unfinished.nextGap(offset);
    return gap < this.#next ? gap : Number.POSITIVE_INFINITY;
  }

  /** Like `nextUnfinished`, but passes over running jobs too. */
  nextUnleased(offset: number): number {
    const { leased } = this;
    let next = this.nextUnfinished(offset);
    while (leased.has(next) && leased.count(next, next + STRIDE) === this.countUnfinished(next, next + STRIDE))
      next = this.nextUnfinished(next + STRIDE);
    while (leased.has(next)) next = this.nextUnfinished(leased.nextGap(next));
    return next;
  }

  countUnfinished(from: number, to: number): number {
    return this.#unfinished.count(from, to) + Math.max(0, to - Math.max(from, this.#next));
  }

  leaseOf(offset: number): Lease | undefined {
    if (this.leased.has(offset)) for (const lease of this.leases.values()) if (lease.find(offset) >= 0) return lease;
    return undefined;
  }

  /**
   * Finishes the unfinished records of a range. The caller removes their leases and histories. `job` is the history of
   * a single one.
   */
  finish(from: number, to: number, how: Finish, job?: TriedJob): void {
    this.onFinish?.(from, to, how);
    this.stacks?.finish(from, to, this.dead.offsets);
    // Successes come with their `settle` step, and dead letters have a list of their own.
    if (how !== "done" && how !== "deadLettered" && how !== "skipped")
      this.finished?.addRange(this, { from, to }, how, job);
    this.totals[how] += this.omit(from, to);
  }

  /** Like `finish`, but without counting the records. Returns how many were unfinished. */
  omit(from: number, to: number): number {
    const { size } = this.#unfinished;
    if (from < this.#next) this.#unfinished.delete(from, to);
    const count = size - this.#unfinished.size + Math.max(0, to - Math.max(from, this.#next));
    if (from > this.#next) this.#unfinished.add(this.#next, from);
    this.#next = Math.max(this.#next, to);
    return count;
  }

  /** Makes records unfinished that lie before the start of the group or were finished. */
  reopen(from: number, to: number): void {
    this.#unfinished.add(from, to);
  }

  write(writer: ByteWriter): void {
    const leases = [...this.leases.values()].map((lease) => lease.save());
    // These fields are left out until they are used, which keeps snapshots small.
    const totals = { ...this.totals, skipped: this.totals.skipped || undefined };
    const newer = {
      stacks: this.stacks?.save(),
      unusedSinceMs: this.unusedSinceMs || undefined,
      unusedUntilMs: this.unusedUntilMs || undefined,
      lastStartMs: this.lastStartMs || undefined,
      filterVersion: this.filterVersion || undefined,
      filteredTo: this.filteredTo || undefined,
      amqp: this.served?.save(),
      descendants: this.descendants,
      hasPassedAncestors: this.hasPassedAncestors || undefined,
      hasTenants: (this.tenants?.size ?? 0) > 0 || undefined,
    };
    writer.text(JSON.stringify({ isOrdered: this.isOrdered, next: this.#next, totals, leases, ...newer }));
    for (const part of [this.#unfinished, this.leased, this.tried, this.dead]) part.write(writer);
    if (newer.hasTenants) this.tenants?.write(writer);
  }

  static read(reader: ByteReader): GroupState {
    const { isOrdered, next, totals, leases, ...newer } = JSON.parse(reader.text()) as SavedGroup;
    const group = new GroupState(isOrdered, next);
    group.stacks = newer.stacks && new JobStacks(newer.stacks);
    group.unusedSinceMs = newer.unusedSinceMs ?? 0;
    group.unusedUntilMs = newer.unusedUntilMs ?? 0;
    group.lastStartMs = newer.lastStartMs ?? 0;
    group.filterVersion = newer.filterVersion ?? 0;
    group.filteredTo = newer.filteredTo ?? 0;
    group.served = newer.amqp && new ServedGroupState(newer.amqp);
    group.descendants = newer.descendants;
    group.hasPassedAncestors = newer.hasPassedAncestors === true;
    Object.assign(group.totals, totals);
    for (const saved of leases) group.leases.set(saved.id, Lease.restore(saved, saved.tenants && group.useTenants()));
    for (const part of [group.#unfinished, group.leased, group.tried, group.dead]) part.read(reader);
    if (newer.hasTenants) group.useTenants().read(reader);
    return group;
  }
}
