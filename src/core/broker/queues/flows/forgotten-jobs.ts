import { flowLimits } from "../../../../base/queues/flow-link.ts";
import { OffsetSet } from "../../formats/offset-set.ts";
import type { FlowJob } from "./flow-job.ts";

/**
 * The jobs that a crowded partition has forgotten before `flowLimits.keptMsMin`. Its leader keeps them for that time,
 * because a backup may still need their ends.
 */
export class ForgottenJobs {
  readonly offsets = new OffsetSet();
  /** The newest stamp of an end that was dropped before its time. */
  lostStamp = 0;
  /** Oldest first. */
  readonly #kept = new Map<
    number,
    { readonly job: FlowJob; readonly bytes: number; readonly stamp: number; readonly sinceMs: number }
  >();
  #bytes = 0;

  get(offset: number): FlowJob | undefined {
    return this.#kept.get(offset)?.job;
  }

  /** `stamp` is that of the job's newest end. */
  add(job: FlowJob, { stamp, sinceMs }: { readonly stamp: number; readonly sinceMs: number }): void {
    if (this.#kept.has(job.offset)) return;
    this.#kept.set(job.offset, { job, bytes: job.bytes, stamp, sinceMs });
    this.offsets.add(job.offset);
    this.#bytes += job.bytes;
  }

  sweep(nowMs: number): void {
    for (const [offset, { bytes, stamp, sinceMs }] of this.#kept) {
      const isEarly = nowMs - sinceMs < flowLimits.keptMsMin;
      if (isEarly && this.#bytes <= flowLimits.forgottenBytes) return;
      if (isEarly) this.lostStamp = Math.max(this.lostStamp, stamp);
      this.#kept.delete(offset);
      this.offsets.delete(offset);
      this.#bytes -= bytes;
    }
  }
}
