import { defaultQueueSettings, type QueueSettings } from "../../../../src/base/queues/queue-settings.ts";
import type { GrantStep, SettleStep } from "../../../../src/core/broker/queues/state/queue-steps.ts";
import { ObservedGroup } from "../../run/queues/observed-group.ts";
import type { Problem } from "../violation.ts";
import type { HandlerCall } from "./handler-calls.ts";
import type { LedgerJob, LedgerStep } from "./job-ledger.ts";
import type { JobRecord, TrueTime } from "./job-record.ts";

export const NOW_MS = 1_700_000_000_000;
export const TIME: TrueTime = { nowMs: () => NOW_MS, aheadMsMax: 50, behindMsMax: 1_000 };

export const record = (offset: number, change: Partial<JobRecord> = {}): JobRecord => ({
  ...{
    offset,
    value: `v${offset}`,
    key: "k",
    priority: 0,
    dueMs: 0,
    expiresMs: 0,
    jobId: "",
    uniqueUntilMs: 0,
    isDuplicate: false,
  },
  ...change,
});

export const grant = (lease: number, ...offsets: number[]): GrantStep => ({
  kind: "grant",
  group: 1,
  lease,
  worker: "w",
  leaseMs: 1_000,
  offsets,
});

/** Settles all jobs of a lease. */
export const settle = (lease: number, ending: SettleStep["ending"], more: Partial<SettleStep> = {}): SettleStep => ({
  kind: "settle",
  group: 1,
  lease,
  ending,
  ...more,
});

/**
 * The checkers of one group with the jobs 0 and 1, which have the same key. Its operator asks for nothing but
 * cancellations.
 */
export class TestGroup extends ObservedGroup {
  /** The violated invariants. */
  readonly found: string[];
  readonly deadLetterTopic: Set<number>;

  constructor(settings: Partial<QueueSettings> = {}, first: Partial<JobRecord> = {}) {
    const found: string[] = [];
    const written = new Set<number>();
    super(
      {
        id: 1,
        topic: "t",
        name: "g",
        latestPartitions: 0,
        settings: { ...defaultQueueSettings("t", "g"), ...settings },
      },
      {
        time: TIME,
        wasRequested: (kind) => kind === "cancel",
        isInDeadLetterTopic: (job) => written.has(job.record.offset),
      },
      (problem) => problem && found.push(problem.invariant),
    );
    this.found = found;
    this.deadLetterTopic = written;
    this.ledger.add(record(0, first));
    this.ledger.add(record(1));
  }

  get job(): LedgerJob {
    return this.ledger.jobs.get(0) as LedgerJob;
  }

  apply(...steps: LedgerStep[]): this {
    for (const step of steps) this.ledger.apply(step, 0);
    return this;
  }

  /** Calls a handler for job 0. */
  call(lease: number, change: Partial<HandlerCall> = {}): this {
    return this.note(
      this.calls.began(this.job, {
        lease,
        attempt: 1,
        value: "v0",
        priority: 0,
        knowsLease: true,
        mayTimeOut: false,
        ...change,
      }),
    );
  }

  end(term = 0): this {
    return this.note(this.calls.finalProblem(term));
  }

  note(problem: Problem | undefined): this {
    if (problem !== undefined) this.found.push(problem.invariant);
    return this;
  }
}
