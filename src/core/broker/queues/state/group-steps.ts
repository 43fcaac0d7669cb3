/** Applies steps to the state of one group. Deterministic. */

import { unreachable } from "../../../../base/assert.ts";
import { backupLimits } from "../../../../base/limits.ts";
import type { OffsetSet } from "../../formats/offset-set.ts";
import { noteForgotten, noteSettlement } from "../results/note-results.ts";
import { followDead } from "./follow-dead.ts";
import { forEachRun } from "./for-each-run.ts";
import type { GroupObserver } from "./group-observer.ts";
import type { Finish, GroupState } from "./group-state.ts";
import { Lease, someJobs } from "./lease.ts";
import { termOfLease } from "./lease-id.ts";
import { applyOrderStep } from "./order-steps.ts";
import type { FinishedJobs, FollowAttemptsStep, GrantStep, GroupStep, SettleStep } from "./queue-steps.ts";
import { skipFiltered } from "./skip-filtered.ts";
import { followsSource, type TriedJob, UNTRIED } from "./tried-jobs.ts";

export interface StepContext {
  /** The term, the cluster time and the next offset at the entry. */
  readonly term: number;
  readonly timeMs: number;
  readonly nextOffset: number;
  readonly observer: GroupObserver | undefined;
  /** See `IdEffects.replaced`. */
  readonly replaced?: OffsetSet;
}

export interface StepResult {
  /** The number of jobs that the step has changed. */
  count: number;
  /** The offsets that the step does not fit. */
  readonly refused: number[];
  /** The offsets whose result was accepted although their lease had ended. */
  readonly late: number[];
}

export const noResult = (): StepResult => ({ count: 0, refused: [], late: [] });

/** The history of such a job says nothing that its next lease does not say. */
const wasOnlyReleased = ({ attempts, key, mayExpire, isCancelled }: TriedJob): boolean =>
  attempts === 0 && key === 0 && mayExpire && !isCancelled;

const begun = ({ isCopied: _, ...job }: TriedJob): TriedJob => ({ ...job, holdsKey: true, awaitsResult: false });

export class GroupSteps {
  readonly #group: GroupState;
  readonly #context: StepContext;
  readonly #result = noResult();

  constructor(group: GroupState, context: StepContext) {
    this.#group = group;
    this.#context = context;
  }

  apply(step: GroupStep): StepResult {
    switch (step.kind) {
      case "grant":
        this.#grant(step);
        break;
      case "settle":
        noteSettlement(this.#group, step, () => this.#settle(step));
        break;
      case "deadline":
        this.#result.refused.push(
          ...(this.#group.leases.get(step.lease)?.changeDeadline(step.offsets, step) ?? step.offsets),
        );
        break;
      case "skip":
        this.#each(step.offsets, (offset) => this.#isWaiting(offset) && this.#finish(offset, step.why));
        break;
      case "filter":
        skipFiltered(this.#group, step, this.#context.nextOffset);
        break;
      case "condemn":
        this.#each(
          step.offsets,
          (offset) =>
            this.#isWaiting(offset) &&
            this.#return(offset, "condemned", { deadReason: step.reason, error: step.error }),
        );
        break;
      case "bury":
        this.#each(step.offsets, (offset) => this.#bury(offset, step));
        this.#group.dead.shorten();
        break;
      case "revive":
        this.#each(step.offsets, (offset, at) =>
          this.#revive(offset, { priority: step.priorities[at] ?? 0, key: step.keys[at] ?? 0 }),
        );
        break;
      case "forget":
        this.#each(step.offsets, (offset) => this.#forget(offset));
        break;
      case "cancel":
        this.#each(step.offsets, (offset) => this.#cancel(offset));
        break;
      case "reschedule":
        this.#each(step.offsets, (offset) => this.#isWaiting(offset) && this.#reschedule(offset, step));
        break;
      case "follow":
        this.#follow([0, step.before, ...(step.offsets ?? [])]);
        break;
      case "follow-dead":
        followDead(this.#group, step, this.#context.nextOffset);
        this.#context.observer?.cleared();
        break;
      case "follow-attempts":
        this.#followAttempts(step);
        break;
      case "restore":
        this.#restore(step);
        break;
      case "pause-tenants":
      case "sweep-tenants":
        this.#result.count = this.#group.useTenants().apply(step);
        break;
      case "share-keys":
      case "pass-ancestors":
        applyOrderStep(this.#group, step);
        break;
      case "drain":
        this.#drain();
        break;
      default:
        unreachable(step);
    }
    return this.#result;
  }

  /** Discards all jobs and dead letters before an offset, including running ones. */
  purge(before: number): void {
    const group = this.#group;
    for (const lease of [...group.leases.values()]) {
      const offsets = lease.jobs.offsets.filter((offset) => offset < before);
      for (const offset of offsets) lease.remove(lease.find(offset));
      if (offsets.length > 0) this.#context.observer?.purged(lease, offsets);
      this.#tidy(lease);
    }
    group.leased.delete(0, before);
    for (const offset of group.tried.all.keys()) if (offset < before) group.tried.delete(offset);
    for (let offset = group.dead.offsets.next(0); offset < before; offset = group.dead.offsets.next(offset))
      group.dead.remove(offset);
    group.finish(0, before, "discarded");
    this.#context.observer?.cleared();
  }

  /** Changes only jobs that are untouched, moved or copied, and nothing while workers use the group. */
  #follow(bounds: readonly number[]): void {
    const group = this.#group;
    if (!group.isUnworked) return;
    const tried = [...group.tried.all.keys()].sort((a, b) => b - a);
    for (let at = 1; at < bounds.length; at += 2) {
      let from = bounds[at - 1] as number;
      const end = Math.min(bounds[at] as number, this.#context.nextOffset);
      if (from > end) break;
      for (let offset = tried.at(-1); offset !== undefined && offset < end; tried.pop(), offset = tried.at(-1)) {
        if (offset < from) continue;
        group.finish(from, offset, "done");
        if (followsSource(group.tried.get(offset))) this.#finish(offset, "done");
        from = offset + 1;
      }
      group.finish(from, end, "done");
    }
    this.#context.observer?.cleared();
  }

  #followAttempts({ jobs }: FollowAttemptsStep): void {
    const { tried, isUnworked } = this.#group;
    if (!isUnworked) return;
    for (const { offset, ...job } of jobs) {
      const present = tried.get(offset);
      if (this.#isWaiting(offset) && (present === undefined || followsSource(present)))
        tried.set(offset, { ...UNTRIED, ...job, isCopied: true });
    }
    // The held keys have changed.
    this.#context.observer?.cleared();
  }

  #each(offsets: readonly number[], change: (offset: number, position: number) => boolean): void {
    offsets.forEach((offset, at) => this.#count(offset, change(offset, at)));
  }

  /**
   * Like `#each`. A run of jobs without a history is offered to `changeRun` first, which has the same effect in less
   * time, or changes nothing.
   */
  #eachRun(
    offsets: readonly number[],
    changeRun: (from: number, to: number) => boolean,
    change: (offset: number) => boolean,
  ): void {
    forEachRun(offsets, (from, to) => {
      if (to - from > 1 && !this.#group.tried.hasAny(from, to) && changeRun(from, to)) this.#result.count += to - from;
      else for (let offset = from; offset < to; offset++) this.#count(offset, change(offset));
    });
  }

  #count(offset: number, isChanged: boolean): void {
    if (isChanged) this.#result.count += 1;
    else this.#result.refused.push(offset);
  }

  #isWaiting(offset: number): boolean {
    return offset < this.#context.nextOffset && this.#group.isWaiting(offset);
  }

  #grant(step: GrantStep): void {
    const group = this.#group;
    const leaseRun = (from: number, to: number): boolean => {
      const areWaiting =
        to <= this.#context.nextOffset &&
        group.countUnfinished(from, to) === to - from &&
        group.leased.count(from, to) === 0;
      if (!areWaiting || group.leases.has(step.lease)) return false;
      group.leased.add(from, to);
      return true;
    };
    this.#eachRun(step.offsets, leaseRun, (offset) => {
      if (!this.#isWaiting(offset) || group.leases.has(step.lease)) return false;
      group.leased.add(offset);
      const job = group.tried.get(offset);
      if (job !== undefined && wasOnlyReleased(job)) group.tried.delete(offset);
      else if (job !== undefined) group.tried.set(offset, begun(job));
      return true;
    });
    const { count, refused } = this.#result;
    if (count === 0) return;
    group.unusedSinceMs = 0;
    group.unusedUntilMs = 0;
    group.lastStartMs = step.startMs ?? group.lastStartMs;
    const jobs = refused.length === 0 ? step : someJobs(step, (offset) => !refused.includes(offset));
    if (jobs.tenants !== undefined) group.useTenants().leased(step.lease, jobs.tenants, step.tenantStartMs);
    const { lease: id, worker, leaseMs, retries, deadlines } = step;
    group.leases.set(
      id,
      new Lease({ id, worker, leaseMs, sinceMs: this.#context.timeMs, retries, deadlines }, jobs, group.tenants),
    );
    this.#context.observer?.started(jobs.offsets);
  }

  #settle(step: SettleStep): void {
    const lease = this.#group.leases.get(step.lease);
    const { held } = this.#group;
    const finishRun = (from: number, to: number): boolean =>
      step.ending === "done" && lease !== undefined && held.count(from, to) === 0 && this.#finishRun(lease, from, to);
    this.#eachRun(step.offsets ?? lease?.jobs.offsets ?? [], finishRun, (offset) => {
      if (held.has(offset)) return false;
      const position = lease?.find(offset) ?? -1;
      if (lease === undefined || position < 0) return this.#settleLate(step, offset);
      if (step.ending === "released")
        this.#group.tenants?.released(lease, lease.tenantAt(position), this.#context.timeMs);
      lease.remove(position);
      this.#group.leased.delete(offset);
      const job = this.#group.tried.get(offset);
      if (step.ending === "done") return this.#finish(offset, "done", lease.keyAt(position));
      if (job?.isCancelled === true)
        return this.#finish(offset, "cancelled", lease.keyAt(position), step.ending !== "released");
      // Another attempt could undo the work of the job that replaces this one.
      if (this.#context.replaced?.has(offset))
        return this.#finish(offset, "cancelled", lease.keyAt(position), step.ending !== "released");
      return this.#endAttempt(
        offset,
        step,
        job ?? { ...UNTRIED, priority: lease.priorityAt(position), key: lease.keyAt(position) },
      );
    });
    if (lease !== undefined) this.#tidy(lease);
  }

  #finishRun(lease: Lease, from: number, to: number): boolean {
    const first = lease.findRun(from, to);
    if (first < 0) return false;
    const { observer } = this.#context;
    this.#group.leased.delete(from, to);
    this.#group.finish(from, to, "done");
    lease.remove(first, to - from);
    for (let offset = from, position = first; observer !== undefined && offset < to; offset++, position++) {
      observer.finished(offset, "done", undefined);
      if (lease.keyAt(position) !== 0) observer.keyFreed(lease.keyAt(position), offset);
    }
    return true;
  }

  #endAttempt(
    offset: number,
    { ending, lease, dueMs = 0, error, deadReason, awaitsResult }: SettleStep,
    job: TriedJob,
  ): boolean {
    const { totals } = this.#group;
    const hasRun = ending !== "released";
    if (ending === "failed") totals.failedAttempts += 1;
    if (ending === "lost") totals.lostLeases += 1;
    return this.#return(offset, ending, {
      ...job,
      attempts: job.attempts + Number(hasRun),
      failures: job.failures + Number(ending === "failed"),
      lostLeases: job.lostLeases + Number(ending === "lost"),
      holdsKey: true,
      dueMs,
      error: error ?? job.error,
      lastLease: lease,
      awaitsResult: ending === "lost" || awaitsResult === true,
      mayExpire: job.mayExpire && !hasRun,
      deadReason,
    });
  }

  /** Accepts the success of a job whose lease has ended, if nobody has got the job since. */
  #settleLate({ ending, lease, mayBeUncommitted }: SettleStep, offset: number): boolean {
    if (ending !== "done" || !this.#isWaiting(offset)) return false;
    const job = this.#group.tried.get(offset) ?? UNTRIED;
    const wasLost = job.awaitsResult && job.lastLease === lease;
    const wasUncommitted =
      mayBeUncommitted === true &&
      termOfLease(lease) < this.#context.term &&
      lease > job.lastLease &&
      !this.#group.leases.has(lease);
    if (!wasLost && !wasUncommitted) return false;
    this.#result.late.push(offset);
    this.#group.totals.lateResults += 1;
    return this.#finish(offset, "done");
  }

  #tidy(lease: Lease): void {
    if (lease.size > 0) return lease.compact();
    this.#group.leases.delete(lease.id);
    this.#context.observer?.leaseEnded(lease);
  }

  #reschedule(
    offset: number,
    { dueMs, priority, key, forgetsRelease }: Extract<GroupStep, { kind: "reschedule" }>,
  ): boolean {
    const job = this.#group.tried.get(offset);
    const isReset = forgetsRelease === true && job?.attempts === 0 && job.lastLease > 0;
    if (isReset && job.holdsKey) this.#context.observer?.keyFreed(job.key, offset);
    return this.#return(offset, "rescheduled", {
      dueMs,
      priority,
      key,
      ...(isReset && { lastLease: 0, holdsKey: false }),
    });
  }

  #bury(offset: number, { holdsKeys, forgets }: Extract<GroupStep, { kind: "bury" }>): boolean {
    const job = this.#group.tried.get(offset);
    if (job?.deadReason === undefined) return false;
    if (forgets === true) return this.#finish(offset, "deadLettered");
    const { attempts, deadReason: reason, error } = job;
    const heldKey = holdsKeys && job.holdsKey && reason !== "expired" ? job.key : 0;
    this.#group.dead.add(offset, { attempts, reason, error, timeMs: this.#context.timeMs, heldKey });
    if (heldKey !== 0) this.#group.tried.set(offset, { ...job, holdsKey: false });
    return this.#finish(offset, "deadLettered");
  }

  #revive(offset: number, { priority, key }: Pick<TriedJob, "priority" | "key">): boolean {
    const group = this.#group;
    const letter = group.dead.remove(offset);
    if (letter === undefined) return false;
    group.reopen(offset, offset + 1);
    group.totals.revived += 1;
    this.#context.replaced?.delete(offset);
    const { attempts, error, heldKey } = letter;
    return this.#return(offset, "revived", {
      attempts,
      error,
      priority,
      key: heldKey || key,
      holdsKey: heldKey !== 0,
      mayExpire: false,
    });
  }

  #forget(offset: number): boolean {
    const letter = this.#group.dead.remove(offset);
    if (letter !== undefined && letter.heldKey !== 0) this.#context.observer?.keyFreed(letter.heldKey, offset);
    if (letter !== undefined) noteForgotten(this.#group, offset, letter);
    return letter !== undefined;
  }

  #cancel(offset: number): boolean {
    if (this.#isWaiting(offset)) return this.#finish(offset, "cancelled");
    const lease = this.#group.leaseOf(offset);
    if (lease === undefined) return false;
    const position = lease.find(offset);
    const job = this.#group.tried.get(offset) ?? {
      ...UNTRIED,
      priority: lease.priorityAt(position),
      key: lease.keyAt(position),
      holdsKey: true,
    };
    this.#group.tried.set(offset, { ...job, isCancelled: true });
    return true;
  }

  /**
   * Changes only offsets without leases and histories: those beyond the end of the log, or any in a group that has
   * none.
   */
  #restore({ finished, deadLetters, from: attachedFrom }: FinishedJobs & { readonly from?: number }): void {
    const group = this.#group;
    const { observer } = this.#context;
    const nextOffset =
      attachedFrom !== undefined && group.isUnworked && group.tried.all.size === 0
        ? attachedFrom
        : this.#context.nextOffset;
    const ranges = finished
      .filter(([, to]) => to > nextOffset)
      .map(([from, to]) => [Math.max(from, nextOffset), to] as const);
    const end = ranges.at(-1)?.[1] ?? 0;
    const unfinished = ranges.reduce(
      (left, [from, to]) => left - group.countUnfinished(from, to),
      group.countUnfinished(0, end),
    );
    if (unfinished > backupLimits.unfinishedMax) return this.#count(end, false);
    for (const [from, to] of ranges) group.omit(from, to);
    for (const { offset, ...letter } of deadLetters)
      if (offset >= nextOffset && !group.dead.offsets.has(offset)) group.dead.add(offset, letter);
    group.dead.shorten();
    observer?.cleared();
  }

  #drain(): void {
    const group = this.#group;
    const dying: number[] = [];
    for (const [offset, { deadReason }] of group.tried.all) {
      if (deadReason !== undefined) dying.push(offset);
      else if (!group.leased.has(offset)) group.tried.delete(offset);
    }
    const before = group.totals.discarded;
    let from = 0;
    for (const to of [...dying.sort((a, b) => a - b), this.#context.nextOffset]) {
      while (from < to) {
        const end = Math.min(group.leased.next(from), to);
        group.finish(from, end, "discarded");
        from = group.leased.nextGap(end);
      }
      from = to + 1;
    }
    this.#result.count = group.totals.discarded - before;
    this.#context.observer?.cleared();
  }

  #return(offset: number, why: Parameters<GroupObserver["returned"]>[1], change: Partial<TriedJob>): true {
    const job = { ...(this.#group.tried.get(offset) ?? UNTRIED), ...change };
    this.#group.tried.set(offset, job);
    this.#context.observer?.returned(offset, why, job);
    return true;
  }

  /**
   * @param leasedKey the key of a job that was running
   * @param endsAttempt whether the job ends with an attempt that its history does not count
   */
  #finish(offset: number, how: Finish, leasedKey = 0, endsAttempt = false): true {
    const { observer } = this.#context;
    const job = this.#group.tried.get(offset);
    if (job !== undefined) this.#group.tried.delete(offset);
    this.#group.finish(
      offset,
      offset + 1,
      how,
      endsAttempt ? { ...(job ?? UNTRIED), attempts: (job?.attempts ?? 0) + 1 } : job,
    );
    observer?.finished(offset, how, job);
    const key = job?.holdsKey === true ? job.key : leasedKey;
    if (key !== 0) observer?.keyFreed(key, offset);
    return true;
  }
}
