/** Finds the jobs of a group that are due at another time than their records say. */
import { backupLimits } from "../../../base/limits.js";
import { BLOCKED_MS } from "../../queues/flows/flow-job.js";
import type { GroupState } from "../../queues/state/group-state.js";
import { type MarkPage, type Marks, readPage } from "../../queues/state/marks.js";
import { isMoved } from "../../queues/state/tried-jobs.js";
import type { MovedJob } from "./details-page.js";

/** Returns the due times by offset. A job that has begun before the time of its mark was promoted, and gets the time 0. */
export function movedTimes(group: GroupState, marks: Marks, nowMs: number): Map<number, number> {
  const times = new Map<number, number>();
  const pages = new Set<number>();
  const noteBegun = (offset: number): unknown => marks.offsets.has(offset) && pages.add(marks.pageAt(offset));
  for (const [offset, job] of group.tried.all) {
    if (isMoved(job)) times.set(offset, job.dueMs);
    else noteBegun(offset);
  }
  if (marks.offsets.size > 0) for (const { jobs } of group.leases.values()) jobs.offsets.forEach(noteBegun);
  for (const at of nowMs === 0 ? [] : pages) {
    readPage(marks.pages[at] as MarkPage, 0, Number.POSITIVE_INFINITY, ({ offset, isDelayed, timeMs }) => {
      const hasBegun = group.leased.has(offset) || (group.tried.get(offset)?.lastLease ?? 0) > 0;
      if (isDelayed && timeMs > nowMs && timeMs !== BLOCKED_MS && hasBegun) times.set(offset, 0);
    });
  }
  return times;
}

/** Stamps the changes of these times, so that an export can leave out the ones that its reader has. Only a leader that is asked keeps this. */
export class MovedJobs {
  /** In the order of their stamps. */
  readonly #jobs = new Map<number, { readonly dueMs: number; readonly stamp: number }>();
  #stamp = 0;

  update(group: GroupState, times: ReadonlyMap<number, number>): void {
    for (const offset of [...this.#jobs.keys()]) {
      if (!group.isUnfinished(offset)) this.#jobs.delete(offset);
      // The job has begun, perhaps before the time that a reader has.
      else if (!times.has(offset)) this.#set(offset, 0);
    }
    for (const [offset, dueMs] of times) this.#set(offset, dueMs);
  }

  /** Returns a page of the changes after a stamp. It ends before the first job from `endOffset` on. */
  after(known: number, endOffset: number): { readonly moved: MovedJob[]; readonly stamp: number } {
    const page = { moved: [] as MovedJob[], stamp: known };
    for (const [offset, { dueMs, stamp }] of this.#jobs) {
      if (stamp <= known) continue;
      if (offset >= endOffset || page.moved.length === backupLimits.movedAtOnce) break;
      page.moved.push([offset, dueMs]);
      page.stamp = stamp;
    }
    return page;
  }

  #set(offset: number, dueMs: number): void {
    if (this.#jobs.get(offset)?.dueMs === dueMs) return;
    this.#jobs.delete(offset);
    this.#jobs.set(offset, { dueMs, stamp: ++this.#stamp });
  }
}
