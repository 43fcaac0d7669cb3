import type { GroupState } from "../state/group-state.js";
import type { TriedJob } from "../state/tried-jobs.js";
import type { JobLanes } from "./job-lanes.js";

/** Gives new lanes the held keys and the jobs with a history. */
export function restoreLanes(lanes: JobLanes, state: GroupState): void {
  if (state.isOrdered)
    for (const { jobs } of state.leases.values())
      jobs.keys?.forEach((key, at) => lanes.keys.hold(key, jobs.offsets[at] as number));
  for (const [offset, { heldKey }] of state.dead.holding) lanes.keys.hold(heldKey, offset);
  for (const [offset, job] of state.tried.all) if (job.holdsKey) lanes.keys.hold(job.key, offset);
  const waiting = [...state.tried.all].filter(([offset]) => state.isWaiting(offset)).sort(([a], [b]) => a - b);
  for (const [offset, job] of waiting) addTried(lanes, offset, job);
}

export function addTried(lanes: JobLanes, offset: number, job: TriedJob): void {
  const { priority, key, holdsKey, dueMs } = job;
  lanes.addTried(offset, priority, holdsKey ? 0 : key, dueMs, job);
}
