import { NO_FLOAT64S } from "../../../../base/empty-arrays.ts";
import { queueLimits } from "../../../../base/limits.ts";
import { highestOf, type PrioritySet } from "../../../../base/queues/priority-share.ts";
import { OffsetSet } from "../../formats/offset-set.ts";
import { EMPTY, filled } from "../dispatch/job-slots.ts";
import { JobWaitlists, TRIED } from "../dispatch/job-waitlists.ts";
import { Turn, takeTurn } from "./take-turn.ts";
import { hashOfTenant } from "./tenant-id.ts";
import { Count, type TenantLedger } from "./tenant-ledger.ts";
import { NO_ROW, TenantTable } from "./tenant-table.ts";

/**
 * The jobs of a tenant with one `rank`: twice the priority, plus 1 for jobs with a history. `held` jobs wait for a
 * permit, in `list` or in the set with the number `overflow`. `permitted` jobs are in the second waitlist. `returned`
 * is the last slot that has come back from there, or `EMPTY`.
 */
const Backlog = { ...Turn, rank: 3, list: 4, overflow: 5, held: 6, permitted: 7, returned: 8 } as const;

/** The jobs of each priority for which permits are fetched ahead of the workers. */
export const WINDOW = 4_096;
/** The permits that a partition wants for one tenant at most. */
export const DEMAND_MAX = 1_024;
/** Further jobs of a backlog give up their slots, and thereby their room in the look-ahead. */
const LISTED_MAX = 1_024;
/** At 4 bytes each at most, these take twice the memory of the look-ahead. */
const OVERFLOW_MAX = 20_000_000;
/** The jobs without a permit that one call to `take` passes over. */
const RETURNED_MAX = 10_000;

/** The tenant of a job, or why there is none: its record must be read first, or it will not run. */
export type Identity = number | "unread" | "dropped";

/**
 * The waitlists of a group with limits for each tenant. They add two stages: from its waitlist, a job moves to the
 * backlog of its tenant, and with a permit to a second waitlist, from which it is handed out. A tenant has at least as
 * many jobs there as permits. A job that finds no permit left returns to its backlog.
 */
export class TenantWaitlists extends JobWaitlists {
  override readonly hasTenantLimits = true;
  /**
   * Whether only jobs with a history may begin. The others then want no permits, because they would keep them from
   * those jobs.
   */
  isTriedOnly = false;
  readonly #ledger: TenantLedger;
  readonly #mayBegin: () => boolean;
  readonly #permitted = new JobWaitlists("fair", this.slots);
  readonly #backlogs = new TenantTable(Int32Array, Backlog);
  readonly #overflows = new Map<number, OffsetSet>();
  /** The slots of the jobs in backlogs that hold a key, by offset. */
  readonly #keyHolders = new Map<number, number>();
  /** By priority, the number of further jobs that may move to their backlogs. */
  readonly #window = new Array<number>(queueLimits.priority + 1).fill(WINDOW);
  /** By slot. */
  #tenants = NO_FLOAT64S;
  #lastOverflow = 0;
  #overflowing = 0;

  constructor(ledger: TenantLedger, mayBegin: () => boolean) {
    super();
    this.#ledger = ledger;
    this.#mayBegin = mayBegin;
  }

  override get priorities(): PrioritySet {
    return this.#permitted.priorities;
  }

  override get triedPriorities(): PrioritySet {
    return this.#permitted.triedPriorities;
  }

  override get ready(): number {
    return this.#mayBegin() ? this.#permitted.ready : 0;
  }

  override get size(): number {
    return this.slots.size + this.#overflowing;
  }

  /** Whether some job has or wants a permit. */
  get hasBacklogs(): boolean {
    return this.#backlogs.size > 0;
  }

  tenants(): Float64Array {
    return this.#backlogs.tenants();
  }

  shrink(): void {
    this.#backlogs.shrink();
  }

  override tenantAt(slot: number): number {
    return this.#tenants[slot] as number;
  }

  /** Returns the number of permits that the tenant could use. */
  demandOf(tenant: number): number {
    const backlogs = this.#backlogs;
    let jobs = 0;
    for (let row = backlogs.first(tenant); row !== NO_ROW; row = backlogs.next(row))
      if (this.#mayRun(row)) jobs += backlogs.get(row, Backlog.held) + backlogs.get(row, Backlog.permitted);
    return Math.min(DEMAND_MAX, jobs);
  }

  priorityOf(tenant: number): number {
    const backlogs = this.#backlogs;
    let priority = 0;
    for (let row = backlogs.first(tenant); row !== NO_ROW; row = backlogs.next(row))
      priority = Math.max(priority, backlogs.get(row, Backlog.priority));
    return priority;
  }

  /** Moves jobs from their waitlists to their backlogs, as far as the window allows. Returns how many. */
  sort(identify: (offset: number, slot: number) => Identity): number {
    if (this.#tenants.length > this.slots.offsets.length) this.#tenants = NO_FLOAT64S;
    let count = 0;
    for (let priority = highestOf(super.priorities); priority >= 0; priority--) {
      for (; (this.#window[priority] as number) > 0; (this.#window[priority] as number)--, count++) {
        const slot = super.take(priority, this.isTriedOnly);
        if (slot === EMPTY) break;
        const tenant = identify(this.slots.offsets[slot] as number, slot);
        if (tenant === "unread") {
          super.putBack(slot);
          return count;
        }
        if (tenant === "dropped") super.drop(slot);
        else this.#join(slot, tenant);
      }
    }
    return count;
  }

  /**
   * Must be called when the allocator has decided on the sorted jobs. Those without a permit then leave the window.
   * Returns whether `sort` has work.
   */
  widen(): boolean {
    let hasWork = false;
    for (let priority = 0; priority <= queueLimits.priority; priority++) {
      const room = Math.max(
        this.#window[priority] as number,
        WINDOW - (this.isTriedOnly ? 0 : this.#permitted.readyIn(priority)),
      );
      this.#window[priority] = room;
      hasWork ||= room > 0 && this.readyIn(priority) > 0;
    }
    return hasWork;
  }

  /** Lets a job pass for each permit of the tenant, and gives back the permits that are left. */
  usePermits(tenant: number): void {
    for (let left = this.#ledger.permitsOf(tenant) - this.#permittedOf(tenant); left > 0; left--) {
      const row = takeTurn(this.#backlogs, tenant, this.#isWaiting);
      if (row === NO_ROW) return this.#ledger.change(tenant, Count.permits, -left);
      this.#permit(row, this.#shift(row));
    }
  }

  override take(priority: number, isTriedOnly: boolean): number {
    for (let left = RETURNED_MAX; left > 0; left--) {
      const slot = this.#permitted.take(priority, isTriedOnly);
      if (slot === EMPTY || this.#ledger.permitsOf(this.tenantAt(slot)) > 0) return slot;
      this.#return(slot);
    }
    return EMPTY;
  }

  override begin(slot: number): void {
    const priority = this.slots.priorities[slot] as number;
    this.#ledger.usePermit(this.tenantAt(slot));
    this.#leave(slot);
    this.#permitted.begin(slot);
    // Long backlogs could otherwise keep the window full, and new tenants out.
    this.#window[priority] = Math.min(WINDOW, (this.#window[priority] as number) + 1);
  }

  override drop(slot: number): void {
    const tenant = this.tenantAt(slot);
    this.#leave(slot);
    super.drop(slot);
    this.usePermits(tenant);
  }

  override setAside(slot: number): void {
    this.#leave(slot);
    this.usePermits(this.tenantAt(slot));
  }

  override putBack(slot: number): void {
    this.#permitted.putBack(slot);
  }

  /**
   * Frees the key of a job that was finished or rescheduled in its backlog, because the next job of the key may have
   * another tenant. Returns whether it had one.
   */
  freeKeyOf(offset: number): boolean {
    const slot = this.#keyHolders.size === 0 ? undefined : this.#keyHolders.get(offset);
    if (slot === undefined) return false;
    this.#keyHolders.delete(offset);
    this.keys.free(this.slots.keys[slot] as number, offset);
    this.slots.keys[slot] = 0;
    return true;
  }

  #join(slot: number, tenant: number): void {
    const backlogs = this.#backlogs;
    this.served(slot);
    this.#setTenant(slot, tenant);
    this.#ledger.touch(tenant);
    const row = this.#backlogOf(slot);
    const isLong = backlogs.get(row, Backlog.held) >= LISTED_MAX || backlogs.get(row, Backlog.overflow) !== 0;
    if (this.#outranksPermitted(row)) this.#permit(row, slot);
    else if (isLong && this.slots.keys[slot] === 0 && !this.isTried(slot) && this.#overflowing < OVERFLOW_MAX)
      this.#overflow(row, slot);
    else this.#hold(row, slot, this.slots.withLast(backlogs.get(row, Backlog.list), slot));
  }

  /** Whether a new job of a backlog should compete for the permit that a job of a lower priority has got. */
  #outranksPermitted(own: number): boolean {
    const backlogs = this.#backlogs;
    const tenant = backlogs.tenantAt(own);
    const priority = backlogs.get(own, Backlog.priority);
    if (
      priority === 0 ||
      backlogs.get(own, Backlog.held) > 0 ||
      backlogs.get(own, Backlog.permitted) >= this.#ledger.permitsOf(tenant)
    )
      return false;
    for (let row = backlogs.first(tenant); row !== NO_ROW; row = backlogs.next(row)) {
      if (backlogs.get(row, Backlog.priority) < priority && backlogs.get(row, Backlog.permitted) > 0) return true;
    }
    return false;
  }

  /** Puts a job at the head of its backlog, behind those that have returned before it. */
  #return(slot: number): void {
    const row = this.#backlogOf(slot);
    const list = this.#backlogs.get(row, Backlog.list);
    const previous = this.#backlogs.get(row, Backlog.returned);
    this.slots.withFirst(previous === EMPTY ? list : previous, slot);
    this.#hold(row, slot, previous === list ? slot : list);
    this.#backlogs.set(row, Backlog.returned, slot);
    this.#backlogs.raise(row, Backlog.permitted, -1);
  }

  #hold(row: number, slot: number, list: number): void {
    this.#backlogs.set(row, Backlog.list, list);
    this.#backlogs.raise(row, Backlog.held, 1);
    if (this.slots.keys[slot] !== 0) this.#keyHolders.set(this.slots.offsets[slot] as number, slot);
  }

  #overflow(row: number, slot: number): void {
    if (this.#backlogs.get(row, Backlog.overflow) === 0) {
      this.#overflows.set(++this.#lastOverflow, new OffsetSet());
      this.#backlogs.set(row, Backlog.overflow, this.#lastOverflow);
    }
    const offsets = this.#overflows.get(this.#backlogs.get(row, Backlog.overflow)) as OffsetSet;
    const { size } = offsets;
    offsets.add(this.slots.offsets[slot] as number);
    this.slots.delete(slot);
    this.#backlogs.raise(row, Backlog.held, offsets.size - size);
    this.#overflowing += offsets.size - size;
  }

  /** Removes and returns the first held job of a backlog. */
  #shift(row: number): number {
    const list = this.#backlogs.get(row, Backlog.list);
    this.#backlogs.raise(row, Backlog.held, -1);
    this.#backlogs.set(row, Backlog.returned, EMPTY);
    if (list === EMPTY) return this.#shiftOverflow(row);
    const slot = this.slots.first(list);
    this.#backlogs.set(row, Backlog.list, this.slots.withoutFirst(list));
    if (this.slots.keys[slot] !== 0) this.#keyHolders.delete(this.slots.offsets[slot] as number);
    return slot;
  }

  #shiftOverflow(row: number): number {
    const backlogs = this.#backlogs;
    const tenant = backlogs.tenantAt(row);
    const offsets = this.#overflows.get(backlogs.get(row, Backlog.overflow)) as OffsetSet;
    const offset = offsets.next(0);
    offsets.delete(offset);
    this.#overflowing -= 1;
    if (offsets.size === 0) {
      this.#overflows.delete(backlogs.get(row, Backlog.overflow));
      backlogs.set(row, Backlog.overflow, 0);
    }
    const hash = hashOfTenant(tenant);
    const slot = this.slots.create(offset, backlogs.get(row, Backlog.priority), 0, hash === TRIED ? 0 : hash);
    this.#setTenant(slot, tenant);
    return slot;
  }

  #permit(row: number, slot: number): void {
    this.#backlogs.raise(row, Backlog.permitted, 1);
    this.#permitted.enter(slot);
  }

  #leave(slot: number): void {
    const backlogs = this.#backlogs;
    const row = this.#backlogOf(slot);
    backlogs.raise(row, Backlog.permitted, -1);
    if (backlogs.get(row, Backlog.permitted) + backlogs.get(row, Backlog.held) === 0) backlogs.delete(row);
  }

  #backlogOf(slot: number): number {
    const backlogs = this.#backlogs;
    const priority = this.slots.priorities[slot] as number;
    const rank = 2 * priority + Number(this.isTried(slot));
    const tenant = this.tenantAt(slot);
    const known = backlogs.find(tenant, Backlog.rank, rank);
    if (known !== NO_ROW) return known;
    const row = backlogs.add(tenant);
    backlogs.set(row, Backlog.priority, priority);
    backlogs.set(row, Backlog.rank, rank);
    backlogs.set(row, Backlog.list, EMPTY);
    backlogs.set(row, Backlog.returned, EMPTY);
    return row;
  }

  #setTenant(slot: number, tenant: number): void {
    if (slot >= this.#tenants.length)
      this.#tenants = filled(new Float64Array(this.slots.offsets.length), this.#tenants);
    this.#tenants[slot] = tenant;
  }

  #permittedOf(tenant: number): number {
    let sum = 0;
    for (let row = this.#backlogs.first(tenant); row !== NO_ROW; row = this.#backlogs.next(row))
      if (this.#mayRun(row)) sum += this.#backlogs.get(row, Backlog.permitted);
    return sum;
  }

  #mayRun(row: number): boolean {
    return !this.isTriedOnly || this.#backlogs.get(row, Backlog.rank) % 2 === 1;
  }

  readonly #isWaiting = (row: number): boolean => this.#backlogs.get(row, Backlog.held) > 0 && this.#mayRun(row);
}
