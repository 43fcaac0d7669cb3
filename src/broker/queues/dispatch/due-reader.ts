import type { LedQueuePartition } from "../leader/led-partition.js";
import type { GroupState } from "../state/group-state.js";
import type { Excerpts } from "./excerpts.js";
import type { JobLanes } from "./job-lanes.js";

const LEAD_MS = 5_000;
/** If more jobs are due within `LEAD_MS`, or ready already, they wait for workers rather than for reads. */
const JOBS_MAX = 32_768;

/** Reads the records of delayed jobs shortly before they are due, in the order of the log. Otherwise, each read would hold up all due jobs of the partition. */
export class DueReader {
  readonly #partition: Pick<LedQueuePartition, "batches" | "services">;
  readonly #group: GroupState;
  readonly #excerpts: Excerpts;
  #isReading = false;
  #isClosed = false;

  constructor(partition: Pick<LedQueuePartition, "batches" | "services">, group: GroupState, excerpts: Excerpts) {
    this.#partition = partition;
    this.#group = group;
    this.#excerpts = excerpts;
  }

  /** Called every second. */
  tick(lanes: JobLanes, nowMs: number): void {
    if (this.#isReading || lanes.ready > JOBS_MAX) return;
    const offsets = lanes.delayedUntil(nowMs + LEAD_MS, JOBS_MAX);
    if (offsets.length === 0 || offsets.length === JOBS_MAX) return;
    this.#isReading = true;
    void this.#read(Float64Array.from(offsets).sort(), lanes).finally(() => {
      this.#isReading = false;
    });
  }

  close(): void {
    this.#isClosed = true;
  }

  async #read(offsets: Float64Array, lanes: JobLanes): Promise<void> {
    const { batches, services } = this.#partition;
    let next = 0;
    for (const offset of offsets) {
      if (offset < next || this.#isKept(offset) || !this.#group.isWaiting(offset)) continue;
      // The dispatcher reports a failed read when the job is due.
      const batch = await batches.load(offset).catch(() => undefined);
      if (batch === undefined || this.#isClosed) return;
      next = this.#excerpts.add(batch, offset, lanes);
      // Without room, further reads would only evict records that are needed sooner.
      if (!this.#isKept(offset) && this.#group.isWaiting(offset)) return;
      await new Promise<void>((resolve) => services.clock.soon(resolve));
      if (this.#isClosed) return;
    }
  }

  #isKept(offset: number): boolean {
    const { batches, services } = this.#partition;
    return this.#excerpts.find(offset) !== undefined || (!services.cache.isNearlyFull && batches.find(offset) !== undefined);
  }
}
