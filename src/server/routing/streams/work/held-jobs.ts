import { relayedWorkLimits } from "../../../../base/limits.ts";
import type { LeasedOffsets } from "../../../../core/broker/queues/queues-port.ts";

export interface HeldJobsEvents {
  /** The worker should stop these jobs. */
  revoke(jobs: LeasedOffsets, why: "lost" | "cancelled"): void;
  /** The worker does not run these jobs, but their lease may live. Without a result, it would be renewed for ever. */
  giveBack(jobs: LeasedOffsets, outcome: "release" | "retry"): void;
}

/** `Source` is the link to a leader. */
interface HeldLease<Source> extends LeasedOffsets {
  /**
   * The link whose leader has sent the lease or has reminded the worker of it. Undefined for a lease that the worker
   * has brought along.
   */
  source: Source | undefined;
  /** The time for which `source` has not been the link to the partition's leader. */
  orphanedMs: number;
  /** The number of its jobs that are held. */
  size: number;
}

interface HeldJob<Source> {
  readonly lease: HeldLease<Source>;
  stage: "running" | "cancelled" | "settling";
}

const keyOf = ({ partition, leaseId }: LeasedOffsets): string => `${partition} ${leaseId}`;

/**
 * The jobs that a worker has received, until their results are answered or they are lost. Keeps them in line with what
 * the leaders say.
 */
export class HeldJobs<Source> {
  readonly #events: HeldJobsEvents;
  readonly #leases = new Map<string, HeldLease<Source>>();
  /** By partition and offset. */
  readonly #jobs = new Map<number, Map<number, HeldJob<Source>>>();
  /**
   * The leases that have ended before they arrived, oldest first. They may still arrive on the link to a former leader.
   */
  readonly #unreceived = new Set<string>();

  constructor(events: HeldJobsEvents) {
    this.#events = events;
  }

  /** The jobs without a result. */
  get running(): LeasedOffsets[] {
    return [...this.#leases.values()].map((lease) => this.runningOf(lease)).filter(({ offsets }) => offsets.length > 0);
  }

  runningOf(jobs: LeasedOffsets): LeasedOffsets {
    const { partition, leaseId, offsets } = jobs;
    return {
      partition,
      leaseId,
      offsets: offsets.filter((offset) => (this.#find(jobs, offset)?.stage ?? "settling") !== "settling"),
    };
  }

  has(jobs: LeasedOffsets, offset: number): boolean {
    return this.#find(jobs, offset) !== undefined;
  }

  isCancelled(jobs: LeasedOffsets, offset: number): boolean {
    return this.#find(jobs, offset)?.stage === "cancelled";
  }

  /** Whether the worker has brought the lease along, and no leader has named it yet. */
  isUnconfirmed(jobs: LeasedOffsets): boolean {
    const lease = this.#leases.get(keyOf(jobs));
    return lease !== undefined && lease.source === undefined;
  }

  hasEndedUnreceived(lease: LeasedOffsets): boolean {
    return this.#unreceived.size > 0 && this.#unreceived.delete(keyOf(lease));
  }

  /**
   * A job that is held under an earlier lease is revoked first. That lease was not committed when its leader died, or
   * has ended unnoticed.
   */
  add({ partition, leaseId, offsets }: LeasedOffsets, source: Source | undefined): void {
    const lease: HeldLease<Source> = { partition, leaseId, offsets, source, orphanedMs: 0, size: offsets.length };
    const jobs = this.#jobs.get(partition) ?? new Map<number, HeldJob<Source>>();
    this.#jobs.set(partition, jobs);
    for (const offset of offsets) {
      const earlier = jobs.get(offset)?.lease;
      if (earlier !== undefined) this.#abandon({ partition, leaseId: earlier.leaseId, offsets: [offset] });
      jobs.set(offset, { lease, stage: "running" });
    }
    this.#leases.set(keyOf(lease), lease);
  }

  /** Notes that jobs have a result, and returns the offsets of those that had none before. */
  settling(settled: LeasedOffsets): number[] {
    return settled.offsets.filter((offset) => {
      const job = this.#find(settled, offset);
      if (job === undefined || job.stage === "settling") return false;
      job.stage = "settling";
      return true;
    });
  }

  delete(ended: LeasedOffsets): void {
    for (const offset of ended.offsets) {
      const lease = this.#find(ended, offset)?.lease;
      if (lease === undefined) continue;
      this.#jobs.get(lease.partition)?.delete(offset);
      if (--lease.size === 0) this.#leases.delete(keyOf(lease));
    }
  }

  /** A leader has said which jobs of a lease the worker has. */
  reminded(jobs: LeasedOffsets, source: Source): void {
    const lease = this.#leases.get(keyOf(jobs));
    const unknown = jobs.offsets.filter((offset) => !this.has(jobs, offset));
    if (unknown.length > 0) this.#events.giveBack({ ...jobs, offsets: unknown }, "release");
    if (lease === undefined) return this.#noteUnreceived(jobs);
    lease.source = source;
    const named = new Set(jobs.offsets);
    this.#lose({ ...jobs, offsets: this.runningOf(lease).offsets.filter((offset) => !named.has(offset)) });
  }

  revoked(jobs: LeasedOffsets, why: "lost" | "cancelled"): void {
    if (!this.#leases.has(keyOf(jobs))) return this.#noteUnreceived(jobs);
    if (why === "lost") return void this.#lose(jobs);
    const offsets = jobs.offsets.filter((offset) => {
      const job = this.#find(jobs, offset);
      if (job?.stage !== "running") return false;
      job.stage = "cancelled";
      return true;
    });
    if (offsets.length > 0) this.#events.revoke({ ...jobs, offsets }, "cancelled");
  }

  /**
   * Gives up the jobs of leases that no leader has known of for a whole lease time. Returns whether the leaders know
   * all leases.
   */
  tick(leaseMs: number, sourceOf: (partition: number) => Source | undefined): boolean {
    let areKnown = true;
    for (const lease of [...this.#leases.values()]) {
      const isKnown = lease.source !== undefined && lease.source === sourceOf(lease.partition);
      lease.orphanedMs = isKnown ? 0 : lease.orphanedMs + relayedWorkLimits.tickMs;
      if (lease.orphanedMs > leaseMs) this.#abandon(this.runningOf(lease));
      areKnown &&= isKnown;
    }
    return areKnown;
  }

  #find({ partition, leaseId }: LeasedOffsets, offset: number): HeldJob<Source> | undefined {
    const job = this.#jobs.get(partition)?.get(offset);
    return job?.lease.leaseId === leaseId ? job : undefined;
  }

  /** Returns the jobs that were running. */
  #lose(jobs: LeasedOffsets): LeasedOffsets {
    const running = this.runningOf(jobs);
    this.delete(jobs);
    if (running.offsets.length > 0) this.#events.revoke(running, "lost");
    return running;
  }

  /** Loses jobs although no leader has said so. The worker may have begun them, so their attempt counts. */
  #abandon(jobs: LeasedOffsets): void {
    const running = this.#lose(jobs);
    if (running.offsets.length > 0) this.#events.giveBack(running, "retry");
  }

  #noteUnreceived(lease: LeasedOffsets): void {
    this.#unreceived.add(keyOf(lease));
    if (this.#unreceived.size > relayedWorkLimits.unreceivedLeases)
      this.#unreceived.delete(this.#unreceived.values().next().value as string);
  }
}
