/** When a job of the model may start, and when it must. */
import type { ModelJob } from "./job-model.ts";

/** A rate may catch up by this time. */
const BURST_MS = 100;

/** Returns why the job must not start now, if there is a reason. */
export function obstacleOf(job: ModelJob, nowMs: number): string | undefined {
  const state = job.stateAt(nowMs + job.jitterMs);
  if (state !== "waiting") return `it is ${state}`;
  const before = sameKey(job).find(
    (other) => other.holdsKey || (!job.holdsKey && other.stateAt(nowMs) === "waiting" && precedes(other, job)),
  );
  return before === undefined ? limitOf(job, nowMs + BURST_MS) : `${before.name} has its key`;
}

/**
 * Whether this job or another one of its key must have started. The first of a key may wait for its tenant, and holds
 * up the others.
 */
export function isOverdue(job: ModelJob, nowMs: number): boolean {
  if (job.dueMs > nowMs || obstacleOf(job, nowMs) !== undefined) return false;
  const rivals = job.holdsKey
    ? []
    : sameKey(job).filter((other) => other.stateAt(nowMs) === "waiting" && !precedes(job, other));
  return [job, ...rivals].every((each) => limitOf(each, nowMs) === undefined);
}

/**
 * Whether the job takes the only slot of its group from one with a higher priority. Partitions, keys and tenants have
 * turns of their own.
 */
export function overtakesPriority({ group, spec }: ModelJob, nowMs: number): boolean {
  const { partitions, order, concurrency, tenantConcurrency, tenantIntervalMs } = group.spec;
  if (partitions > 1 || order === "key" || concurrency !== 1 || tenantConcurrency + tenantIntervalMs > 0) return false;
  return group.jobs.some(
    (other) =>
      other.stateAt(nowMs - 1) === "waiting" && (other.spec.options.priority ?? 0) > (spec.options.priority ?? 0),
  );
}

function limitOf({ group, tenant }: ModelJob, nowMs: number): string | undefined {
  const { concurrency, tenantConcurrency } = group.spec;
  const running = group.jobs.filter(({ stage }) => stage === "running");
  if (group.isPaused) return "its group is paused";
  if (concurrency > 0 && running.length >= concurrency) return "its group is at its concurrency";
  if (tenantConcurrency > 0 && running.filter((other) => other.tenant === tenant).length >= tenantConcurrency)
    return "its tenant is at its concurrency";
  return (group.tenantFreeMs.get(tenant) ?? 0) > nowMs ? "its tenant is paused or at its rate" : undefined;
}

function sameKey(job: ModelJob): ModelJob[] {
  const { key } = job.spec.options;
  return key === undefined || job.group.spec.order === "none"
    ? []
    : job.group.jobs.filter((other) => other !== job && other.spec.options.key === key);
}

/** A job joins the line of its key when it is due. A retried dead letter has no promised place. */
function precedes(first: ModelJob, second: ModelJob): boolean {
  if (first.isRevived || second.isRevived) return false;
  if (first.dueMs !== second.dueMs) return first.dueMs < second.dueMs;
  const { jobs } = first.group;
  return (
    [first, second].every((job) => job.children.length === 0 && !job.isRescheduled) &&
    jobs.indexOf(first) < jobs.indexOf(second)
  );
}
