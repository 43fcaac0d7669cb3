import { NO_FLOAT64S } from "../../../../base/empty-arrays.ts";
import { queueLimits } from "../../../../base/limits.ts";
import { type TenantLimits, tenantLimitsOf } from "../../../../base/queues/tenant-limits.ts";
import type { DispatcherGroup } from "../dispatch/dispatcher-group.ts";
import type { JobLoader } from "../dispatch/job-loader.ts";
import type { UnfitJobs } from "../dispatch/unfit-jobs.ts";
import { type JobBatch, withRecord } from "../leader/job-batch.ts";
import type { LedQueuePartition } from "../leader/led-partition.ts";
import type { GroupState } from "../state/group-state.ts";
import {
  packRows,
  packShortRows,
  RECALL,
  readRows,
  signatureOf,
  type TenantAnswer,
  type TenantReport,
} from "./permit-messages.ts";
import { tenantOfKey } from "./tenant-id.ts";
import { Count, TenantLedger } from "./tenant-ledger.ts";
import { BURST_MS, intervalOf, mayReportStartsLate } from "./tenant-rates.ts";
import type { TenantObserver, TenantState } from "./tenant-state.ts";
import { tenantTime } from "./tenant-steps.ts";
import { DEMAND_MAX, type Identity, TenantWaitlists, WINDOW } from "./tenant-waitlists.ts";

export interface GateOwner {
  readonly partition: LedQueuePartition;
  readonly group: DispatcherGroup;
  readonly state: GroupState;
  wake(): void;
}

/** The reports to one allocator. */
interface Session {
  readonly id: number;
  sequence: number;
  unanswered: TenantReport | undefined;
  /** The tenants whose replicated times are not reported yet. */
  timed: Float64Array;
  /** The number of claims that must be reported until the allocator knows all running jobs. */
  owedClaims: number;
}

/**
 * Lets the jobs of one group and partition begin only with a permit of their tenant. Exists while the group has limits
 * for each tenant.
 */
export class TenantGate implements TenantObserver {
  readonly #owner: GateOwner;
  readonly #loader: JobLoader;
  readonly #unfit: UnfitJobs;
  readonly #state: TenantState;
  readonly #ledger = new TenantLedger();
  /** The tenants whose pauses are not reported yet. */
  readonly #paused = new Set<number>();
  #limits: TenantLimits;
  #waitlists: TenantWaitlists | undefined;
  #session: Session | undefined;
  /** The tenants with backlogs that the allocator may not know of. */
  #unclaimed: Float64Array = NO_FLOAT64S;
  #allocator = 0;
  /** The monotonic time until which permits may be used. */
  #validUntilMs = 0;
  #expectsAnswer = false;

  constructor(owner: GateOwner, loader: JobLoader, unfit: UnfitJobs) {
    this.#owner = owner;
    this.#loader = loader;
    this.#unfit = unfit;
    this.#limits = tenantLimitsOf(owner.group.info.settings);
    this.#state = owner.state.useTenants();
    this.#state.observer = this;
    for (const { jobs } of owner.state.leases.values())
      for (const tenant of jobs.tenants ?? []) this.#ledger.change(tenant, Count.running, 1);
  }

  /** Whether the next report should be sent without delay. */
  get hasNews(): boolean {
    const session = this.#session;
    if (session === undefined || session.sequence < 2 || this.#expectsAnswer) return true;
    return this.#ledger.changes + this.#paused.size + session.timed.length + this.#unclaimed.length > 0;
  }

  /** Whether the allocator may have permits or recalls for the partition. */
  get isWaiting(): boolean {
    return this.#waitlists?.hasBacklogs === true;
  }

  get isFull(): boolean {
    return this.#state.size >= queueLimits.tenantsPerPartition;
  }

  /**
   * Returns new waitlists. The allocator learns that the former ones want nothing when its permits for them come back.
   */
  build(): TenantWaitlists {
    this.#ledger.giveBackAll();
    this.#waitlists = new TenantWaitlists(this.#ledger, () => this.#isValid && !this.isFull);
    return this.#waitlists;
  }

  /** Finds the tenants of further jobs. */
  advance(): void {
    const limits = tenantLimitsOf(this.#owner.group.info.settings);
    if (signatureOf(limits) !== signatureOf(this.#limits)) this.#endSession();
    this.#limits = limits;
    const loaded = this.#loader.take("tenants");
    if (!this.#unfit.isFull && this.#waitlists?.sort((offset, slot) => this.#identify(offset, slot, loaded)))
      this.#expectsAnswer = true;
  }

  /** Called every second. */
  tick(): void {
    this.#ledger.shrink();
    this.#waitlists?.shrink();
    const { isFull } = this.#owner.state;
    if (this.#waitlists === undefined || this.#waitlists.isTriedOnly === isFull) return;
    this.#waitlists.isTriedOnly = isFull;
    if (isFull) this.#ledger.giveBackAll();
    else this.#unclaimed = this.#waitlists.tenants();
  }

  close(): void {
    if (this.#state.observer === this) this.#state.observer = undefined;
  }

  /** Returns the next report, and the number of its rows. `newSession` must rise with each call. */
  report(rowsMax: number, newSession: number): { readonly report: TenantReport; readonly rows: number } {
    this.#session ??= this.#beginSession(newSession);
    const session = this.#session;
    if (session.unanswered !== undefined) return { report: session.unanswered, rows: rowsMax };
    // Times precede claims, because a claim may free a permit that a pause or a start forbids.
    const times = this.#takeTimes(session, rowsMax);
    const timeRows = times.length / 3;
    const unclaimed = this.#unclaimed.subarray(0, Math.max(0, rowsMax - timeRows - this.#ledger.changes));
    for (const tenant of unclaimed) this.#ledger.touch(tenant);
    this.#unclaimed = after(this.#unclaimed, unclaimed.length);
    const claimRows = Math.min(rowsMax - timeRows, this.#ledger.changes);
    const claims = this.#ledger.report(claimRows, this.#waitlists);
    session.owedClaims -= claimRows;
    const { partition, term } = this.#owner.partition;
    this.#expectsAnswer = false;
    session.unanswered = {
      partition,
      term,
      session: session.id,
      sequence: session.sequence,
      lender: this.#allocator,
      limits: signatureOf(this.#limits),
      isComplete: session.timed.length === 0 && session.owedClaims <= 0,
      times: packRows(times),
      claims: packShortRows(claims),
    };
    return { report: session.unanswered, rows: timeRows + claimRows };
  }

  answered(report: TenantReport, { lender, status, permits }: TenantAnswer, validUntilMs: number): void {
    const session = this.#session;
    // A former controller may not know yet that another one allocates.
    if (session?.unanswered !== report || lender < this.#allocator) return;
    this.#allocator = lender;
    if (status === "unknown") return this.#endSession();
    session.unanswered = undefined;
    session.sequence += 1;
    readRows(permits, (next) => this.#adopt(next(), next()));
    const hasWork = status === "open" && this.#ledger.changes < WINDOW && this.#waitlists?.widen() === true;
    if (hasWork || permits !== "" || !this.#isValid) this.#owner.wake();
    this.#expectsAnswer ||= status === "more";
    this.#validUntilMs = validUntilMs;
  }

  /** Returns the function to call when the lease of a draft with these tenants is applied or has failed. */
  granting(tenants: readonly number[]): (refused: number) => void {
    return (refused) => {
      // A concurrency counts permits and running jobs alike, so a start is no news unless a tight rate must be charged,
      // or the tenant may want further permits.
      const isNews = refused > 0 || !mayReportStartsLate(this.#limits) || this.#limits.concurrency > DEMAND_MAX;
      for (const tenant of tenants) {
        if (isNews) this.#ledger.change(tenant, Count.granting, -1);
        else this.#ledger.adjust(tenant, Count.granting, -1);
      }
      this.#owner.wake();
    };
  }

  /** The job is finished, or waits in a new place. */
  left(offset: number): void {
    if (this.#waitlists?.freeKeyOf(offset) === true) this.#owner.wake();
  }

  leased(tenants: readonly number[]): void {
    for (const tenant of tenants) {
      // Without waitlists, the lease is that of a former gate.
      if (this.#waitlists === undefined) this.#ledger.touch(tenant);
      this.#ledger.run(tenant, this.#limits.rate > 0 ? 1 : 0);
    }
  }

  ended(tenant: number): void {
    this.#ledger.change(tenant, Count.running, -1);
    this.#owner.wake();
  }

  /**
   * Gives back the permit of a job that has not run. An older start is not given back, because the next job may have
   * started since.
   */
  released(tenant: number, heldMs: number): void {
    if (heldMs < Math.max(BURST_MS, intervalOf(this.#limits) - BURST_MS)) this.#ledger.change(tenant, Count.starts, -1);
  }

  paused(tenant: number): void {
    this.#paused.add(tenant);
    this.#ledger.giveBack(tenant);
    this.#owner.wake();
  }

  get #isValid(): boolean {
    return this.#owner.partition.services.clock.monotonicMs() < this.#validUntilMs;
  }

  #adopt(tenant: number, count: number): void {
    if (count === RECALL || this.#waitlists === undefined || (this.#paused.size > 0 && this.#paused.has(tenant)))
      return this.#ledger.giveBack(tenant);
    this.#ledger.adjust(tenant, Count.permits, count);
    this.#waitlists.usePermits(tenant);
  }

  #beginSession(id: number): Session {
    this.#ledger.giveBackAll();
    this.#unclaimed = this.#waitlists?.tenants() ?? NO_FLOAT64S;
    return { id, sequence: 0, unanswered: undefined, timed: this.#state.tenants(), owedClaims: this.#ledger.changes };
  }

  #endSession(): void {
    this.#session = undefined;
    this.#validUntilMs = 0;
  }

  #takeTimes(session: Session, rowsMax: number): number[] {
    const nowMs = tenantTime(this.#owner.partition.services);
    const times: number[] = [];
    const add = (tenant: number): void => {
      const { startMs, resumeMs } = this.#state.timesOf(tenant);
      times.push(
        tenant,
        startMs === 0 ? Number.POSITIVE_INFINITY : Math.max(0, nowMs - startMs),
        Math.max(0, resumeMs - nowMs),
      );
    };
    for (const tenant of this.#paused) {
      if (times.length === 3 * rowsMax) break;
      this.#paused.delete(tenant);
      add(tenant);
    }
    const timed = session.timed.subarray(0, rowsMax - times.length / 3);
    timed.forEach(add);
    session.timed = after(session.timed, timed.length);
    return times;
  }

  #identify(offset: number, slot: number, loaded: JobBatch | undefined): Identity {
    const { state, partition } = this.#owner;
    if (!state.isWaiting(offset) || this.#unfit.has(offset)) return "dropped";
    // These return in another slot. Until their tenant has a permit, this one would keep their key from jobs of other
    // tenants.
    const history = state.tried.get(offset);
    if (
      history !== undefined &&
      (this.#waitlists?.isFormerPlace(slot, history) || partition.state.flows?.blocked.has(offset))
    )
      return "dropped";
    const records = this.#loader.find(offset) ?? withRecord(loaded, offset);
    if (records === undefined) {
      if (this.#loader.outage.leavesOut(offset)) return "dropped";
      this.#loader.load(offset, "tenants", this.#waitlists);
      return "unread";
    }
    const at = records.positionOf(offset);
    const problem = records.problem(at);
    if (problem !== undefined) {
      this.#unfit.unreadable(offset, problem);
      return "dropped";
    }
    return records.tenant(at) || tenantOfKey(records.slice(at, at), partition.services.records);
  }
}

/** Returns the rest of a list. An empty view would keep its memory. */
const after = (tenants: Float64Array, count: number): Float64Array =>
  count < tenants.length ? tenants.subarray(count) : NO_FLOAT64S;
