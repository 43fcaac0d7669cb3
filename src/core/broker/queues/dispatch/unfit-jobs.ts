import { queueLimits } from "../../../../base/limits.ts";
import { OffsetSet } from "../../formats/offset-set.ts";
import type { LedQueuePartition } from "../leader/led-partition.ts";
import type { GroupState } from "../state/group-state.ts";
import type { StepResult } from "../state/group-steps.ts";
import { type MarkPage, readPage } from "../state/marks.ts";
import type { GroupStep } from "../state/queue-steps.ts";
import type { DispatcherGroup } from "./dispatcher-group.ts";

const EXPIRED = "nobody took the job before it expired";
/** The maximum number of jobs whose step is not applied yet. */
const PROPOSED_MAX = 20_000;
/**
 * A page of marks with several times of expiry is examined at most this often. A job that a worker would get is always
 * checked.
 */
const RECHECK_MS = 5_000;
const PAGES_PER_TICK = 200;

/**
 * Ends the jobs of one group and partition that must not run: duplicates, expired jobs, and records that cannot be
 * read.
 */
export class UnfitJobs {
  readonly #partition: LedQueuePartition;
  readonly #group: DispatcherGroup;
  readonly #state: GroupState;
  readonly #applied: () => void;
  readonly #proposed = new OffsetSet();
  /** The step to which further jobs with the same problem are added. */
  #open: { readonly problem: string; readonly offsets: number[] } | undefined;
  /** The time at which each page must be examined again. */
  readonly #checkMs = new WeakMap<MarkPage, number>();
  /**
   * The next such time at which a further job has expired. A test cluster must not stop again and again for an expired
   * job that is running.
   */
  readonly #stopMs = new WeakMap<MarkPage, number>();

  constructor(partition: LedQueuePartition, group: DispatcherGroup, state: GroupState, applied: () => void) {
    this.#partition = partition;
    this.#group = group;
    this.#state = state;
    this.#applied = applied;
  }

  /** Whether no further jobs should be added until some are applied or written. */
  get isFull(): boolean {
    return this.#proposed.size >= PROPOSED_MAX || (this.#proposed.size > 0 && this.#state.isFull);
  }

  has(offset: number): boolean {
    return this.#proposed.size > 0 && this.#proposed.has(offset);
  }

  hasAnyBefore(offset: number): boolean {
    return this.#proposed.next(0) < offset;
  }

  duplicate(offset: number): void {
    this.#add(offset, "duplicate");
  }

  expired(offset: number): void {
    this.#add(offset, EXPIRED);
  }

  unreadable(offset: number, problem: string): void {
    this.#add(offset, problem);
  }

  /** Writes a step that returns a waiting job to the waitlists, and keeps the job from workers until then. */
  withhold(offset: number, step: GroupStep): Promise<StepResult> {
    this.#proposed.add(offset);
    return new Promise((resolve, reject) => {
      this.#partition.writer.add(step, (outcome) => {
        this.#proposed.delete(offset);
        if (outcome instanceof Error) reject(outcome);
        else resolve(outcome);
      });
    });
  }

  /**
   * Expires the jobs in pages of marks although no worker asks for them. `isAvailable` says whether a waiting record
   * could be handed out.
   */
  expire(pages: readonly MarkPage[], nowMs: number, isAvailable: (offset: number) => boolean): void {
    const { calendar } = this.#partition.services.clock;
    let left = PAGES_PER_TICK;
    for (const page of pages) {
      if ((this.#checkMs.get(page) ?? 0) > nowMs) continue;
      if (left-- === 0 || this.isFull || this.#state.isFull) break;
      let nextMs = Number.POSITIVE_INFINITY;
      let futureMs = Number.POSITIVE_INFINITY;
      let hasExpired = false;
      readPage(page, page.from, page.to, ({ offset, expiresMs }) => {
        if (expiresMs === 0 || !this.#state.isUnfinished(offset) || this.#state.tried.get(offset)?.mayExpire === false)
          return;
        if (expiresMs > nowMs) futureMs = Math.min(futureMs, expiresMs);
        hasExpired ||= expiresMs <= nowMs;
        if (expiresMs <= nowMs && this.#state.isWaiting(offset) && isAvailable(offset) && !this.has(offset))
          this.expired(offset);
        else nextMs = Math.min(nextMs, expiresMs);
      });
      this.#checkMs.set(page, hasExpired ? Math.max(nextMs, nowMs + RECHECK_MS) : nextMs);
      if (calendar !== undefined)
        this.#stopMs.set(page, hasExpired ? Math.max(futureMs, nowMs + RECHECK_MS) : futureMs);
    }
    calendar?.wakeAt(
      pages.reduce((first, page) => Math.min(first, this.#stopMs.get(page) ?? first), Number.POSITIVE_INFINITY),
      this.#applied,
    );
    this.flush();
  }

  /**
   * Proposes the added jobs. Must be called before a lease is proposed, because the next job of a key may begin only
   * after its predecessor has ended.
   */
  flush(): void {
    if (this.#open === undefined) return;
    const { problem, offsets } = this.#open;
    this.#open = undefined;
    this.#partition.writer.add(this.#stepFor(problem, offsets), () => {
      for (const offset of offsets) this.#proposed.delete(offset);
      this.#applied();
    });
  }

  #add(offset: number, problem: string): void {
    if (
      this.#open !== undefined &&
      (this.#open.problem !== problem || this.#open.offsets.length >= queueLimits.jobsAtOnce)
    )
      this.flush();
    this.#open ??= { problem, offsets: [] };
    this.#open.offsets.push(offset);
    this.#proposed.add(offset);
  }

  #stepFor(problem: string, offsets: readonly number[]): GroupStep {
    const { id: group, settings } = this.#group.info;
    if (problem === "duplicate") return { kind: "skip", group, offsets, why: "duplicate" };
    if (problem === EXPIRED && settings.discardExpired) return { kind: "skip", group, offsets, why: "expired" };
    return {
      kind: "condemn",
      group,
      offsets,
      reason: problem === EXPIRED ? "expired" : "unreadable",
      error: problem.slice(0, queueLimits.errorLength),
    };
  }
}
