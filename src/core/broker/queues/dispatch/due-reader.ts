import { MIB } from "../../../../base/limits.ts";
import type { JobBatch } from "../leader/job-batch.ts";
import type { LedQueuePartition } from "../leader/led-partition.ts";
import type { GroupState } from "../state/group-state.ts";
import { type Excerpts, isExcerptable } from "./excerpts.ts";
import type { JobWaitlists } from "./job-waitlists.ts";

const LEAD_MS = 5_000;
/** If more jobs are due within `LEAD_MS`, or ready already, they wait for workers rather than for reads. */
const JOBS_MAX = 32_768;
/**
 * Records that are too large for an excerpt wait in the cache of batches. One round reads at most this much for them.
 */
const LARGE_BYTES_MAX = 4 * MIB;

/**
 * Reads the records of delayed jobs shortly before they are due, in the order of the log. Otherwise, each read would
 * hold up all due jobs of the partition.
 */
export class DueReader {
  readonly #partition: Pick<LedQueuePartition, "batches" | "services">;
  readonly #group: GroupState;
  readonly #excerpts: Excerpts;
  #isReading = false;
  /** Without room, further reads would only evict records that are needed sooner. They wait until jobs have left. */
  #isFull = false;
  #isClosed = false;

  constructor(partition: Pick<LedQueuePartition, "batches" | "services">, group: GroupState, excerpts: Excerpts) {
    this.#partition = partition;
    this.#group = group;
    this.#excerpts = excerpts;
  }

  /** Called every second. */
  tick(waitlists: JobWaitlists, nowMs: number): void {
    if (this.#isReading || this.#isFull || waitlists.ready > JOBS_MAX) return;
    const offsets = waitlists.delayedUntil(nowMs + LEAD_MS, JOBS_MAX);
    if (offsets.length === 0 || offsets.length === JOBS_MAX) return;
    this.#isReading = true;
    void this.#read(new Float64Array(offsets).sort(), waitlists).finally(() => {
      this.#isReading = false;
    });
  }

  granted(): void {
    this.#isFull = false;
  }

  close(): void {
    this.#isClosed = true;
  }

  async #read(offsets: Float64Array, waitlists: JobWaitlists): Promise<void> {
    let next = 0;
    let largeBytes = 0;
    for (const offset of offsets) {
      if (offset < next || !this.#isMissing(offset)) continue;
      const batch = await this.#load(offset);
      if (batch === undefined || this.#isClosed) return;
      if (isExcerptable(batch, offset)) {
        next = this.#excerpts.add(batch, offset, waitlists);
        this.#isFull = this.#isMissing(offset);
      } else {
        largeBytes += batch.bytes;
        this.#isFull = largeBytes > LARGE_BYTES_MAX;
      }
      if (this.#isFull) return;
    }
  }

  async #load(offset: number): Promise<JobBatch | undefined> {
    const { batches, services } = this.#partition;
    await services.background.turn();
    // The dispatcher reports a failed read when the job is due.
    return this.#isClosed ? undefined : await batches.load(offset).catch(() => undefined);
  }

  #isMissing(offset: number): boolean {
    return !this.#isKept(offset) && this.#group.isWaiting(offset);
  }

  #isKept(offset: number): boolean {
    const { batches, services } = this.#partition;
    return (
      this.#excerpts.find(offset) !== undefined || (!services.cache.isNearlyFull && batches.find(offset) !== undefined)
    );
  }
}
