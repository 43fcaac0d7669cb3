import { toQuireError } from "../../../../base/errors.ts";
import { type JobBatch, type JobRecords, withRecord } from "../leader/job-batch.ts";
import type { LedQueuePartition } from "../leader/led-partition.ts";
import type { GroupState } from "../state/group-state.ts";
import { DueReader } from "./due-reader.ts";
import { Excerpts } from "./excerpts.ts";
import type { JobWaitlists } from "./job-waitlists.ts";
import { StoreOutage } from "./store-outage.ts";

const READ_RETRY_MS = 500;

/**
 * The purpose of a read: the group's filter, the look-ahead, the next job, the limits of a served queue, or the tenant
 * of a job.
 */
type Purpose = "filter" | "ahead" | "next" | "limits" | "tenants";

/**
 * Provides the records for one dispatcher. It waits for at most one read for each purpose, and calls `wake` after each.
 */
export class JobLoader {
  readonly excerpts: Excerpts;
  readonly outage: StoreOutage;
  readonly #partition: LedQueuePartition;
  readonly #group: GroupState;
  readonly #wake: () => void;
  readonly #dueReader: DueReader;
  readonly #loading = { filter: false, ahead: false, next: false, limits: false, tenants: false };
  /**
   * The batches that were just read, until their first use. Two batches that do not fit into the cache together could
   * otherwise evict each other for ever.
   */
  readonly #loaded: Record<Purpose, JobBatch | undefined> = {
    filter: undefined,
    ahead: undefined,
    next: undefined,
    limits: undefined,
    tenants: undefined,
  };
  #isClosed = false;

  constructor(partition: LedQueuePartition, group: GroupState, wake: () => void) {
    this.excerpts = new Excerpts(group, partition.services);
    this.outage = new StoreOutage(partition, group);
    this.#partition = partition;
    this.#group = group;
    this.#wake = wake;
    this.#dueReader = new DueReader(partition, group, this.excerpts);
  }

  get isLoadingNext(): boolean {
    return this.#loading.next;
  }

  /** Returns records that include this one, if that needs no wait. */
  find(offset: number): JobRecords | undefined {
    return this.#partition.batches.find(offset) ?? this.excerpts.find(offset) ?? withRecord(this.#loaded.next, offset);
  }

  /** Returns the batch that was read for a purpose since the last call. */
  take(purpose: Exclude<Purpose, "next">): JobBatch | undefined {
    const batch = this.#loaded[purpose];
    this.#loaded[purpose] = undefined;
    return batch;
  }

  /** Reads a batch of jobs. With `waitlists`, the jobs in them get excerpts of the batch. */
  load(offset: number, purpose: Purpose, waitlists?: JobWaitlists): void {
    if (this.#loading[purpose]) return;
    this.#loading[purpose] = true;
    const { batches, services, topic, partition } = this.#partition;
    let isAwaited = true;
    const resume = (): void => {
      if (isAwaited) this.#loading[purpose] = false;
      isAwaited = false;
      this.#wake();
    };
    const warn = (why: string): void =>
      services.logger.warn({ topic, partition, offset, why }, "a job could not be read; trying again");
    const fail = (why: string): void => {
      if (this.#isClosed) return;
      warn(why);
      services.clock.after(READ_RETRY_MS, resume);
    };
    // A filter must examine the records in order.
    const stuck = this.outage.mayReorder && purpose !== "filter" ? resume : this.#wake;
    const isStored = batches.storedUntil(offset) > offset;
    (isStored
      ? this.outage.load(offset, { stuck, failed: ({ message }) => warn(message) })
      : batches.load(offset)
    ).then(
      (batch) => {
        if (batch === undefined && this.#group.isUnfinished(offset)) return fail("its record is missing");
        if (batch !== undefined && waitlists !== undefined && !this.#isClosed)
          this.excerpts.missed(batch, offset, waitlists);
        this.#loaded[purpose] = batch;
        resume();
      },
      (thrown: unknown) => fail(toQuireError(thrown).message),
    );
  }

  granted(): void {
    this.#loaded.next = undefined;
    this.#dueReader.granted();
  }

  /** Called every second. With `waitlists`, reads the jobs that will be due soon. */
  tick(waitlists: JobWaitlists | undefined, nowMs: number): void {
    this.#loaded.next = undefined;
    this.excerpts.tick();
    if (waitlists !== undefined) this.#dueReader.tick(waitlists, nowMs);
  }

  close(): void {
    this.#isClosed = true;
    this.outage.close();
    this.#dueReader.close();
    this.excerpts.clear();
  }
}
