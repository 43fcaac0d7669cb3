import { LazyMap } from "../../../../base/algorithms/lazy-map.ts";
import type { LedQueuePartition } from "../leader/led-partition.ts";
import type { Settlement } from "../queues-port.ts";
import type { GroupState } from "../state/group-state.ts";
import type { DispatcherGroup } from "./dispatcher-group.ts";

/** A worker whose event loop is blocked, or whose protocol has no such request, does not answer. */
const ANSWER_MS_MAX = 500;

/**
 * Asks workers to return leased jobs. Only a worker knows whether it has begun a job, or keeps it for a free slot or a
 * batch.
 */
export class FetchedJobs {
  readonly #partition: LedQueuePartition;
  readonly #group: DispatcherGroup;
  readonly #state: GroupState;
  /** By offset. */
  readonly #awaited = new LazyMap<number, (isReleased: boolean) => void>();

  constructor(partition: LedQueuePartition, group: DispatcherGroup, state: GroupState) {
    this.#partition = partition;
    this.#group = group;
    this.#state = state;
  }

  /** Returns whether a worker was asked. */
  askBack(offset: number): boolean {
    const lease = this.#state.leaseOf(offset);
    const taker = lease && this.#group.takerOf(lease.worker);
    if (lease === undefined || taker?.askBack === undefined) return false;
    taker.askBack({ partition: this.#partition.partition, leaseId: lease.id, offsets: [offset] });
    return true;
  }

  isAwaited(offset: number): boolean {
    return this.#awaited.has(offset);
  }

  /**
   * Resolves with true when the job's release is proposed, so that the caller's next step precedes any further grant.
   * The job must not be awaited yet.
   */
  async takeBack(offset: number): Promise<boolean> {
    if (!this.askBack(offset)) return false;
    return await new Promise((resolve) => {
      const answer = (isReleased: boolean): void => {
        timer.cancel();
        this.#awaited.delete(offset);
        resolve(isReleased);
      };
      const timer = this.#partition.services.clock.after(ANSWER_MS_MAX, () => answer(false));
      this.#awaited.set(offset, answer);
    });
  }

  /** Must be called in the turn in which a settlement is proposed. */
  settled({ offsets, outcome }: Settlement): void {
    if (this.#awaited.size > 0) for (const offset of offsets) this.#awaited.get(offset)?.(outcome === "release");
  }
}
