import { queueLimits } from "../../../../base/limits.ts";
import { priorityIn } from "../../../../base/queues/fine-priority.ts";
import { storedTimeOf } from "../../tiers/state/stored-time.ts";
import { blockedOffsets } from "../flows/flow-lookup.ts";
import type { LedQueuePartition } from "../leader/led-partition.ts";
import type { QueueReport } from "../queues-port.ts";
import type { GroupState } from "../state/group-state.ts";
import { type MarkPage, readPage } from "../state/marks.ts";
import { isOnlyRescheduled, type TriedJob } from "../state/tried-jobs.ts";
import type { JobFilter } from "./job-filter.ts";

export type JobCounts = Omit<QueueReport, "group" | "partitions" | "workers" | "fullPartitions">;

/** The marked jobs of one page that are unfinished and not running. */
interface PageCounts {
  /** The end of the counted range: that of the page, unless the group's filter has not got so far. */
  readonly to: number;
  /**
   * The counts are valid while the numbers of unfinished and running jobs in that range are the same, and until the
   * next job is due.
   */
  readonly unfinished: number;
  readonly running: number;
  readonly validUntilMs: number;
  readonly delayed: number;
  readonly byPriority: readonly number[];
  readonly oldestMs: number;
}

interface PageSums {
  readonly waitingByPriority: number[];
  readonly delayed: number;
  readonly begunSince: number;
  readonly oldestMs: number;
}

/** The number of pages that are decoded, and of offsets that are passed over, before other work may run. */
const PAGES_PER_SLICE = 100;
const OFFSETS_PER_SLICE = 20_000;

const noPriorities = (): number[] => new Array(queueLimits.priority + 1).fill(0);
function add(counts: number[], at: number, count: number): void {
  counts[at] = (counts[at] ?? 0) + count;
}

/**
 * Counts the jobs of one group and partition by state. The cost follows the changes since the last count, not the
 * number of jobs.
 */
export class JobCounter {
  readonly #partition: LedQueuePartition;
  readonly #state: GroupState;
  readonly #filter: Pick<JobFilter, "jobsEnd">;
  readonly #pages = new WeakMap<MarkPage, PageCounts>();
  /**
   * The state has no time for a job that may run again immediately, such as a retried dead letter. Its wait therefore
   * begins again with a new leader.
   */
  readonly #returnedMs = new WeakMap<TriedJob, number>();
  /** No untouched record without a mark lies before this offset. */
  #oldestPlain = { offset: 0, acceptedMs: 0 };

  constructor(partition: LedQueuePartition, state: GroupState, filter: Pick<JobFilter, "jobsEnd">) {
    this.#partition = partition;
    this.#filter = filter;
    this.#state = state;
  }

  /**
   * Notes that a job with a history is waiting. Returns the time at which it is or became due; Infinity while the
   * broker does not know the time.
   */
  noteWaiting(job: TriedJob): number {
    if (job.dueMs > 0) return job.dueMs;
    const sinceMs = this.#returnedMs.get(job) ?? this.#partition.services.nowMs();
    if (sinceMs === 0) return Number.POSITIVE_INFINITY;
    this.#returnedMs.set(job, sinceMs);
    return sinceMs;
  }

  /** Must be called when a job gets a history before it is due. */
  recount(offset: number): void {
    const { marks } = this.#partition.state;
    const page = marks.pages[marks.pageAt(offset)];
    if (page !== undefined) this.#pages.delete(page);
  }

  async count(): Promise<JobCounts> {
    const { services, state, replica } = this.#partition;
    const plainMs = await this.#oldestPlainMs();
    let decoded = 0;
    for (const page of [...state.marks.pages]) {
      if (this.#pages.get(page) !== this.#countsOf(page, services.nowMs()) && ++decoded % PAGES_PER_SLICE === 0)
        await this.#pause();
    }
    const { leased, tried, dead, totals } = this.#state;
    const nowMs = services.nowMs();
    const { waitingByPriority, delayed, begunSince, ...marked } = this.#sumPages(nowMs);
    let oldestMs = Math.min(plainMs, marked.oldestMs);
    let retrying = 0;
    let moved = 0;
    let unwritten = 0;
    const { highWatermark } = replica;
    const jobsEnd = Math.min(this.#filter.jobsEnd, highWatermark);
    let unfiltered =
      jobsEnd < highWatermark
        ? this.#state.countUnfinished(jobsEnd, highWatermark) - leased.count(jobsEnd, highWatermark)
        : 0;
    const unfinished = this.#state.countUnfinished(0, highWatermark);
    const running = leased.size;
    // A job that changes during a pause may count under either state. The bound ends the loop while jobs keep failing.
    const { size } = tried.all;
    let visited = 0;
    for (const [offset, job] of tried.all) {
      if (++visited > size) break;
      if (visited % OFFSETS_PER_SLICE === 0) await this.#pause();
      const { deadReason, dueMs, priority } = job;
      if (offset >= jobsEnd && offset < highWatermark && !leased.has(offset)) unfiltered -= 1;
      if (deadReason !== undefined) unwritten += 1;
      else if (leased.has(offset)) continue;
      else if (state.flows?.blocked.has(offset) === true || (dueMs > nowMs && isOnlyRescheduled(job))) moved += 1;
      else if (dueMs > nowMs) retrying += 1;
      else {
        add(waitingByPriority, priorityIn(priority), 1);
        oldestMs = Math.min(oldestMs, this.noteWaiting(job));
      }
    }
    const prioritized = waitingByPriority.slice(1).reduce((sum, count) => sum + count, 0);
    const jobs = unfinished - unfiltered;
    const waiting = Math.max(prioritized, jobs + begunSince - running - unwritten - retrying - delayed - moved);
    waitingByPriority[0] = waiting - prioritized;
    return {
      waiting,
      delayed: delayed + moved,
      blocked: blockedOffsets(state.flows, this.#state, { from: 0, to: jobsEnd }).length,
      running,
      retrying,
      dead: dead.offsets.size + unwritten,
      unfiltered,
      waitingByPriority,
      oldestWaitingMs: Math.max(0, nowMs - oldestMs),
      heldKeys: dead.holding.size,
      unwrittenDeadLetters: unwritten,
      totals: { ...totals },
    };
  }

  /** Counts the unfinished jobs before an offset that are not due, or are on their way to the dead letters. */
  async countUndue(end: number): Promise<number> {
    const { services, state } = this.#partition;
    const { tried, leased } = this.#state;
    let undue = 0;
    let decoded = 0;
    for (const page of state.marks.pages.filter(({ from }) => from < end)) {
      const known = this.#pages.get(page);
      const nowMs = services.nowMs();
      if (page.to > end) {
        readPage(page, page.from, end, ({ offset, isDelayed, timeMs }) => {
          if (offset < end && isDelayed && timeMs > nowMs && this.#state.isUntouched(offset)) undue += 1;
        });
        continue;
      }
      const counts = this.#countsOf(page, nowMs);
      undue += counts.delayed;
      if (counts !== known && ++decoded % PAGES_PER_SLICE === 0) await this.#pause();
    }
    const { size } = tried.all;
    const nowMs = services.nowMs();
    let visited = 0;
    for (const [offset, { deadReason, dueMs }] of tried.all) {
      if (++visited > size) break;
      if (offset < end && !leased.has(offset) && (deadReason !== undefined || dueMs > nowMs)) undue += 1;
      if (visited % OFFSETS_PER_SLICE === 0) await this.#pause();
    }
    return undue;
  }

  /**
   * Jobs with random delays change all pages while `count` pauses, and decoding them again at once would block the
   * broker. Beyond one slice, pages therefore count as they were then. `begunSince` is the number of jobs in their
   * ranges that have begun or ended meanwhile.
   */
  #sumPages(nowMs: number): PageSums {
    const sums = { waitingByPriority: noPriorities(), delayed: 0, begunSince: 0, oldestMs: Number.POSITIVE_INFINITY };
    let decoded = 0;
    for (const page of this.#partition.state.marks.pages) {
      const known = this.#pages.get(page);
      const isKept = known !== undefined && decoded >= PAGES_PER_SLICE;
      const counts = isKept ? known : this.#countsOf(page, nowMs);
      const { from } = page;
      const { to } = counts;
      if (isKept)
        sums.begunSince +=
          counts.unfinished -
          counts.running -
          (this.#state.countUnfinished(from, to) - this.#state.leased.count(from, to));
      if (counts !== known) decoded += 1;
      sums.delayed += counts.delayed;
      sums.oldestMs = Math.min(sums.oldestMs, counts.oldestMs);
      counts.byPriority.forEach((count, priority) => add(sums.waitingByPriority, priority, count));
    }
    return sums;
  }

  #countsOf(page: MarkPage, nowMs: number): PageCounts {
    const state = this.#state;
    const to = Math.max(page.from, Math.min(page.to, this.#filter.jobsEnd));
    const unfinished = state.countUnfinished(page.from, to);
    const running = state.leased.count(page.from, to);
    const known = this.#pages.get(page);
    if (known?.to === to && known.unfinished === unfinished && known.running === running && known.validUntilMs > nowMs)
      return known;
    const counts = {
      to,
      unfinished,
      running,
      validUntilMs: Number.POSITIVE_INFINITY,
      delayed: 0,
      byPriority: [],
      oldestMs: Number.POSITIVE_INFINITY,
    };
    const soonMs = nowMs + this.#validMs();
    readPage(page, page.from, to, ({ offset, priority, isDelayed, timeMs }) => {
      const isDue = !isDelayed || timeMs <= nowMs;
      // A job can get a history without a change to the two numbers: it is handed out and fails between two counts.
      if (isDue && soonMs < counts.validUntilMs && state.isUnfinished(offset)) counts.validUntilMs = soonMs;
      if (!state.isUntouched(offset)) return;
      if (isDue) {
        add(counts.byPriority, priorityIn(priority), 1);
        counts.oldestMs = Math.min(counts.oldestMs, timeMs);
      } else {
        counts.delayed += 1;
        counts.validUntilMs = Math.min(counts.validUntilMs, timeMs);
      }
    });
    this.#pages.set(page, counts);
    return counts;
  }

  /**
   * The time for which the counts of a page are used again. It grows with the number of pages, because counting them
   * takes longer.
   */
  #validMs(): number {
    const { length } = this.#partition.state.marks.pages;
    return length <= PAGES_PER_SLICE ? 0 : length * 10;
  }

  async #oldestPlainMs(): Promise<number> {
    const { replica, state, batches } = this.#partition;
    let { offset } = this.#oldestPlain;
    const end = Math.min(replica.highWatermark, this.#filter.jobsEnd);
    for (let steps = 1; offset < end; steps++) {
      const next = state.marks.offsets.nextGap(this.#state.nextUnleased(offset));
      if (next === offset && this.#state.isUntouched(offset)) break;
      offset = Math.min(next === offset ? next + 1 : next, end);
      if (steps % OFFSETS_PER_SLICE === 0) await this.#pause();
    }
    if (offset !== this.#oldestPlain.offset || this.#oldestPlain.acceptedMs === 0 || offset >= end) {
      const storedMs = offset < end ? storedTimeOf(this.#partition.replica, offset) : undefined;
      if (storedMs !== undefined) return storedMs;
      const batch = offset < end ? await batches.load(offset) : undefined;
      this.#oldestPlain = { offset, acceptedMs: batch?.acceptedMs(batch.positionOf(offset)) ?? 0 };
    }
    return this.#oldestPlain.acceptedMs || Number.POSITIVE_INFINITY;
  }

  #pause(): Promise<void> {
    return new Promise((resolve) => this.#partition.services.clock.soon(resolve));
  }
}
