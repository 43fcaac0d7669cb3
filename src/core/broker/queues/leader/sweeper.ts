import { queueLimits } from "../../../../base/limits.ts";
import { type MarkPage, readPage } from "../state/marks.ts";
import { UNDELAYED_MARKS_MAX } from "../state/note-jobs.ts";
import type { QueueStep } from "../state/queue-steps.ts";
import type { LedQueuePartition } from "./led-partition.ts";

/** The number of pages of marks that one step examines, which takes a few milliseconds on every replica. */
export const PAGES_PER_STEP = 16;
/** The number of such ranges that the leader examines in a tick while none is worth a step. */
const LOOKS_PER_TICK = 4;
/**
 * Job ids, and more than `FEW_MARKS` marks, are swept when this part of them is no longer needed, because a sweep
 * examines all.
 */
const REMOVABLE_PART_MIN = 0.25;
const FEW_MARKS = 256;
/**
 * The pause after a step that keeps most of its marks. Such steps are not urgent, and a series of them would delay due
 * jobs.
 */
const PAUSE_MS = 200;
/** No pause follows a step that removes this part. */
const URGENT_PART_MIN = 0.5;
const URGENT_PART_MIN_NEAR_LIMIT = 0.02;
/**
 * Replaces `REMOVABLE_PART_MIN` for job ids within this part of their limit, because removable ids count toward the
 * limit and would hold up senders.
 */
const IDS_PART_MIN_NEAR_LIMIT = 0.02;

/**
 * Removes the marks, job ids and carried pieces of finished records. It looks first, so an idle partition writes
 * nothing.
 */
export class Sweeper {
  readonly #partition: LedQueuePartition;
  /** The offset at which the search for marks continues. */
  #next = 0;
  /**
   * The number of unfinished jobs and the end of the log at the beginning of the last round. While they are equal,
   * another round finds nothing.
   */
  #roundState = "";
  #unapplied = 0;
  #pauseMs = 0;
  #isPaused = false;

  constructor(partition: LedQueuePartition) {
    this.#partition = partition;
  }

  tick(): void {
    if (this.#unapplied > 0 || this.#isPaused || !this.#partition.isLed) return;
    // Steady traffic leaves marks to sweep in every tick, so the job ids must not wait for a tick without them.
    const steps = [this.#forMarks() ?? this.#forPieces(), this.#forIds()].filter((step) => step !== undefined);
    this.#unapplied = steps.length;
    for (const step of steps) {
      this.#partition.writer.add(step, () => {
        if (--this.#unapplied === 0 && this.#next > 0) this.#goOn();
      });
    }
  }

  #goOn(): void {
    this.#isPaused = true;
    this.#partition.services.clock.after(this.#pauseMs, () => {
      this.#isPaused = false;
      this.tick();
    });
  }

  #forMarks(): QueueStep | undefined {
    const { state, replica } = this.#partition;
    if (this.#next === 0) {
      const now = [
        replica.highWatermark,
        ...[...state.groups.values()].map((group) => group.countUnfinished(0, replica.highWatermark)),
      ].join();
      if (now === this.#roundState) return undefined;
      this.#roundState = now;
    }
    for (let looks = 0; looks < LOOKS_PER_TICK; looks++) {
      const first = state.marks.pageAt(this.#next);
      const pages = state.marks.pages.slice(first, first + PAGES_PER_STEP);
      this.#next = pages[PAGES_PER_STEP - 1]?.to ?? 0;
      const step = this.#forPages(pages);
      if (step !== undefined || this.#next === 0) return step;
    }
    return undefined;
  }

  /**
   * Jobs with random delays finish in all pages. Sweeping for each of them would rewrite all marks on all replicas in
   * every round.
   */
  #forPages(pages: readonly MarkPage[]): QueueStep | undefined {
    const { state, replica } = this.#partition;
    const removable: number[] = [];
    for (const page of pages) {
      readPage(page, page.from, page.to, ({ offset }) => {
        if (!state.isAwaited(offset)) removable.push(offset);
      });
    }
    if (removable.length === 0) return undefined;
    const from = removable[0] as number;
    const to = (removable.at(-1) as number) + 1;
    const examined = state.marks.offsets.count(from, to);
    const { size } = state.marks.offsets;
    const isNear = (limit: number): boolean => size >= (1 - REMOVABLE_PART_MIN) * limit;
    this.#pauseMs =
      removable.length <
      examined * (isNear(queueLimits.marksPerPartition) ? URGENT_PART_MIN_NEAR_LIMIT : URGENT_PART_MIN)
        ? PAUSE_MS
        : 0;
    // Finished marks count toward the limits, and would give a new group the carried records that retention has
    // deleted.
    const isHarmful = isNear(UNDELAYED_MARKS_MAX) || from < replica.logStartOffset;
    return isHarmful || examined <= FEW_MARKS || removable.length >= REMOVABLE_PART_MIN * examined
      ? { kind: "sweep", from, to }
      : undefined;
  }

  #forIds(): QueueStep | undefined {
    const { state, replica, services } = this.#partition;
    const nowMs = services.nowMs();
    const isNearLimit = state.jobIds.size >= (1 - IDS_PART_MIN_NEAR_LIMIT) * queueLimits.jobIdsPerPartition;
    const partMin = isNearLimit ? IDS_PART_MIN_NEAR_LIMIT : REMOVABLE_PART_MIN;
    // A retried dead letter needs its id again, but dead letters must not hold up senders.
    const keepsDead = !isNearLimit && [...state.groups.values()].some(({ dead }) => dead.offsets.size > 0);
    const part = state.jobIds.removablePart(state.keepsJobId(nowMs, replica.logStartOffset, keepsDead));
    return part >= partMin ? { kind: "sweep-ids", nowMs, ...(keepsDead && { keepsDead }) } : undefined;
  }

  #forPieces(): QueueStep | undefined {
    const { state } = this.#partition;
    return state.pieces.some(({ from, to }) => state.nextNeeded(from) >= to)
      ? { kind: "sweep", from: 0, to: 0 }
      : undefined;
  }
}
