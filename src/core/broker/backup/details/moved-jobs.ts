/** Finds the jobs of a group that are due at another time than their records say. */
import { backupLimits } from "../../../../base/limits.ts";
import { BLOCKED_MS } from "../../queues/flows/flow-job.ts";
import type { GroupState } from "../../queues/state/group-state.ts";
import { type MarkPage, type Marks, readPage } from "../../queues/state/marks.ts";
import type { CopiedAttempts } from "../../queues/state/queue-steps.ts";
import { isMoved } from "../../queues/state/tried-jobs.ts";
import type { MovedJob } from "./details-page.ts";
import { isSameHistory, type Postponements, type TenantPause } from "./postponements.ts";

/**
 * Returns the due times by offset. A job that has begun before the time of its mark was promoted, and gets the time 0.
 */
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

interface Change {
  /** The time from `movedTimes`, or the end of a pause. */
  readonly timeMs: number | undefined;
  readonly attempts?: CopiedAttempts | undefined;
}

export interface ChangePage {
  readonly moved: readonly MovedJob[];
  readonly postponed: Postponements;
  readonly stamp: number;
  readonly isFull: boolean;
}

/**
 * Stamps the changes of these times and of postponements, so that an export can leave out the ones that its reader has.
 * Only a leader that is asked keeps this. Stamps are not replicated, so partitions that nobody copies pay nothing, and
 * the changes are exported once more after an election.
 */
export class MovedJobs {
  /** By the offset of a job or the negated id of a tenant, in the order of their stamps. */
  readonly #changes = new Map<number, Change & { readonly stamp: number }>();
  #stamp = 0;

  update(group: GroupState, times: ReadonlyMap<number, number>, { jobs, pauses }: Postponements): void {
    const now = new Map<number, Change>();
    for (const [offset, timeMs] of times) now.set(offset, { timeMs });
    for (const attempts of jobs)
      now.set(attempts.offset, { timeMs: times.get(attempts.offset) ?? this.#begun(attempts.offset), attempts });
    for (const [tenant, timeMs] of pauses) now.set(-tenant, { timeMs });
    for (const key of [...this.#changes.keys()]) {
      if (now.has(key)) continue;
      if (key < 0 || !group.isUnfinished(key)) this.#changes.delete(key);
      // The job has begun, perhaps before the time that a reader has.
      else this.#set(key, { timeMs: 0 });
    }
    for (const [key, change] of now) this.#set(key, change);
  }

  /** Returns a page of the changes after a stamp. It ends before the first job from `endOffset` on. */
  after(known: number, endOffset: number): ChangePage {
    const moved: MovedJob[] = [];
    const postponed = { jobs: [] as CopiedAttempts[], pauses: [] as TenantPause[] };
    let last = known;
    let count = 0;
    for (const [key, { timeMs, attempts, stamp }] of this.#changes) {
      if (stamp <= known) continue;
      if (key >= endOffset || count === backupLimits.movedAtOnce) break;
      if (timeMs !== undefined) (key < 0 ? postponed.pauses : moved).push([Math.abs(key), timeMs]);
      if (attempts !== undefined) postponed.jobs.push(attempts);
      [last, count] = [stamp, count + 1];
    }
    return { moved, postponed, stamp: last, isFull: count === backupLimits.movedAtOnce };
  }

  /** A target that takes no postponements must still learn that a moved job has begun. */
  #begun(offset: number): 0 | undefined {
    return this.#changes.get(offset)?.timeMs === undefined ? undefined : 0;
  }

  #set(key: number, change: Change): void {
    const known = this.#changes.get(key);
    if (known !== undefined && known.timeMs === change.timeMs && isSameHistory(known.attempts, change.attempts)) return;
    this.#changes.delete(key);
    this.#changes.set(key, { ...change, stamp: ++this.#stamp });
  }
}
