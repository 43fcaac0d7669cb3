import { unreachable } from "../../../../src/base/assert.ts";
import { type Finish, noTotals } from "../../../../src/core/broker/queues/state/group-state.ts";
import { termOfLease } from "../../../../src/core/broker/queues/state/lease-id.ts";
import type { OrderStep } from "../../../../src/core/broker/queues/state/order-steps.ts";
import type {
  DeadReason,
  Ending,
  GrantStep,
  GroupStep,
  SettleStep,
} from "../../../../src/core/broker/queues/state/queue-steps.ts";
import type { TenantStep } from "../../../../src/core/broker/queues/tenants/tenant-state.ts";
import type { JobRecord } from "./job-record.ts";

/** A committed lease of one job. */
export interface Grant {
  readonly attempt: number;
  /** `purged`: an operator has deleted the record. Undefined while the job is leased. */
  ending: Ending | "purged" | undefined;
}

export class LedgerJob {
  readonly record: JobRecord;
  /** `dying`: on its way to the dead-letter topic. `dead`: a dead letter that nobody has retried or discarded. */
  stage: "waiting" | "leased" | "dying" | "dead" | "finished" = "waiting";
  /** By lease. */
  readonly grants = new Map<number, Grant>();
  /** The leases that did not get the job, because it was no longer waiting when they were applied. */
  readonly refusedLeases = new Set<number>();
  attempts = 0;
  failures = 0;
  lostLeases = 0;
  /** The running lease, or the last one since the job was appended or retried. */
  lease = 0;
  /** The time of the next attempt. */
  dueMs: number;
  holdsKey = false;
  isCancelled = false;
  isRevived = false;
  deadReason: DeadReason | undefined;
  finish: Finish | undefined;
  /** The lease whose success has finished the job. */
  doneBy: number | undefined;

  constructor(record: JobRecord) {
    this.record = record;
    this.dueMs = record.dueMs;
  }
}

export type LedgerStep =
  Exclude<GroupStep, TenantStep | OrderStep> | { readonly kind: "purge"; readonly before: number };

/** Called before a step changes a job. */
export type ChangeListener = (job: LedgerJob, step: LedgerStep) => void;

/**
 * What the committed steps have made of each job of one group and partition. It implements
 * `src/core/broker/queues/state/group-steps.ts` a second time, with one object for each job, and forgets nothing.
 */
export class JobLedger {
  /** By offset. */
  readonly jobs = new Map<number, LedgerJob>();
  /** The jobs that are not `finished`, in the order of their offsets. */
  readonly open = new Set<LedgerJob>();
  readonly totals = noTotals();
  /** The number of leased jobs. */
  running = 0;
  readonly #onChange: ChangeListener;

  constructor(onChange: ChangeListener) {
    this.#onChange = onChange;
  }

  add(record: JobRecord): void {
    const job = new LedgerJob(record);
    this.jobs.set(record.offset, job);
    this.open.add(job);
  }

  /** `term` is the term of the entry with the step. */
  apply(step: LedgerStep, term: number): void {
    for (const job of this.#namedBy(step)) {
      const change = this.#changeOf(job, step, term);
      if (change === undefined && step.kind === "grant") job.refusedLeases.add(step.lease);
      if (change === undefined) continue;
      this.#onChange(job, step);
      this.running -= Number(job.stage === "leased");
      change();
      this.running += Number(job.stage === "leased");
    }
  }

  #namedBy(step: LedgerStep): LedgerJob[] {
    // An offset lies in one of the ranges if an odd number of their bounds is at or before it.
    if (step.kind === "filter")
      return [...this.open].filter(
        ({ record }) => step.offsets.filter((bound) => bound <= record.offset).length % 2 === 1,
      );
    if ("offsets" in step && step.offsets !== undefined)
      return step.offsets.flatMap((offset) => this.jobs.get(offset) ?? []);
    return [...this.open].filter(
      (job) => step.kind !== "settle" || (job.stage === "leased" && job.lease === step.lease),
    );
  }

  /** Returns undefined if the step does not fit the job. */
  #changeOf(job: LedgerJob, step: LedgerStep, term: number): (() => void) | undefined {
    const ifIn = (stage: LedgerJob["stage"], change: () => void): (() => void) | undefined =>
      job.stage === stage ? change : undefined;
    switch (step.kind) {
      case "grant":
        return ifIn("waiting", () => grant(job, step));
      case "settle":
        if (job.stage === "leased" && job.lease === step.lease) return () => this.#settle(job, step);
        return isLateSuccess(job, step, term) ? () => this.#finishLate(job, step) : undefined;
      case "skip":
        return ifIn("waiting", () => this.#finish(job, step.why));
      case "filter":
        return job.grants.size === 0 && !job.isRevived
          ? ifIn("waiting", () => this.#finish(job, "skipped"))
          : undefined;
      case "condemn":
        return ifIn("waiting", () => Object.assign(job, { stage: "dying", deadReason: step.reason }));
      case "bury":
        return ifIn("dying", () => this.#bury(job, step.holdsKeys));
      case "revive":
        return ifIn("dead", () => this.#revive(job));
      case "forget":
        return ifIn("dead", () => this.#close(job));
      case "cancel":
        return (
          ifIn("waiting", () => this.#finish(job, "cancelled")) ??
          ifIn("leased", () => Object.assign(job, { isCancelled: true }))
        );
      case "drain":
        return ifIn("waiting", () => this.#finish(job, "discarded"));
      case "purge":
        return job.record.offset < step.before ? () => this.#purge(job) : undefined;
      case "deadline":
      case "reschedule":
      case "restore":
      case "follow-attempts":
      case "follow-dead":
        return undefined;
      case "follow":
        return job.record.offset < step.before ? ifIn("waiting", () => this.#finish(job, "done")) : undefined;
      default:
        return unreachable(step);
    }
  }

  #settle(job: LedgerJob, { ending, lease, dueMs = 0, deadReason }: SettleStep): void {
    (job.grants.get(lease) as Grant).ending = ending;
    if (ending === "done") job.doneBy = lease;
    if (ending === "done" || job.isCancelled) return this.#finish(job, ending === "done" ? "done" : "cancelled");
    job.attempts += Number(ending !== "released");
    job.failures += Number(ending === "failed");
    job.lostLeases += Number(ending === "lost");
    this.totals.failedAttempts += Number(ending === "failed");
    this.totals.lostLeases += Number(ending === "lost");
    Object.assign(job, { stage: deadReason === undefined ? "waiting" : "dying", dueMs, deadReason });
  }

  #finishLate(job: LedgerJob, { lease }: SettleStep): void {
    job.doneBy = lease;
    this.totals.lateResults += 1;
    this.#finish(job, "done");
  }

  #bury(job: LedgerJob, holdsKeys: boolean): void {
    this.totals.deadLettered += 1;
    Object.assign(job, {
      stage: "dead",
      finish: "deadLettered",
      holdsKey: job.holdsKey && holdsKeys && job.deadReason !== "expired",
    });
  }

  #revive(job: LedgerJob): void {
    this.totals.revived += 1;
    Object.assign(job, {
      stage: "waiting",
      finish: undefined,
      deadReason: undefined,
      isRevived: true,
      failures: 0,
      lostLeases: 0,
      lease: 0,
      dueMs: 0,
    });
  }

  #purge(job: LedgerJob): void {
    if (job.stage === "leased") (job.grants.get(job.lease) as Grant).ending = "purged";
    if (job.stage === "dead") this.#close(job);
    else this.#finish(job, "discarded");
  }

  #finish(job: LedgerJob, how: Finish): void {
    this.totals[how] += 1;
    job.finish = how;
    this.#close(job);
  }

  #close(job: LedgerJob): void {
    Object.assign(job, { stage: "finished", holdsKey: false });
    this.open.delete(job);
  }
}

function grant(job: LedgerJob, { lease }: GrantStep): void {
  job.grants.set(lease, { attempt: job.attempts + 1, ending: undefined });
  Object.assign(job, { stage: "leased", lease, holdsKey: true });
}

/**
 * A success counts without a lease if nobody has got the job since that lease, which was lost or was never committed.
 */
function isLateSuccess(job: LedgerJob, { ending, lease, mayBeUncommitted }: SettleStep, term: number): boolean {
  if (ending !== "done" || job.stage !== "waiting") return false;
  if (job.lease === lease) return job.grants.get(lease)?.ending === "lost";
  return mayBeUncommitted === true && termOfLease(lease) < term && lease > job.lease;
}
