import type { ReplicaSetId } from "../../base/ids.ts";
import type { Clock } from "../../base/ports.ts";
import type { BackgroundLane } from "../../base/scheduler/scheduler.ts";
import { WorkQueue } from "./work-queue.ts";

interface ReplicaRemovalsOptions {
  readonly lane: BackgroundLane;
  readonly clock: Clock;
  /** Deletes the data of a replica. */
  readonly remove: (id: ReplicaSetId) => Promise<void>;
  /** Called when `has` has become false. */
  readonly removed: (id: ReplicaSetId) => void;
  /** The removal is tried again later. */
  readonly failed: (id: ReplicaSetId, error: unknown) => void;
}

/** The removals of a batch share their write to the database and its sync. */
const BATCH_MAX = 16;
/** With this many waiting replicas, whose memory and disk space are still in use, the debt is highest. */
const WAITING_AT_FULL_DEBT = 2_000;
const RETRY_MS_MIN = 50;
const RETRY_MS_MAX = 1_000;

/** Deletes the data of halted replicas as background work, one batch at a time. */
export class ReplicaRemovals {
  readonly #options: ReplicaRemovalsOptions;
  /** Oldest first, including those of the running batch. */
  readonly #waiting = new Set<ReplicaSetId>();
  readonly #work: WorkQueue<"batch">;
  #isStopped = false;

  constructor(options: ReplicaRemovalsOptions) {
    this.#options = options;
    this.#work = new WorkQueue({
      clock: options.clock,
      concurrency: 1,
      retryMsMin: RETRY_MS_MIN,
      retryMsMax: RETRY_MS_MAX,
      run: () => options.lane.admit(1, () => this.#removeBatch()),
    });
  }

  get size(): number {
    return this.#waiting.size;
  }

  has(id: ReplicaSetId): boolean {
    return this.#waiting.has(id);
  }

  add(id: ReplicaSetId): void {
    this.#waiting.add(id);
    this.#reportDebt();
    this.#work.add("batch");
  }

  /** Resolves when the running batch has ended. The next start of the broker finds the other replicas again. */
  stop(): Promise<void> {
    this.#isStopped = true;
    return this.#work.stop();
  }

  async #removeBatch(): Promise<"done" | "again"> {
    if (this.#isStopped) return "done";
    const batch: ReplicaSetId[] = [];
    for (const id of this.#waiting) if (batch.push(id) === BATCH_MAX) break;
    const outcomes = await Promise.all(batch.map((id) => this.#remove(id)));
    this.#reportDebt();
    if (outcomes.includes(true) && this.#waiting.size > 0) this.#work.add("batch");
    return this.#waiting.size === 0 ? "done" : "again";
  }

  /** Returns whether the replica was removed. Otherwise it moves to the end, so that it does not block the others. */
  async #remove(id: ReplicaSetId): Promise<boolean> {
    const { remove, removed, failed } = this.#options;
    try {
      await remove(id);
    } catch (error) {
      this.#waiting.delete(id);
      this.#waiting.add(id);
      failed(id, error);
      return false;
    }
    this.#waiting.delete(id);
    removed(id);
    return true;
  }

  #reportDebt(): void {
    this.#options.lane.owe(this.#waiting.size / WAITING_AT_FULL_DEBT);
  }
}
