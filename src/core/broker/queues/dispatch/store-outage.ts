import { type QuireError, toQuireError } from "../../../../base/errors.ts";
import { delay } from "../../../../base/waiting.ts";
import { isStoreError } from "../../tiers/state/is-store-error.ts";
import type { JobBatch } from "../leader/job-batch.ts";
import type { LedQueuePartition } from "../leader/led-partition.ts";
import type { GroupState } from "../state/group-state.ts";

/** A read is stuck after this time. One failed request is not worth building the waitlists again. */
const PATIENCE_MS = 2_000;
const RETRY_MS = 1_000;

interface ReadEvents {
  /** Called at most once. The read may go on. */
  stuck(): void;
  /** Called before each retry. */
  failed(error: QuireError): void;
}

/**
 * Keeps a failing object store from holding up the local jobs of a group without order. While a read is stuck, the
 * dispatcher leaves the jobs in the store out of its waitlists, and afterwards it builds the waitlists again. The
 * replicated state does not change, so no job is lost or charged an attempt.
 */
export class StoreOutage {
  readonly #partition: LedQueuePartition;
  readonly #group: GroupState;
  /** The stuck read with the lowest offset. Only this one is repeated. */
  #stuck: { readonly offset: number; isDamaged: boolean } | undefined;
  #hasLeftOut = false;
  #isClosed = false;

  constructor(partition: LedQueuePartition, group: GroupState) {
    this.#partition = partition;
    this.#group = group;
  }

  get isActive(): boolean {
    return this.#stuck !== undefined;
  }

  get mayReorder(): boolean {
    return !this.#group.isOrdered && this.#group.served === undefined;
  }

  /**
   * Returns whether the caller must leave out a job that is not in memory. The jobs before a damaged one can still be
   * read.
   */
  leavesOut(offset: number): boolean {
    const stuck = this.#stuck;
    if (stuck === undefined || !this.mayReorder || (stuck.isDamaged && offset < stuck.offset)) return false;
    const isStored = this.#partition.batches.storedUntil(offset) > offset;
    this.#hasLeftOut ||= isStored;
    return isStored;
  }

  /** Returns whether the waitlists must be built again. */
  update(): boolean {
    if (!this.#hasLeftOut || this.isActive) return false;
    this.#hasLeftOut = false;
    return true;
  }

  /** Like `JobBatches.load`, for a record that only the store has. */
  async load(offset: number, events: ReadEvents): Promise<JobBatch | undefined> {
    const { batches, services } = this.#partition;
    const read = { offset, isDamaged: false };
    let isStuck = false;
    const noteStuck = (): void => {
      if (isStuck) return;
      isStuck = true;
      if (offset < (this.#stuck?.offset ?? Number.POSITIVE_INFINITY)) this.#stuck = read;
      events.stuck();
    };
    const timer = services.clock.after(PATIENCE_MS, noteStuck);
    try {
      while (!this.#isClosed && this.#group.isUnfinished(offset)) {
        const outcome = await batches.load(offset).catch(toQuireError);
        if (!(outcome instanceof Error)) return outcome;
        read.isDamaged = outcome.reason === "STORE_DAMAGED";
        if (read.isDamaged) noteStuck();
        if (!isStoreError(outcome) || (isStuck && this.#stuck !== read)) throw outcome;
        events.failed(outcome);
        await delay(services.clock, RETRY_MS);
      }
      return undefined;
    } finally {
      timer.cancel();
      if (this.#stuck === read) this.#stuck = undefined;
    }
  }

  close(): void {
    this.#isClosed = true;
  }
}
