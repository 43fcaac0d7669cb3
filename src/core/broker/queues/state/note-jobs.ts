import { queueLimits } from "../../../../base/limits.ts";
import { finePriority } from "../../../../base/queues/fine-priority.ts";
import type { Frame } from "../../../../base/records/frame.ts";
import type { IndexedJob } from "../../formats/job-index.ts";
import type { FlowEntries } from "../flows/flow-entries.ts";
import type { GroupObserver } from "./group-observer.ts";
import type { GroupState } from "./group-state.ts";
import { GroupSteps } from "./group-steps.ts";
import type { IdEffect, IdEffects } from "./id-effects.ts";
import type { JobIds } from "./job-ids.ts";
import type { Mark, Marks } from "./marks.ts";

/**
 * With this many marks, only delayed records get one. A leader finds the priority and the expiry of other records when
 * it reads them, so these options then apply only within its look-ahead.
 */
export const UNDELAYED_MARKS_MAX = queueLimits.marksPerPartition / 4;

interface JobsEntry extends Pick<Frame, "term" | "acceptedTimeMs" | "isTransactional"> {
  readonly baseOffset: number;
}

interface JobNotes {
  readonly marks: Marks;
  readonly jobIds: JobIds;
  readonly idEffects: IdEffects;
  readonly flowEntries: FlowEntries;
  readonly groups: ReadonlyMap<number, GroupState>;
  readonly observers: ReadonlyMap<number, GroupObserver>;
  nextNeeded(offset: number): number;
}

/** Adds the marks, ids and flows of the jobs in one batch. */
export function noteJobs(state: JobNotes, jobs: readonly IndexedJob[], entry: JobsEntry): void {
  const { baseOffset, acceptedTimeMs, isTransactional } = entry;
  const marksUndelayed = state.marks.offsets.size < UNDELAYED_MARKS_MAX;
  const marks: Mark[] = [];
  for (const job of jobs) {
    const { position, expiresMs, key, tenant, jobId, uniqueUntilMs, isDuplicate, flow } = job;
    if (isDuplicate) continue;
    const offset = baseOffset + position;
    const priority = finePriority(job.priority, job.demotion);
    if (jobId !== "") state.jobIds.add(jobId, offset, uniqueUntilMs);
    // A restore finishes jobs before their records. They must not take the room of the unfinished ones.
    if (flow !== undefined && !isTransactional && state.groups.size > 0 && state.nextNeeded(offset) !== offset)
      continue;
    const dueMs = flow === undefined ? job.dueMs : state.flowEntries.append(offset, flow, job, !isTransactional);
    if (dueMs === undefined || (dueMs === 0 && !(marksUndelayed && priority + expiresMs > 0))) continue;
    marks.push({ offset, priority, isDelayed: dueMs !== 0, timeMs: dueMs || acceptedTimeMs, expiresMs, key, tenant });
  }
  state.marks.append(marks);
  for (const job of jobs) {
    if ((job.replaces ?? job.skippedBy ?? job.replacesInherited) === undefined) continue;
    if (isTransactional) state.idEffects.defer(baseOffset + job.position, job);
    else applyIdEffect(state, baseOffset + job.position, job, entry);
  }
}

export function applyIdEffect(
  state: JobNotes,
  offset: number,
  { replaces = [], skippedBy = [], replacesInherited }: IdEffect,
  { term, acceptedTimeMs: timeMs }: JobsEntry,
): void {
  if (replacesInherited !== undefined) state.idEffects.owe(offset, replacesInherited);
  for (const earlier of replaces) state.idEffects.noteReplaced(earlier);
  for (const [id, group] of state.groups) {
    const steps = new GroupSteps(group, { term, timeMs, nextOffset: offset + 1, observer: state.observers.get(id) });
    steps.apply({ kind: "cancel", group: id, offsets: replaces.filter((earlier) => !group.leased.has(earlier)) });
    for (const earlier of replaces) if (group.leased.has(earlier)) state.observers.get(id)?.replaced(earlier);
    if (skippedBy.includes(id)) steps.apply({ kind: "skip", group: id, offsets: [offset], why: "duplicate" });
  }
}
