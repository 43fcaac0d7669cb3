import { InFlightMap } from "../../base/algorithms/in-flight-map.ts";
import { QuireError } from "../../base/errors.ts";
import type { Clock } from "../../base/ports.ts";
import type { LeasedJobsMessage, LeaseMessage } from "../../wire/generated/messages.ts";
import type { Serializer } from "../shared/serializers.ts";
import type { ChildrenReader } from "./children-reader.ts";
import { HeldLease, type LeaseOwner, type LeaseSource } from "./held-lease.ts";
import type { Job } from "./job.ts";
import type { JobRunner } from "./job-runner.ts";
import { RELEASE, type ResultSender } from "./result-sender.ts";

export interface HeldJobsParts {
  readonly topic: string;
  readonly clock: Clock;
  readonly leaseMs: number;
  readonly serializer: Serializer<unknown>;
  readonly isTransactional: boolean;
  readonly children: ChildrenReader;
  readonly runner: JobRunner;
  readonly results: ResultSender;
  readonly sourceOf: (partition: number) => LeaseSource | undefined;
  readonly onProgress: () => void;
}

/** Most such leases never arrive, so the oldest are forgotten. */
const UNRECEIVED_MAX = 10_000;

const keyOf = (partition: number, leaseId: number): string => `${partition} ${leaseId}`;

/** The leases of one worker. Keeps them in line with what the brokers say about them. */
export class HeldJobs implements LeaseOwner {
  readonly topic: string;
  readonly serializer: Serializer<unknown>;
  readonly isTransactional: boolean;
  readonly #parts: HeldJobsParts;
  readonly #leases = new InFlightMap<string, HeldLease>();
  /**
   * The leases that have ended before the worker received them, oldest first. They may still arrive on the stream of a
   * former leader.
   */
  readonly #unreceived = new Set<string>();
  /** The partitions whose leader has sent reminders since the last check. It may not have come to all leases yet. */
  readonly #reminding = new Set<number>();
  /**
   * The common source of each partition's leases, or "unchecked" if they may differ or be orphaned. Saves
   * `checkOrphans` from visiting every lease.
   */
  readonly #sources = new Map<number, LeaseSource | "unchecked">();
  /** Undefined while the worker has paused no tenant recently. */
  #pauses: TenantPauses | undefined;

  constructor(parts: HeldJobsParts) {
    this.topic = parts.topic;
    this.serializer = parts.serializer;
    this.isTransactional = parts.isTransactional;
    this.#parts = parts;
  }

  /** Gives up all running jobs. */
  interrupt(reason: Error): void {
    for (const lease of [...this.#leases.values()]) {
      for (const stage of lease.stages)
        if (typeof stage === "object") this.#parts.runner.interrupt(lease, stage, reason);
    }
  }

  received(message: LeaseMessage, source: LeaseSource, nowMs: number): void {
    const { runner, results } = this.#parts;
    const { partition, leaseId: id, offsets } = message;
    // A lease that was long on its way may have ended. A later pong would not show it, because the broker may no longer
    // lead the partition.
    if (this.#unreceived.delete(keyOf(partition, id)) || !source.isConfirmed(nowMs))
      return results.release(partition, id, [...offsets]);
    const lease = new HeldLease(message, source, nowMs, this);
    this.#leases.set(keyOf(partition, id), lease);
    this.#noteSource(lease);
    runner.add(lease);
    if (this.#pauses?.prune() === false) this.#pauses = undefined;
    if (this.#pauses !== undefined) this.#releasePaused(lease, this.#pauses);
  }

  /** A leader has said which jobs of a lease the worker has. */
  reminded({ partition, leaseId, offsets }: LeasedJobsMessage, source: LeaseSource): void {
    const lease = this.#leases.get(keyOf(partition, leaseId));
    if (source === this.#parts.sourceOf(partition)) this.#reminding.add(partition);
    // Usually both sides agree. A set of all jobs would delay a failover if there are very many.
    const isAgreed = lease?.hasExactly(offsets) === true;
    const unknown = new Set(isAgreed ? [] : offsets);
    lease?.stages.forEach((stage, position) => {
      if (stage === "ended") return;
      if (!isAgreed && !unknown.delete(lease.offsets[position] as number)) this.#revoke(lease, position, "lost");
      else if (typeof stage === "object" && stage.reportedProgress !== undefined) this.onProgress(stage);
    });
    if (lease === undefined) this.#noteUnreceived(partition, leaseId);
    else {
      lease.source = source;
      this.#noteSource(lease);
    }
    if (unknown.size > 0) this.#parts.results.release(partition, leaseId, [...unknown]);
  }

  revoked({ partition, leaseId, offsets }: LeasedJobsMessage, why: "lost" | "cancelled"): void {
    const revoked = new Set(offsets);
    const lease = this.#leases.get(keyOf(partition, leaseId));
    if (lease === undefined) return this.#noteUnreceived(partition, leaseId);
    lease.offsets.forEach((offset, position) => revoked.has(offset) && this.#revoke(lease, position, why));
  }

  /** Returns the jobs whose handler has not been called. A progress report tells the broker that a job has begun. */
  askedBack({ partition, leaseId, offsets }: LeasedJobsMessage): void {
    const lease = this.#leases.get(keyOf(partition, leaseId));
    if (lease === undefined) return this.#noteUnreceived(partition, leaseId);
    for (const offset of offsets) {
      const position = lease.offsets.indexOf(offset);
      const job = lease.stages[position];
      if (typeof job === "object" && !job.isBeingValidated) this.onProgress(job);
      else this.#revoke(lease, position, "cancelled");
    }
  }

  /**
   * Stops the jobs of leases that no leader has known of for a whole lease time. `elapsedMs` is the time since the last
   * call.
   */
  checkOrphans(elapsedMs: number): void {
    // With few leases, visiting them is cheaper, and forgets the partitions that have none.
    if (this.#leases.size < this.#sources.size || this.#mayHaveOrphans()) {
      this.#sources.clear();
      for (const lease of this.#leases.values()) {
        if (!this.#reminding.has(lease.partition)) this.#checkOrphan(lease, elapsedMs);
        this.#noteSource(lease);
      }
    }
    if (this.#reminding.size > 0) this.#reminding.clear();
  }

  get children(): ChildrenReader {
    return this.#parts.children;
  }

  onProgress(job: Job<unknown>): void {
    this.#parts.results.progress(job);
    this.#parts.onProgress();
  }

  pauseTenant(lease: HeldLease, position: number, pauseTenantMs: number): void {
    const tenant = lease.tenants[position] as number;
    this.#parts.results.pause(lease, position, { tenant, pauseTenantMs });
    this.#pauses ??= new TenantPauses(this.#parts.clock);
    const isKnown = this.#pauses.has(tenant);
    this.#pauses.add(tenant, pauseTenantMs);
    if (!isKnown)
      for (const held of this.#leases.values())
        if (held.firstBuffered >= 0 && held.tenants.includes(tenant)) this.#releasePaused(held, this.#pauses);
    this.#parts.onProgress();
  }

  onEnded({ partition, id }: HeldLease): void {
    this.#leases.delete(keyOf(partition, id));
  }

  #releasePaused(lease: HeldLease, pauses: TenantPauses): void {
    lease.tenants.forEach((tenant, position) => {
      if (lease.stages[position] !== "buffered" || !pauses.has(tenant)) return;
      this.#parts.runner.remove(lease);
      this.#parts.results.add(lease, position, RELEASE);
    });
  }

  #mayHaveOrphans(): boolean {
    for (const [partition, source] of this.#sources) if (source !== this.#parts.sourceOf(partition)) return true;
    return false;
  }

  #checkOrphan(lease: HeldLease, elapsedMs: number): void {
    lease.orphanedMs = lease.source === this.#parts.sourceOf(lease.partition) ? 0 : lease.orphanedMs + elapsedMs;
    if (lease.orphanedMs >= this.#parts.leaseMs)
      lease.offsets.forEach((_, position) => this.#revoke(lease, position, "orphaned"));
  }

  #noteSource({ partition, source, orphanedMs }: HeldLease): void {
    const isCommon = orphanedMs === 0 && (this.#sources.get(partition) ?? source) === source;
    this.#sources.set(partition, isCommon ? source : "unchecked");
  }

  #noteUnreceived(partition: number, leaseId: number): void {
    this.#unreceived.add(keyOf(partition, leaseId));
    if (this.#unreceived.size > UNRECEIVED_MAX)
      this.#unreceived.delete(this.#unreceived.values().next().value as string);
  }

  #revoke(lease: HeldLease, position: number, why: "lost" | "cancelled" | "orphaned"): void {
    const { runner, results, topic } = this.#parts;
    const job = lease.stages[position];
    if (job === "buffered") {
      runner.remove(lease);
      if (why === "lost") lease.end(position);
      else results.add(lease, position, RELEASE);
    }
    if (typeof job !== "object" || job.abortedBy !== undefined) return;
    const { partition, offset } = job;
    const name = `the job at offset ${offset} of ${topic}/${partition}`;
    const details = { partition, offset };
    if (why === "cancelled") job.abort(new QuireError("JOB_CANCELLED", `${name} was cancelled`, { details }));
    else
      job.abort(
        new QuireError(
          "LEASE_LOST",
          `${name} may run elsewhere, because the worker could not renew its lease in time (leaseMs)`,
          { details },
        ),
      );
  }
}

/** By then, all brokers know of a pause, also after a failover. */
const KEPT_MS_MAX = 5_000;

/** The tenants that a worker has just paused. Their jobs may still be on their way to it. */
class TenantPauses {
  readonly #clock: Clock;
  /** Oldest first. `untilMs` is by the wall clock, which a test cluster moves. */
  readonly #pauses = new Map<number, { readonly sinceMs: number; readonly untilMs: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(tenant: number, pauseMs: number): void {
    const untilMs = Math.max(this.#clock.wallMs() + pauseMs, this.#pauses.get(tenant)?.untilMs ?? 0);
    this.#pauses.delete(tenant);
    this.#pauses.set(tenant, { sinceMs: this.#clock.monotonicMs(), untilMs });
  }

  has(tenant: number): boolean {
    const pause = this.#pauses.get(tenant);
    return pause !== undefined && this.#clock.wallMs() < pause.untilMs;
  }

  /** Forgets the old pauses. Returns whether any are left. */
  prune(): boolean {
    for (const [tenant, { sinceMs }] of this.#pauses) {
      if (this.#clock.monotonicMs() - sinceMs < KEPT_MS_MAX) return true;
      this.#pauses.delete(tenant);
    }
    return false;
  }
}
