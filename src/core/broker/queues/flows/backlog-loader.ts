import { QuireError } from "../../../../base/errors.ts";
import { flowLimits } from "../../../../base/queues/flow-link.ts";
import type { LedQueuePartition } from "../leader/led-partition.ts";
import { type CopiedFlowJob, encodeFlowJobs, rowBytesOf } from "./flow-copy.ts";
import { FlowJob } from "./flow-job.ts";
import type { FlowState } from "./flow-state.ts";
import type { TailJob } from "./flow-steps.ts";
import { FLOW_MESSAGE_BYTES } from "./flows-port.ts";

const JOBS_PER_STEP = 2_000;
/** The tail may have long runs of other or deleted records. */
const OFFSETS_PER_STEP = 20_000;

/**
 * Loads the backlog of a partition in the order of its log, as room becomes free. The source has admitted its flows in
 * this order, so the oldest can finish.
 */
export class BacklogLoader {
  readonly #partition: LedQueuePartition;
  readonly #flows: FlowState;
  #isBusy = false;

  constructor(partition: LedQueuePartition, flows: FlowState) {
    this.#partition = partition;
    this.#flows = flows;
  }

  /** Called every second. */
  tick(): void {
    if (!this.#isBusy && this.#canLoad) void this.#load();
  }

  get #canLoad(): boolean {
    const { state, isLed, services } = this.#partition;
    return (
      state.flowEntries.hasBacklog && this.#flows.bytes < flowLimits.admittedBytes && isLed && services.nowMs() > 0
    );
  }

  async #load(): Promise<void> {
    this.#isBusy = true;
    try {
      while (this.#canLoad)
        await (this.#partition.state.flowEntries.backloggedJobs > 0 ? this.#loadSome() : this.#markSome());
    } catch (thrown) {
      if (!(thrown instanceof QuireError)) throw thrown;
      const { topic, partition, services } = this.#partition;
      services.logger.debug(
        { topic, partition, why: thrown.message },
        "could not load restored flows; trying again later",
      );
    } finally {
      this.#isBusy = false;
    }
  }

  async #markSome(): Promise<void> {
    const { state, batches, writer } = this.#partition;
    const { from = 0, to = 0 } = state.flowEntries.backlog?.tail ?? {};
    const jobs: TailJob[] = [];
    let offset = from;
    for (
      ;
      offset < Math.min(to, from + OFFSETS_PER_STEP) && jobs.length < Math.min(JOBS_PER_STEP, flowLimits.backlogJobs);
      offset++
    ) {
      const batch = await batches.load(offset);
      const job = batch?.job(batch.positionOf(offset));
      if (job?.flow !== undefined && !job.isDuplicate)
        jobs.push([offset, job.priority, job.expiresMs, job.key, job.tenant]);
    }
    await writer.write({ kind: "flow-mark", to: offset, jobs });
  }

  async #loadSome(): Promise<void> {
    const { state, batches, writer, services } = this.#partition;
    const nowMs = services.nowMs();
    const offsets: number[] = [];
    const jobs: CopiedFlowJob[] = [];
    let memoryBytes = this.#flows.bytes;
    let rowBytes = 0;
    for (const offset of state.flowEntries.backlog?.offsets.list(0, JOBS_PER_STEP) ?? []) {
      if (memoryBytes >= flowLimits.admittedBytes || rowBytes >= FLOW_MESSAGE_BYTES / 2) break;
      const batch = await batches.load(offset);
      const { flow: link, jobId = "", dueMs = 0 } = batch?.job(batch.positionOf(offset)) ?? {};
      offsets.push(offset);
      if (link === undefined) continue;
      const job = { offset, link, jobId, dueMs, end: undefined, childEnds: [] };
      jobs.push(job);
      memoryBytes += new FlowJob(offset, link, job).bytes;
      rowBytes += rowBytesOf(job);
    }
    await writer.write({ kind: "flow-load", nowMs, offsets, rows: encodeFlowJobs(jobs).toString("base64") });
  }
}
