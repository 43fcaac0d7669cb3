/** Decides what happens to a job whose attempt has not succeeded. Pure. */

import { queueLimits } from "../../../../base/limits.ts";
import type { Random } from "../../../../base/ports.ts";
import type { QueueSettings } from "../../../../base/queues/queue-settings.ts";
import type { QueueRules } from "../../../../base/queues/served-queue.ts";
import type { Settlement } from "../queues-port.ts";
import type { SettleStep } from "../state/queue-steps.ts";
import type { TriedJob } from "../state/tried-jobs.ts";

export type Fate = Pick<SettleStep, "ending" | "dueMs" | "error" | "deadReason" | "awaitsResult">;

type Result = Pick<Settlement, "outcome" | "error" | "delayMs" | "awaitsResult">;

export interface Rules {
  readonly settings: QueueSettings;
  readonly nowMs: number;
  readonly random: Random;
  /** Present if the group serves a queue. */
  readonly served: QueueRules | undefined;
}

/** The part of a `QueuePolicy` that decides on the jobs that workers return or lose. */
export interface RetryPolicy {
  /** The reason that a worker is given for a job that was finished while it was being sent. */
  readonly revokeReason: "lost" | "cancelled";
  fateOf(result: Result, job: TriedJob, rules: Rules): Fate;
  fateOfLost(job: TriedJob, rules: Rules): Fate;
  /** Whether a `retry` makes this job a dead letter. Without this method, all jobs of a `retry` have the same fate. */
  isLastAttempt?(job: TriedJob, rules: Rules): boolean;
}

const LOST = "the lease ended, because the worker did not renew it";

/**
 * Whether the job has lost so many leases that it may be what ends its workers. It then runs alone, so that it uses up
 * no attempts of other jobs.
 */
export const isSuspect = ({ lostLeases }: TriedJob, { lostLeasesMax }: QueueSettings): boolean =>
  lostLeases > 0 && lostLeases >= Math.floor(lostLeasesMax / 2);

function fateOf({ outcome, error, delayMs, awaitsResult }: Result, job: TriedJob, rules: Rules): Fate {
  const cut = error.slice(0, queueLimits.errorLength);
  if (outcome === "retry") return { ending: "postponed", dueMs: delayMs === 0 ? 0 : rules.nowMs + delayMs };
  if (outcome === "release" && delayMs > 0) return { ending: "released", dueMs: rules.nowMs + delayMs };
  if (outcome === "deadLetter") return { ending: "failed", error: cut, deadReason: "rejected" };
  if (outcome !== "fail") return { ending: outcome === "done" ? "done" : "released" };
  if (job.failures + 1 >= rules.settings.failuresMax) return { ending: "failed", error: cut, deadReason: "failed" };
  return {
    ending: "failed",
    error: cut,
    dueMs: rules.nowMs + (delayMs || backoffMs(job.failures, rules)),
    ...(awaitsResult && { awaitsResult }),
  };
}

/** A job whose worker has died runs again at once: it has waited for the whole lease already. */
function fateOfLost(job: TriedJob, rules: Rules): Fate {
  return job.lostLeases + 1 >= rules.settings.lostLeasesMax
    ? { ending: "lost", error: LOST, deadReason: "lost" }
    : { ending: "lost" };
}

/**
 * Doubles with each failure. The second half is random, so that jobs which have failed together do not return together.
 */
function backoffMs(earlierFailures: number, { settings, random }: Rules): number {
  const ceiling = Math.min(settings.retryDelayMsMax, settings.retryDelayMsMin * 2 ** Math.min(earlierFailures, 40));
  return Math.ceil((ceiling / 2) * (1 + random.below(1_001) / 1_000));
}

export const ordinaryRetries: RetryPolicy = { revokeReason: "lost", fateOf, fateOfLost };
