/** Notes in the state of a group how its jobs end. Deterministic. */
import type { GroupState } from "../state/group-state.ts";
import type { DeadLetter, SettleStep } from "../state/queue-steps.ts";
import type { TriedJob } from "../state/tried-jobs.ts";
import { REFUSED } from "./finished-store.ts";
import { JobStacks } from "./job-stacks.ts";

export function noteForgotten(group: GroupState, offset: number, { attempts, error }: DeadLetter): void {
  group.stacks?.set(offset, undefined);
  group.finished?.add(offset, "discarded", { attempts, error, result: "" });
}

/**
 * Calls `settle`, which applies the step, and keeps the results or the stack trace of the jobs that it has accepted.
 */
export function noteSettlement(group: GroupState, step: SettleStep, settle: () => void): void {
  if (step.ending === "done" && group.finished !== undefined) noteSuccesses(group, step, settle);
  else if (step.ending !== "done" && step.error !== undefined) noteFailures(group, step, settle);
  else settle();
}

function noteSuccesses(group: GroupState, step: SettleStep, settle: () => void): void {
  const { offsets = [] } = step;
  const attempts = offsets.map((offset) => (group.isUnfinished(offset) ? attemptsOf(group.tried.get(offset)) : 0));
  const before = group.totals.done;
  settle();
  if (group.totals.done - before !== offsets.length)
    offsets.forEach((offset, at) => {
      const isAccepted = attempts[at] !== 0 && !group.isUnfinished(offset) && offsets.indexOf(offset) === at;
      if (!isAccepted) attempts[at] = REFUSED;
    });
  group.finished?.addDone(step, attempts);
}

/** The history has already counted an attempt whose result comes late. */
const attemptsOf = (job: TriedJob | undefined): number =>
  job === undefined ? 1 : job.attempts + Number(!job.awaitsResult);

function noteFailures(group: GroupState, { offsets = [], stack }: SettleStep, settle: () => void): void {
  const running = offsets.filter((offset) => group.leased.has(offset));
  settle();
  if (stack !== undefined) group.stacks ??= new JobStacks();
  for (const offset of running)
    if (!group.leased.has(offset) && group.isUnfinished(offset)) group.stacks?.set(offset, stack);
}
