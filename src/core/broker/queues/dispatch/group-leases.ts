import { LazyMap } from "../../../../base/algorithms/lazy-map.ts";
import { isStrict } from "../../../../base/queues/queue-settings.ts";
import { OffsetSet } from "../../formats/offset-set.ts";
import type { LedQueuePartition } from "../leader/led-partition.ts";
import type { StepOutcome } from "../leader/queue-writer.ts";
import { timeUnknown } from "../queue-services.ts";
import type { Attempt, Settlement, Taker, Verdict } from "../queues-port.ts";
import { DeadlineWatch, deadlineAfter } from "../receipts/deadline-watch.ts";
import { reportedBy } from "../results/reported-by.ts";
import { forEachRun } from "../state/for-each-run.ts";
import type { GroupState } from "../state/group-state.ts";
import type { StepResult } from "../state/group-steps.ts";
import type { Lease } from "../state/lease.ts";
import { LEASES_PER_TERM, leaseId, termOfLease } from "../state/lease-id.ts";
import { type OwnRetries, settingsOfJob } from "../state/own-retries.ts";
import type { GroupStep } from "../state/queue-steps.ts";
import { UNTRIED } from "../state/tried-jobs.ts";
import { rememberedStart, settleWithPause } from "../tenants/tenant-steps.ts";
import type { DispatcherGroup } from "./dispatcher-group.ts";
import { FetchedJobs } from "./fetched-jobs.ts";
import type { JobEvents } from "./job-events.ts";
import type { LeaseDraft } from "./lease-draft.ts";
import { LeaseWatch } from "./lease-watch.ts";
import { reclaimable } from "./reclaimable.ts";
import { Reminders } from "./reminders.ts";
import type { Rules } from "./retry-rules.ts";

export interface GroupLeasesParts {
  readonly partition: LedQueuePartition;
  readonly group: DispatcherGroup;
  readonly state: GroupState;
  readonly policy: { readonly waitlists: "fair" | "fifo"; readonly reclaimsLeases: boolean };
  readonly events: JobEvents;
  readonly results: { readonly isAwaited: boolean };
  /**
   * Called when a lease is applied, with its jobs that were finished before. A key is 0 unless the job had taken it.
   */
  readonly granted: (refused: readonly { readonly key: number; readonly offset: number }[]) => void;
  /** Whether jobs wait for nothing but a worker. */
  readonly mayGrant: () => boolean;
  readonly wake: () => void;
}

export type VerdictOutcome = (outcome: Verdict | Error) => void;

const NONE: readonly number[] = [];
const ACCEPTED: Verdict = { late: NONE, lost: NONE, settled: NONE, cancelled: NONE };
const OVERDUE = {
  outcome: "fail",
  error: "not acknowledged within its invisible time",
  delayMs: 1,
  progress: undefined,
  awaitsResult: true,
} as const;

/** Grants, settles and ends the leases of one group and partition. */
export class GroupLeases {
  /** The jobs whose lease is not applied yet. */
  readonly granting = new OffsetSet();
  /** The progress that workers have reported, by offset. They report it again to a new leader. */
  readonly progress = new LazyMap<number, number>();
  readonly fetched: FetchedJobs;
  readonly #parts: GroupLeasesParts;
  readonly #watch: LeaseWatch;
  readonly #reminders: Reminders;
  /** The leases that are not applied yet, each with the work that waits for it. */
  readonly #proposed = new LazyMap<number, (() => void)[]>();
  /** `Lease.retries` of these leases. */
  readonly #proposedRetries = new LazyMap<number, readonly OwnRetries[]>();
  #deadlines: DeadlineWatch | undefined;
  #count = 0;
  #lateResults = 0;
  /**
   * The number of unapplied steps that return jobs to FIFO waitlists or drain them, and the callers that wait for them.
   */
  #returning = 0;
  #onReturned: (() => void)[] = [];
  /** The deliveries that must follow the last lease that waits for its commit, or they would overtake it. */
  #followers: (() => void)[] | undefined;

  constructor(parts: GroupLeasesParts) {
    this.#parts = parts;
    this.fetched = new FetchedJobs(parts.partition, parts.group, parts.state);
    this.#reminders = new Reminders(parts.partition, parts.group, parts.state);
    this.#watch = new LeaseWatch(parts.partition.services, parts.group.renewals, (worker, id) =>
      this.#whenApplied(id, () => this.#expire(worker, id)),
    );
    for (const { worker, id, leaseMs, deadlines } of parts.state.leases.values()) {
      if (deadlines === undefined) this.#watch.add(worker, id, leaseMs, true);
      else this.deadlines.inherit(id, deadlines);
    }
  }

  get deadlines(): DeadlineWatch {
    const { partition, state } = this.#parts;
    this.#deadlines ??= new DeadlineWatch(partition.services, state, (id, offsets, done) =>
      this.settle(
        { ...OVERDUE, partition: partition.partition, leaseId: id, offsets },
        (outcome) => done(outcome instanceof Error),
        true,
      ),
    );
    return this.#deadlines;
  }

  /** The number of jobs that workers have or are about to get. */
  get running(): number {
    return this.#parts.state.leased.size + this.granting.size;
  }

  /**
   * Whether a success without a lease is not applied yet. No job may be handed out meanwhile, because it may be that
   * one. After a failover, a worker sends such results together with its credit.
   */
  get hasLateResults(): boolean {
    return this.#lateResults > 0;
  }

  /**
   * Whether FIFO waitlists must hand out nothing, because earlier jobs are about to return to their head, or all are
   * about to be discarded.
   */
  get isReturning(): boolean {
    return this.#returning > 0;
  }

  /** The workers that have leases. */
  get workers(): Iterable<string> {
    return this.#watch.workers;
  }

  hasAny(worker: string): boolean {
    return this.#watch.hasAny(worker);
  }

  /** Resolves when `isReturning` has become false. Nothing is handed out meanwhile, so that happens soon. */
  async returned(): Promise<void> {
    if (this.#returning > 0) await new Promise<void>((resolve) => this.#onReturned.push(resolve));
  }

  /** Discards the waiting jobs of a served queue, and returns their number. */
  drain(): Promise<number> {
    return new Promise((resolve, reject) => {
      this.#write({ kind: "drain", group: this.#parts.group.info.id }, true, (outcome) =>
        outcome instanceof Error ? reject(outcome) : resolve(outcome.count),
      );
    });
  }

  /** Ends the leases of a worker as if it had not renewed them. */
  expireAll(worker: string): void {
    this.#watch.expire(worker);
  }

  /** Leases the jobs of a draft, which must be in `granting`. */
  grant(draft: LeaseDraft, taker: Taker, onOutcome?: (refused: number) => void): void {
    const { partition, group } = this.#parts;
    const id = this.#nextId();
    const { workerId: worker, leaseMs, receipts } = taker;
    const deadlines = receipts && { ...deadlineAfter(partition.services, leaseMs), attempt: receipts.attempt };
    // A receipt must be valid at the next leader.
    if (deadlines !== undefined) draft.mustWait = true;
    const waits = isStrict(group.info.settings);
    const isHeldBack = waits || draft.mustWait;
    const deliver = (refused: readonly number[]): void => {
      taker.reserve(-draft.offsets.length, -draft.bytes);
      if (refused.length === draft.offsets.length) return;
      const delivery = draft.takeDelivery(partition.partition, id, refused, partition.services.nowMs());
      partition.services.traffic.sent(partition.replica.replicaSetId, delivery.offsets.length, delivery.records.length);
      if (deadlines !== undefined) this.deadlines.start(id, leaseMs);
      taker.deliver(delivery);
    };
    taker.reserve(draft.offsets.length, draft.bytes);
    this.#proposed.set(id, []);
    const { retries } = draft;
    if (retries !== undefined) this.#proposedRetries.set(id, retries);
    if (deadlines === undefined) this.#watch.add(worker, id, leaseMs, false);
    else this.deadlines.add(id, deadlines.attempt);
    const followers: (() => void)[] | undefined = draft.mustWait ? [] : undefined;
    if (followers !== undefined) this.#followers = followers;
    else if (!waits && this.#followers !== undefined) this.#followers.push(() => deliver(NONE));
    else if (!waits) deliver(NONE);
    const { nowMs, clock } = partition.services;
    const time = group.info.settings.rateMax > 0 && { startMs: nowMs() || clock.wallMs() };
    const tenantStartMs = draft.tenants.length > 0 ? rememberedStart(this.#parts) : undefined;
    const step = {
      kind: "grant",
      group: group.info.id,
      lease: id,
      worker,
      leaseMs,
      retries,
      ...draft.sorted(),
      ...time,
      tenantStartMs,
      deadlines,
    } as const;
    this.#write(step, isHeldBack, (outcome) => {
      const refused = outcome instanceof Error ? draft.offsets : outcome.refused;
      onOutcome?.(refused.length);
      const why = group.retries.revokeReason;
      if (isHeldBack) deliver(refused);
      else if (refused.length > 0 && !(outcome instanceof Error))
        taker.revoke({ partition: partition.partition, leaseId: id, offsets: refused }, why);
      if (this.#followers === followers) this.#followers = undefined;
      if (followers !== undefined) for (const run of followers) run();
      this.#granted(draft, { id, worker }, refused);
    });
  }

  /**
   * Applies a worker's settlement. With its `taker`, progress also reclaims a lease that an earlier leader has not
   * committed, if the policy allows that.
   */
  settle(settlement: Settlement, done: VerdictOutcome, isUrgent: boolean, taker?: Taker): void {
    if (settlement.pauseTenantMs)
      return settleWithPause(this.#parts, settlement, done, (rest, answer) => this.settle(rest, answer, true, taker));
    const { group, state } = this.#parts;
    const { leaseId: lease, offsets, outcome } = settlement;
    this.fetched.settled(settlement);
    if (outcome === "progress" && taker !== undefined && this.#parts.policy.reclaimsLeases)
      this.#reclaim(settlement, taker);
    if (outcome === "progress") return this.#whenApplied(lease, () => done(this.#noteProgress(settlement)));
    const { settings, id } = group.info;
    const isLate = outcome === "done" && !state.leases.has(lease) && !this.#proposed.has(lease);
    // Terms start at 1, so a lease id with term 0 was never issued.
    const mayBeUncommitted = isLate && !isStrict(settings) && termOfLease(lease) > 0;
    const rules = this.#rules();
    // The next attempt would be due in 1970. The worker keeps the lease, and sends the result again.
    if (
      rules.nowMs === 0 &&
      (outcome === "fail" || ((outcome === "retry" || outcome === "release") && settlement.delayMs > 0))
    )
      return done(timeUnknown());
    // Each failed job has a time of its own for the next attempt.
    const parts =
      outcome === "fail"
        ? offsets.map((offset) => [offset])
        : outcome === "retry"
          ? this.#byLastAttempt(offsets, rules)
          : [offsets];
    const sum: StepResult = { count: 0, refused: [], late: [] };
    let left = parts.length;
    const retries =
      outcome === "fail" ? (state.leases.get(lease)?.retries ?? this.#proposedRetries.get(lease)) : undefined;
    const reported = reportedBy(settlement);
    // A worker sends credit with its results. A success waits one turn, to share the entry of the grant that follows.
    // It does not linger, because it may free a key or a permit.
    const joinsGrant = outcome === "done" && !isUrgent && isStrict(settings) && this.#parts.mayGrant();
    if (joinsGrant) this.#parts.partition.services.scheduleDelivery(() => this.#parts.partition.writer.hurry());
    for (const part of parts) {
      const own = retries && { ...rules, settings: settingsOfJob(settings, retries, part[0] ?? 0) };
      const fate = group.retries.fateOf(settlement, state.tried.get(part[0] ?? 0) ?? UNTRIED, own ?? rules);
      const step = {
        kind: "settle",
        group: id,
        lease,
        ...fate,
        ...reported,
        offsets: part,
        ...(mayBeUncommitted && { mayBeUncommitted }),
      } as const;
      if (isLate) this.#lateResults += 1;
      this.#write(
        step,
        isUrgent || isLate || outcome !== "done" || this.#isAwaited(part) || (isStrict(settings) && !joinsGrant),
        (result) => {
          if (isLate && --this.#lateResults === 0) this.#parts.wake();
          if (left === 0) return;
          left = result instanceof Error ? 0 : left - 1;
          if (result instanceof Error) return done(result);
          sum.refused.push(...result.refused);
          sum.late.push(...result.late);
          if (left === 0) done(this.#verdict(lease, sum));
        },
      );
    }
  }

  /** Returns all jobs of a worker that has left. It has settled every job that it has begun. */
  release(worker: string): void {
    for (const lease of this.#watch.leasesOf(worker))
      this.#write({ kind: "settle", group: this.#parts.group.info.id, lease, ending: "released" }, true);
  }

  /** Returns the jobs of an earlier call whose answer the client has not got. */
  releaseAttempt(attempt: Attempt): void {
    const lease = this.#deadlines?.formerLeaseOf(attempt);
    if (lease !== undefined)
      this.#write({ kind: "settle", group: this.#parts.group.info.id, lease, ending: "released" }, true);
  }

  /** Tells a worker which jobs it has. */
  remind(taker: Taker): void {
    for (const id of this.#watch.leasesOf(taker.workerId)) this.#whenApplied(id, () => this.#reminders.add(taker, id));
  }

  ended({ worker, id }: Pick<Lease, "worker" | "id">): void {
    this.#watch.delete(worker, id);
    this.#deadlines?.delete(id);
  }

  close(): void {
    this.#watch.close();
    this.#deadlines?.close();
    this.#reminders.close();
  }

  /** Whether a caller or a parent may wait for the success of these jobs. */
  #isAwaited(offsets: readonly number[]): boolean {
    const { results, partition } = this.#parts;
    const { flows } = partition.state;
    return (
      results.isAwaited ||
      (flows !== undefined && offsets.some((offset) => flows.jobs.get(offset)?.link.parent != null))
    );
  }

  #nextId(): number {
    const { partition, state } = this.#parts;
    for (;;) {
      this.#count = (this.#count + 1) % LEASES_PER_TERM;
      const id = leaseId(partition.term, this.#count);
      if (!state.leases.has(id)) return id;
    }
  }

  #byLastAttempt(offsets: readonly number[], rules: Rules): (readonly number[])[] {
    const { group, state } = this.#parts;
    const { isLastAttempt } = group.retries;
    if (isLastAttempt === undefined) return [offsets];
    const isLast = (offset: number): boolean => isLastAttempt(state.tried.get(offset) ?? UNTRIED, rules);
    if (!offsets.some(isLast)) return [offsets];
    return [offsets.filter(isLast), offsets.filter((offset) => !isLast(offset))].filter(({ length }) => length > 0);
  }

  #reclaim(settlement: Settlement, taker: Taker): void {
    const { partition, group, state } = this.#parts;
    const { leaseId: id } = settlement;
    const jobs = this.#proposed.has(id) ? undefined : reclaimable(settlement, partition, state, this.granting);
    if (jobs === undefined) return;
    const { workerId: worker, leaseMs } = taker;
    for (const offset of jobs.offsets) this.granting.add(offset);
    this.#proposed.set(id, [() => this.#reminders.add(taker, id)]);
    this.#watch.add(worker, id, leaseMs, false);
    this.#write({ kind: "grant", group: group.info.id, lease: id, worker, leaseMs, ...jobs }, true, (outcome) => {
      this.#granted(
        { offsets: jobs.offsets, keyOf: () => 0 },
        { id, worker },
        outcome instanceof Error ? jobs.offsets : outcome.refused,
      );
    });
  }

  #granted(
    draft: { readonly offsets: readonly number[]; keyOf(offset: number): number },
    lease: Pick<Lease, "worker" | "id">,
    refused: readonly number[],
  ): void {
    forEachRun(draft.offsets, (from, to) => this.granting.delete(from, to));
    this.#parts.granted(refused.map((offset) => ({ key: draft.keyOf(offset), offset })));
    if (refused.length === draft.offsets.length) this.ended(lease);
    const waiting = this.#proposed.get(lease.id) ?? [];
    this.#proposed.delete(lease.id);
    this.#proposedRetries.delete(lease.id);
    for (const run of waiting) run();
  }

  #whenApplied(lease: number, run: () => void): void {
    const waiting = this.#proposed.get(lease);
    if (waiting === undefined) run();
    else waiting.push(run);
  }

  #expire(worker: string, id: number): void {
    const { state, group, partition } = this.#parts;
    const offsets = state.leases.get(id)?.jobs.offsets;
    if (offsets === undefined || !partition.isLed) return;
    const rules = this.#rules();
    const isLast = (offset: number): boolean =>
      group.retries.fateOfLost(state.tried.get(offset) ?? UNTRIED, rules).deadReason !== undefined;
    for (const part of [offsets.filter(isLast), offsets.filter((offset) => !isLast(offset))]) {
      if (part.length === 0) continue;
      this.#write(
        {
          kind: "settle",
          group: group.info.id,
          lease: id,
          offsets: part,
          ...group.retries.fateOfLost(state.tried.get(part[0] ?? 0) ?? UNTRIED, rules),
        },
        true,
      );
    }
    group.takerOf(worker)?.revoke({ partition: partition.partition, leaseId: id, offsets }, "lost");
  }

  #noteProgress({ leaseId: id, offsets, progress }: Settlement): Verdict {
    const { state, group, partition, events } = this.#parts;
    const lease = state.leases.get(id);
    // A lease that is no longer watched has ended, although that is not applied yet.
    const isHeld = (offset: number): boolean =>
      lease !== undefined && lease.find(offset) >= 0 && this.#watch.has(lease.worker, id);
    const held = offsets.filter(isHeld);
    if (lease !== undefined && held.length > 0)
      group.renewals.renew(lease.worker, partition.services.clock.monotonicMs());
    for (const offset of progress === undefined ? NONE : held) {
      this.progress.set(offset, progress ?? 0);
      events.add("progress", offset, {
        attempt: (state.tried.get(offset)?.attempts ?? 0) + 1,
        progress: progress ?? 0,
      });
    }
    const verdict = this.#verdict(id, { count: 0, late: [], refused: offsets.filter((offset) => !isHeld(offset)) });
    return { ...verdict, cancelled: held.filter((offset) => state.tried.get(offset)?.isCancelled === true) };
  }

  #verdict(lease: number, { refused, late }: StepResult): Verdict {
    if (refused.length + late.length === 0) return ACCEPTED;
    const { state } = this.#parts;
    const isSettled = (offset: number): boolean => {
      const job = state.tried.get(offset);
      return !state.isUnfinished(offset) || (job?.lastLease === lease && !job.awaitsResult);
    };
    return {
      late,
      lost: refused.filter((offset) => !isSettled(offset)),
      settled: refused.filter(isSettled),
      cancelled: NONE,
    };
  }

  #rules(): Rules {
    const { services } = this.#parts.partition;
    const { settings, amqp } = this.#parts.group.info;
    return { settings, served: amqp?.rules, nowMs: services.nowMs(), random: services.random };
  }

  #write(step: GroupStep, isUrgent: boolean, done?: StepOutcome): void {
    const { writer } = this.#parts.partition;
    const returns =
      step.kind === "drain" || (step.kind === "settle" && step.ending !== "done" && step.deadReason === undefined);
    if (returns && this.#parts.policy.waitlists === "fifo") writer.add(step, this.#whileReturning(done));
    else if (isUrgent) writer.add(step, done);
    else writer.addLater(step, done);
  }

  #whileReturning(done: StepOutcome | undefined): StepOutcome {
    this.#returning += 1;
    return (outcome) => {
      done?.(outcome);
      if (--this.#returning > 0) return;
      this.#parts.wake();
      for (const run of this.#onReturned.splice(0)) run();
    };
  }
}
