import { finePriorityOf } from "../../../../base/queues/fine-priority.ts";
import { firstPosition } from "../../formats/first-position.ts";
import { BLOCKED_MS } from "../flows/flow-job.ts";
import { type JobBatch, withRecord } from "../leader/job-batch.ts";
import type { LedQueuePartition } from "../leader/led-partition.ts";
import type { GroupState } from "../state/group-state.ts";
import { appendTo, type Mark, type MarkPage } from "../state/marks.ts";
import { hashOfTenant } from "../tenants/tenant-id.ts";
import type { JobFilter } from "./job-filter.ts";
import type { JobWaitlists } from "./job-waitlists.ts";
import type { KeyReader } from "./key-reader.ts";

/** The number of jobs that one call to `advance` examines, which takes a few milliseconds. */
const JOBS_PER_SLICE = 8_192;
/** A delayed job enters memory one to two of these periods before it is due. */
const HORIZON_MS = 60_000;
const RANGE_MARKS_MAX = 1_024;
const RANGES_PER_TICK = 200;
const NO_MARK = { priority: 0, isDelayed: false, timeMs: 0, key: 0, tenant: 0 } as const;

/** A range of marks with jobs that are due after `afterMs`, the first of them at `firstMs`. */
interface FarRange {
  readonly from: number;
  to: number;
  marks: number;
  afterMs: number;
  firstMs: number;
}

export interface Unfit {
  duplicate(offset: number): void;
  unreadable(offset: number, problem: string): void;
}

/**
 * Receives two times for each found job: its due time if it is delayed, or else its acceptance, and its expiry time
 * or 0.
 */
export interface JobTimes {
  found(offset: number, readyMs: number, expiresMs: number, isDelayed: boolean, isMarked: boolean): void;
}

/** What `advance` needs to continue: nothing, another call, or the batch with this offset. */
export type Advance = "done" | "again" | number;

/**
 * Finds the untouched jobs of one group and partition, and adds each to the waitlists once. Marked records come from
 * the replicated marks, without a read, so a new leader knows all delays and priorities at once. The others come from
 * the log. An ordered group takes both in the order of their offsets.
 */
export class JobFinder {
  readonly #partition: LedQueuePartition;
  readonly #group: GroupState;
  readonly #waitlists: JobWaitlists;
  readonly #unfit: Unfit;
  readonly #keys: KeyReader;
  readonly #filter: JobFilter;
  readonly #times: JobTimes | undefined;
  /** The offsets before which all marked and all other records were examined. */
  #marksNext = 0;
  #plainNext = 0;
  #far: FarRange[] = [];
  #farFirstMs = Number.POSITIVE_INFINITY;
  #budget = 0;
  /**
   * True in an ordered group until the search first reaches the end of the log or of the look-ahead. Meanwhile, delayed
   * jobs become due by the times at which the examined records were accepted. This restores the order that the previous
   * leader had.
   */
  #isReplaying: boolean;

  constructor(
    partition: LedQueuePartition,
    group: GroupState,
    waitlists: JobWaitlists,
    unfit: Unfit,
    keys: KeyReader,
    filter: JobFilter,
    times?: JobTimes,
  ) {
    this.#partition = partition;
    this.#group = group;
    this.#waitlists = waitlists;
    this.#unfit = unfit;
    this.#keys = keys;
    this.#filter = filter;
    this.#times = times;
    this.#isReplaying = group.isOrdered;
  }

  /** In an ordered group, the jobs before this offset were examined, and have joined their keys if they were due. */
  foundTo = 0;

  /** Receives the records without marks that an ordered group finds while its ancestors have jobs. */
  onAccepted: ((offset: number, acceptedMs: number) => void) | undefined;

  get isReplaying(): boolean {
    return this.#isReplaying;
  }

  /** Whether the last call to `advance` has stopped because the look-ahead was full. */
  isWaitingForRoom = false;

  /**
   * The found jobs that can expire but have no replicated mark: the partition had too many, or their marks were swept
   * before this group began. Their pages exist only on this leader.
   */
  unmarkedExpiries: MarkPage[] = [];

  /** The time at which the first delayed job that is not in the waitlists yet is due; Infinity if there is none. */
  get farFirstMs(): number {
    return this.#farFirstMs;
  }

  /**
   * A record without a mark from this offset on may be a job that is not in the waitlists yet. Infinity while the
   * look-ahead is full.
   */
  get unexaminedFrom(): number {
    return this.isWaitingForRoom ? Number.POSITIVE_INFINITY : this.#plainNext;
  }

  /**
   * Examines further records, as far as the look-ahead allows. Jobs that have become due come first, because later
   * records of their keys must follow them.
   */
  advance(nowMs: number, loaded?: JobBatch): Advance {
    this.#budget = JOBS_PER_SLICE;
    if (this.#farFirstMs <= nowMs) this.#addNear(nowMs);
    if (this.#farFirstMs <= nowMs || !this.#waitlists.admitDue(nowMs, JOBS_PER_SLICE, this.#isReplaying ? 0 : nowMs))
      return "again";
    const next = this.#examine(nowMs, loaded);
    if (!this.#isReplaying) this.#noteFound();
    if (next !== "done" || !this.#isReplaying || (this.#filter.isBehind && !this.isWaitingForRoom)) return next;
    this.#isReplaying = false;
    if (!this.#waitlists.admitDue(nowMs, JOBS_PER_SLICE)) return "again";
    this.#noteFound();
    return "done";
  }

  #noteFound(): void {
    if (this.#group.isOrdered)
      this.foundTo = Math.min(this.#plainNext, this.#partition.state.marks.offsets.next(this.#marksNext));
  }

  #examine(nowMs: number, loaded: JobBatch | undefined): Advance {
    const { end } = this.#filter;
    const { isOrdered } = this.#group;
    while (this.#budget > 0) {
      const plain = this.#skipToPlain(end);
      this.isWaitingForRoom = this.#waitlists.room <= 0;
      if (isOrdered && this.isWaitingForRoom) return "done";
      if (!this.#addMarks(isOrdered ? plain : end, nowMs) || this.#budget <= 0) return "again";
      if (plain >= end || this.isWaitingForRoom) return "done";
      const batch = this.#partition.batches.find(plain) ?? withRecord(loaded, plain);
      if (batch === undefined) return plain;
      this.#addPlain(batch, end, nowMs);
    }
    return "again";
  }

  /** Leaves out the records without marks that only the object store has, from the one that `advance` has asked for. */
  passStored(): Advance {
    this.#plainNext = this.#partition.batches.storedUntil(this.#plainNext);
    return "again";
  }

  /** Called every second. */
  tick(nowMs: number): void {
    this.unmarkedExpiries = this.unmarkedExpiries.filter(({ from, to }) => this.#group.nextUnfinished(from) < to);
    this.#addNear(nowMs);
  }

  /** Adds a parent whose mark has got its due time, unless a search will still reach it. */
  unblocked(mark: Mark): void {
    const { offset, timeMs } = mark;
    if (offset >= this.#marksNext || !this.#isNewJob(offset)) return;
    const range = this.#far[firstPosition(this.#far.length, (at) => (this.#far[at] as FarRange).to > offset)];
    if (range === undefined || offset < range.from || timeMs <= range.afterMs) return this.#addMarked(mark, timeMs);
    range.firstMs = Math.min(range.firstMs, timeMs);
    this.#farFirstMs = Math.min(this.#farFirstMs, timeMs);
  }

  /** Adds the delayed jobs that will be due soon. */
  #addNear(nowMs: number): void {
    const horizonMs = horizonOf(nowMs);
    if (this.#farFirstMs > horizonMs) return;
    const near = this.#far.filter(({ firstMs }) => firstMs <= horizonMs).sort((a, b) => a.firstMs - b.firstMs);
    for (const range of near.slice(0, RANGES_PER_TICK)) {
      const { from, to, afterMs } = range;
      range.afterMs = horizonMs;
      range.firstMs = Number.POSITIVE_INFINITY;
      this.#partition.state.marks.forEach(from, to, (mark) => {
        if (!mark.isDelayed || mark.timeMs <= afterMs || mark.timeMs === BLOCKED_MS || !this.#isNewJob(mark.offset))
          return;
        if (mark.timeMs <= horizonMs) this.#addMarked(mark, mark.timeMs);
        else range.firstMs = Math.min(range.firstMs, mark.timeMs);
      });
    }
    this.#far = this.#far.filter(({ firstMs }) => firstMs < Number.POSITIVE_INFINITY);
    this.#farFirstMs = this.#far.reduce((first, { firstMs }) => Math.min(first, firstMs), Number.POSITIVE_INFINITY);
  }

  #isNewJob(offset: number): boolean {
    return this.#group.isUntouched(offset) && !this.#filter.isSkipping(offset);
  }

  /** Moves on to the next record without a mark that is neither finished nor running, as far as the budget allows. */
  #skipToPlain(end: number): number {
    const marked = this.#partition.state.marks.offsets;
    for (; this.#plainNext < end && this.#budget > 0; this.#budget--) {
      const next = Math.min(end, marked.nextGap(this.#group.nextUnleased(this.#plainNext)));
      if (next === this.#plainNext) break;
      this.#plainNext = next;
    }
    return this.#plainNext;
  }

  /** Adds the marked jobs before `to`. Returns whether the budget was enough. */
  #addMarks(to: number, nowMs: number): boolean {
    const { marks } = this.#partition.state;
    const horizonMs = horizonOf(nowMs);
    for (let from = marks.offsets.next(this.#marksNext); from < to; from = marks.offsets.next(this.#marksNext)) {
      if (this.#budget <= 0) return false;
      this.#marksNext = Math.min(to, marks.pages[marks.pageAt(from)]?.to ?? to);
      let firstMs = Number.POSITIVE_INFINITY;
      let count = 0;
      marks.forEach(from, this.#marksNext, (mark) => {
        if (mark.offset >= this.#marksNext) return;
        count += 1;
        if (!this.#isNewJob(mark.offset)) return;
        if (!mark.isDelayed && !this.#replayUntil(Math.min(mark.timeMs, nowMs))) this.#marksNext = mark.offset;
        else if (!mark.isDelayed) this.#addMarked(mark, 0);
        else if (mark.timeMs <= horizonMs) this.#addMarked(mark, this.#waitsUntil(mark.timeMs, nowMs));
        else if (mark.timeMs !== BLOCKED_MS) firstMs = Math.min(firstMs, mark.timeMs);
      });
      this.#budget -= count;
      this.#addFar({ from, to: this.#marksNext, marks: count, afterMs: horizonMs, firstMs });
    }
    return true;
  }

  /**
   * Admits the delayed jobs that precede a record which was accepted at this time. Returns whether the budget was
   * enough.
   */
  #replayUntil(acceptedMs: number): boolean {
    while (this.#isReplaying && this.#waitlists.nextDueMs <= acceptedMs) {
      if (this.#budget-- <= 0) return false;
      this.#waitlists.admitDue(acceptedMs, 1);
    }
    return true;
  }

  /** Returns 0 if a job that is due at `dueMs` need not wait for its time. */
  #waitsUntil(dueMs: number, nowMs: number): number {
    return this.#isReplaying || dueMs > nowMs ? dueMs : 0;
  }

  #addFar(range: FarRange): void {
    if (range.firstMs === Number.POSITIVE_INFINITY) return;
    this.#farFirstMs = Math.min(this.#farFirstMs, range.firstMs);
    const last = this.#far.at(-1);
    const between = last === undefined ? 0 : this.#partition.state.marks.offsets.count(last.to, range.from);
    if (last === undefined || last.afterMs !== range.afterMs || last.marks + between + range.marks > RANGE_MARKS_MAX)
      return void this.#far.push(range);
    last.to = range.to;
    last.marks += between + range.marks;
    last.firstMs = Math.min(last.firstMs, range.firstMs);
  }

  /**
   * Adds the marked jobs to the waitlists. Without order, marked jobs do not wait for room. They take none either,
   * because a steady flow of them would keep all other jobs out.
   */
  #addMarked(mark: Mark, dueMs: number): void {
    this.#times?.found(mark.offset, mark.timeMs, mark.expiresMs, mark.isDelayed, true);
    this.#add(mark, dueMs, !this.#group.isOrdered);
  }

  #add(
    { offset, priority, key, tenant }: Pick<Mark, "offset" | "priority" | "key" | "tenant">,
    dueMs: number,
    isExtra: boolean,
    fingerprint?: number,
  ): void {
    this.#waitlists.add(offset, priority, this.#group.isOrdered ? key : 0, tenant || key, dueMs, isExtra, fingerprint);
  }

  /** Adds the records of a batch from `#plainNext` up to the next mark or `end`. */
  #addPlain(batch: JobBatch, end: number, nowMs: number): void {
    const group = this.#group;
    const from = this.#plainNext;
    const to = Math.min(batch.to, end, from + this.#budget, this.#partition.state.marks.offsets.next(from));
    const expiring: Mark[] = [];
    let offset = from;
    for (; offset < to; offset = group.nextUnfinished(offset + 1)) {
      if (!this.#isNewJob(offset)) continue;
      const at = batch.positionOf(offset);
      if (at < 0 || !this.#replayUntil(Math.min(batch.acceptedMs(at), nowMs))) break;
      const job = batch.options(at);
      // The job gets a mark when the partition has room for it.
      if (job?.flow !== undefined && this.#partition.state.flowEntries.isBacklogged(offset, job)) continue;
      if (this.#times !== undefined)
        this.#times.found(offset, job?.dueMs || batch.acceptedMs(at), job?.expiresMs ?? 0, Boolean(job?.dueMs), false);
      else if (job !== undefined && job.expiresMs !== 0)
        expiring.push({ ...NO_MARK, offset, expiresMs: job.expiresMs });
      this.onAccepted?.(offset, batch.acceptedMs(at));
      const problem = batch.problem(at);
      if (job?.isDuplicate === true) this.#unfit.duplicate(offset);
      else if (problem !== undefined) this.#unfit.unreadable(offset, problem);
      else if (job === undefined)
        this.#waitlists.add(
          offset,
          0,
          group.isOrdered ? batch.key(at) : 0,
          hashOfTenant(batch.tenant(at)) || batch.key(at),
          0,
          false,
          this.#keys.fingerprintOf(batch, at),
        );
      else
        this.#add(
          { offset, priority: finePriorityOf(job), key: job.key, tenant: job.tenant },
          this.#waitsUntil(job.dueMs, nowMs),
          false,
          this.#keys.fingerprintOf(batch, at),
        );
    }
    appendTo(this.unmarkedExpiries, expiring);
    this.#plainNext = Math.min(offset, to);
    this.#budget -= this.#plainNext - from;
  }
}

/** The same for a whole period, so that ranges which are examined one after the other can be joined. */
const horizonOf = (nowMs: number): number => (Math.floor(nowMs / HORIZON_MS) + 2) * HORIZON_MS;
