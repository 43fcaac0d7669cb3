/**
 * The rules for a committed step that is about to change a job. The state machine cannot check them, because they need
 * settings, time or the outside world.
 */

import { unreachable } from "../../../../src/base/assert.ts";
import type { QueueSettings } from "../../../../src/base/queues/queue-settings.ts";
import type { GrantStep, SettleStep } from "../../../../src/core/broker/queues/state/queue-steps.ts";
import type { Problem } from "../violation.ts";
import type { LedgerJob, LedgerStep } from "./job-ledger.ts";
import { isInFuture, type JobRecord, type TrueTime } from "./job-record.ts";
import { isJob } from "./lots.ts";

export interface RuleContext {
  readonly settings: QueueSettings;
  readonly time: TrueTime;
  /** The jobs of the group and partition that are not finished. */
  readonly open: Iterable<LedgerJob>;
  /** Whether an operator has asked for a step of this kind for the record. */
  wasRequested(kind: "cancel" | "drain" | "purge" | "revive" | "forget", record: JobRecord): boolean;
  /** Whether the dead-letter topic has committed the job with its present attempts and reason. */
  isInDeadLetterTopic(job: LedgerJob): boolean;
}

const DUE = "nothing is delivered before it is due";
const FILTERED = "the jobs of a group are exactly the records that match its filter";
const DEAD = "a job is a dead letter when its failures or its lost leases are used up, and not before";

export function changeProblem(job: LedgerJob, step: LedgerStep, context: RuleContext): Problem | undefined {
  const { record } = job;
  const name = `job ${record.offset}`;
  const matches = isJob(record, context.settings.filter);
  if (!matches && ["grant", "skip", "condemn"].includes(step.kind))
    return { invariant: FILTERED, expected: `${name} is skipped`, actual: `the step ${step.kind}` };
  switch (step.kind) {
    case "filter":
      return matches ? { invariant: FILTERED, expected: `${name} runs`, actual: "it is skipped" } : undefined;
    case "grant":
      return grantProblem(job, step, context) ?? (context.settings.orderByKey ? orderProblem(job, context) : undefined);
    case "settle":
      return fateProblem(job, step, context);
    case "skip":
      if (step.why === "expired") return expiryProblem(job, context.time);
      return record.isDuplicate
        ? undefined
        : {
            invariant: "only duplicates are skipped",
            expected: `${name} runs`,
            actual: "it is skipped as a duplicate",
          };
    case "condemn":
      return step.reason === "expired"
        ? expiryProblem(job, context.time)
        : { invariant: DEAD, expected: `${name} can be read`, actual: step.error };
    case "bury":
      if (context.isInDeadLetterTopic(job)) return undefined;
      return {
        invariant: "a dead letter is finished only when it is in its topic",
        expected: `${name} is in the topic`,
        actual: "it is not committed there",
      };
    case "restore":
    case "follow":
    case "follow-attempts":
    case "follow-dead":
      return {
        invariant: "only a mirror moves a queue group",
        expected: `${name} runs`,
        actual: "it is counted as done",
      };
    case "deadline":
      return {
        invariant: "only a lease with receipts has deadlines",
        expected: `the worker of ${name} renews it`,
        actual: `it ends at ${step.untilMs}`,
      };
    case "reschedule":
      return {
        invariant: "only an operator reschedules a job",
        expected: `${name} keeps its time`,
        actual: `it is due at ${step.dueMs}`,
      };
    case "cancel":
    case "drain":
    case "purge":
    case "revive":
    case "forget":
      if (context.wasRequested(step.kind, record)) return undefined;
      return {
        invariant: "only an operator discards or retries a job",
        expected: `a request for ${name}`,
        actual: `the step ${step.kind} without one`,
      };
    default:
      return unreachable(step);
  }
}

function grantProblem(
  { record, dueMs, lostLeases }: LedgerJob,
  { offsets, lease }: GrantStep,
  { settings, time }: RuleContext,
): Problem | undefined {
  const name = `job ${record.offset}`;
  const actual = `it is in lease ${lease} with the jobs ${offsets.join(", ")} at ${time.nowMs()}`;
  if (record.isDuplicate) return { invariant: "a duplicate does not run", expected: `${name} is skipped`, actual };
  if (isInFuture(dueMs, time)) return { invariant: DUE, expected: `${name} waits until ${dueMs}`, actual };
  if (offsets.length === 1 || lostLeases < Math.max(1, Math.floor(settings.lostLeasesMax / 2))) return undefined;
  return {
    invariant: "a job whose workers keep dying runs alone",
    expected: `a lease of its own for ${name} after ${lostLeases} lost ones`,
    actual,
  };
}

function orderProblem(job: LedgerJob, { open, settings }: RuleContext): Problem | undefined {
  const { key, offset } = job.record;
  if (key === undefined) return undefined;
  for (const other of open) {
    if (other === job || other.record.key !== key || !isJob(other.record, settings.filter)) continue;
    if (!(other.holdsKey || (!job.holdsKey && precedes(other, job)))) continue;
    return {
      invariant: "with order by key, no job begins before its predecessor is settled",
      expected: `job ${offset} waits for job ${other.record.offset} with the key ${key}`,
      actual: `it is leased while that job is ${other.stage}`,
    };
  }
  return undefined;
}

/** A delayed job joins the order when it is due, and a dead letter when it is retried. */
const precedes = ({ record, stage, isRevived }: LedgerJob, job: LedgerJob): boolean =>
  stage === "waiting" &&
  !isRevived &&
  !job.isRevived &&
  !record.isDuplicate &&
  record.offset < job.record.offset &&
  record.dueMs <= job.record.dueMs;

function fateProblem(
  job: LedgerJob,
  { ending, deadReason, dueMs = 0 }: SettleStep,
  { settings, time }: RuleContext,
): Problem | undefined {
  if (deadReason === "rejected") return undefined;
  const name = `job ${job.record.offset}`;
  const isLast =
    ending === "failed"
      ? job.failures + 1 >= settings.failuresMax
      : ending === "lost" && job.lostLeases + 1 >= settings.lostLeasesMax;
  if (isLast !== (deadReason !== undefined)) {
    const expected = `${name} is ${isLast ? "a" : "no"} dead letter after ${job.failures} failures and ${job.lostLeases} lost leases, and one that is ${ending}`;
    return { invariant: DEAD, expected, actual: `its reason is ${deadReason}` };
  }
  if (ending !== "failed" || isLast || dueMs >= time.nowMs() - time.behindMsMax - COMMIT_MS_MAX) return undefined;
  return {
    invariant: DUE,
    expected: `${name} pauses after its failure at ${time.nowMs()}`,
    actual: `it is due at ${dueMs}`,
  };
}

/** Longer than any run, and so than the time from the proposal of a step until its commit. */
const COMMIT_MS_MAX = 86_400_000;

function expiryProblem(
  { record: { offset, expiresMs }, attempts, isRevived }: LedgerJob,
  time: TrueTime,
): Problem | undefined {
  if (expiresMs !== 0 && !isInFuture(expiresMs, time) && attempts === 0 && !isRevived) return undefined;
  return {
    invariant: "a job expires only if nobody has begun it in time",
    expected: `job ${offset} ${expiresMs === 0 || attempts > 0 || isRevived ? "does not expire" : `expires at ${expiresMs}`}`,
    actual: `it expires at ${time.nowMs()}, after ${attempts} attempts`,
  };
}
