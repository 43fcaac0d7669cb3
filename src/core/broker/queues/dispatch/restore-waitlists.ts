import type { GroupState } from "../state/group-state.ts";
import type { TriedJob } from "../state/tried-jobs.ts";
import type { JobWaitlists } from "./job-waitlists.ts";

/** Gives new waitlists the held keys and the jobs with a history. */
export function restoreWaitlists(waitlists: JobWaitlists, state: GroupState): void {
  if (state.isOrdered)
    for (const { jobs } of state.leases.values())
      jobs.keys?.forEach((key, at) => waitlists.keys.hold(key, jobs.offsets[at] as number));
  for (const [offset, { heldKey }] of state.dead.holding) waitlists.keys.hold(heldKey, offset);
  const waiting: number[] = [];
  state.tried.all.forEach((job, offset) => {
    if (job.holdsKey) waitlists.keys.hold(job.key, offset);
    if (state.isWaiting(offset)) waiting.push(offset);
  });
  // There may be a million, so they are sorted without a pair for each.
  for (const offset of Float64Array.from(waiting).sort())
    addTried(waitlists, offset, state.tried.get(offset) as TriedJob);
}

export function addTried(waitlists: JobWaitlists, offset: number, job: TriedJob): void {
  const { priority, key, holdsKey, dueMs } = job;
  waitlists.addTried(offset, priority, holdsKey ? 0 : key, dueMs, job);
}
