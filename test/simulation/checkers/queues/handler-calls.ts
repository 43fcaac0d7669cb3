import type { JobVerdict } from "../../../../src/client/index.ts";
import { termOfLease } from "../../../../src/core/broker/queues/state/lease-id.ts";
import type { SettleStep } from "../../../../src/core/broker/queues/state/queue-steps.ts";
import type { Problem } from "../violation.ts";
import type { LedgerJob } from "./job-ledger.ts";
import { isInFuture, type TrueTime } from "./job-record.ts";

/** How a handler has ended. `stopped`: early, because of its signal. */
export type CallResult = "succeeded" | "threw" | "rejected" | "postponed" | "stopped";

export interface HandlerCall {
  readonly lease: number;
  readonly attempt: number;
  readonly value: string;
  readonly priority: number;
  /**
   * Whether the worker begins a job only while it knows that the lease lasts. A worker that uses `Take` cannot know it.
   */
  readonly knowsLease: boolean;
  /** Whether the worker ends the attempt after `timeoutMs`, whatever the handler does. */
  readonly mayTimeOut: boolean;
  result?: CallResult;
  /** The true time before which the handler does not want the job to run again. */
  notBeforeMs?: number;
}

const EXPLAINED = "a handler runs again only if its lease has ended or its result was lost";

/** Compares the handler calls for the jobs of one group and partition with the committed leases and results. */
export class HandlerCalls {
  readonly #isStrict: boolean;
  readonly #time: TrueTime;
  /** For each job, sorted by lease. Leases rise with their leader's term, so this is the order of the log. */
  readonly #calls = new Map<LedgerJob, HandlerCall[]>();

  constructor(isStrict: boolean, time: TrueTime) {
    this.#isStrict = isStrict;
    this.#time = time;
  }

  /** The number of calls, and of those that were not the first for their job. */
  get counts(): { readonly calls: number; readonly repeats: number } {
    const calls = [...this.#calls.values()].reduce((sum, { length }) => sum + length, 0);
    return { calls, repeats: calls - this.#calls.size };
  }

  began(job: LedgerJob, call: HandlerCall): Problem | undefined {
    const { offset, value, priority, dueMs } = job.record;
    const actual = `it begins with lease ${call.lease}`;
    if (this.#find(job, call.lease) !== undefined)
      return { invariant: EXPLAINED, expected: `one call for job ${offset} and a lease`, actual: `${actual} again` };
    this.#calls.set(
      job,
      [...(this.#calls.get(job) ?? []), call].sort((a, b) => a.lease - b.lease),
    );
    if (call.value !== value || call.priority !== priority) {
      const invariant = "a handler gets the record that was sent";
      return {
        invariant,
        expected: `job ${offset} is "${value}" with priority ${priority}`,
        actual: `"${call.value}" with priority ${call.priority}`,
      };
    }
    // A dead letter that has expired before it was due runs at once when it is retried.
    if (!job.isRevived && isInFuture(dueMs, this.#time)) {
      return {
        invariant: "nothing is delivered before it is due",
        expected: `job ${offset} waits until ${dueMs}`,
        actual: `${actual} at ${this.#time.nowMs()}`,
      };
    }
    return this.#isStrict ? this.#strictProblem(job, call) : undefined;
  }

  /** Checks a `settle` step that is about to change the job. */
  settled(job: LedgerJob, { lease, ending, deadReason, dueMs = 0 }: SettleStep): Problem | undefined {
    const call = this.#find(job, lease);
    const fits = {
      done: call?.result === "succeeded",
      failed:
        deadReason === "rejected" ? call?.result === "rejected" : call?.result === "threw" || call?.mayTimeOut === true,
      postponed: call !== undefined,
      released: call === undefined,
      lost: true,
    };
    const subject = `job ${job.record.offset} with lease ${lease}`;
    if (!fits[ending]) {
      const actual = call === undefined ? "no handler was called" : `the handler has ${call.result ?? "not ended"}`;
      return {
        invariant: "a job is settled with the result of its handler",
        expected: `a reason why ${subject} is ${ending}`,
        actual,
      };
    }
    // 0 is the time of a worker that has given up the handler while it closed.
    if (ending !== "postponed" || dueMs === 0 || dueMs >= (call?.notBeforeMs ?? 0) - this.#time.behindMsMax)
      return undefined;
    return {
      invariant: "nothing is delivered before it is due",
      expected: `${subject} waits until ${call?.notBeforeMs}`,
      actual: `it is due at ${dueMs}`,
    };
  }

  /** Checks what the cluster has told a worker about the result of a call. */
  judged(job: LedgerJob, { lease }: HandlerCall, verdict: JobVerdict): Problem | undefined {
    const ending = job.grants.get(lease)?.ending;
    const isAccepted = ending === "done" || ending === "failed" || ending === "postponed";
    const truth = isAccepted ? "accepted" : job.doneBy === lease ? "late" : "lost";
    if (verdict === "unknown" || verdict === truth) return undefined;
    return {
      invariant: "a worker is told whether its result counts",
      expected: `${truth} for job ${job.record.offset} with lease ${lease}`,
      actual: verdict,
    };
  }

  /** Checks all calls when every lease that can still be committed is. `term` is the term of the last entry. */
  finalProblem(term: number): Problem | undefined {
    for (const [job, calls] of this.#calls) {
      for (const [at, call] of calls.entries()) {
        const problem = leaseProblem(job, call, term) ?? attemptProblem(job, call, calls[at - 1]);
        if (problem !== undefined) return problem;
      }
    }
    return undefined;
  }

  #strictProblem({ grants, record }: LedgerJob, { lease, knowsLease }: HandlerCall): Problem | undefined {
    const grant = grants.get(lease);
    const expected = `job ${record.offset} has lease ${lease}`;
    if (grant === undefined)
      return {
        invariant: "a strict group sends a job only after its lease is committed",
        expected,
        actual: "no replica has applied it",
      };
    // A worker measures the lease with its own clock.
    if (grant.ending !== "lost" || !knowsLease || this.#time.aheadMsMax === Number.POSITIVE_INFINITY) return undefined;
    return {
      invariant: "a job does not begin after its lease has ended",
      expected,
      actual: "the lease was lost before the handler was called",
    };
  }

  #find(job: LedgerJob, lease: number): HandlerCall | undefined {
    return this.#calls.get(job)?.find((call) => call.lease === lease);
  }
}

/**
 * The ledger grants only waiting jobs, so the end of each committed lease explains the next call. Other calls need a
 * failover or an operator.
 */
function leaseProblem(job: LedgerJob, { lease }: HandlerCall, term: number): Problem | undefined {
  const grant = job.grants.get(lease);
  const expected = `lease ${lease} of job ${job.record.offset} counts as an attempt`;
  if (grant !== undefined)
    return grant.ending === "released"
      ? { invariant: EXPLAINED, expected, actual: "it counts as not begun" }
      : undefined;
  if (!job.refusedLeases.has(lease)) {
    return termOfLease(lease) < term
      ? undefined
      : { invariant: EXPLAINED, expected, actual: "it was never committed, although its leader still leads" };
  }
  const wasOvertaken = job.finish === "cancelled" || job.finish === "discarded";
  return wasOvertaken
    ? undefined
    : { invariant: EXPLAINED, expected, actual: "the leader has sent a job that was not waiting" };
}

function attemptProblem(
  { grants, record }: LedgerJob,
  { lease, attempt }: HandlerCall,
  previous: HandlerCall | undefined,
): Problem | undefined {
  const committed = grants.get(lease)?.attempt;
  if (committed === undefined ? attempt >= (previous?.attempt ?? 1) : attempt === committed) return undefined;
  const expected = committed === undefined ? `at least attempt ${previous?.attempt}` : `attempt ${committed}`;
  return {
    invariant: "attempts never go back",
    expected: `${expected} of job ${record.offset} with lease ${lease}`,
    actual: `attempt ${attempt}`,
  };
}
