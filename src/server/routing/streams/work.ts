import type { Permission } from "../../../base/access/access.ts";
import { queueSubscription } from "../../../base/connections/subscription-log.ts";
import { QuireError, toQuireError } from "../../../base/errors.ts";
import { relayedWorkLimits } from "../../../base/limits.ts";
import { onAbort } from "../../../base/on-abort.ts";
import type { Timer } from "../../../base/ports.ts";
import { partitionNotFound, queueNotFound } from "../../../base/refusals.ts";
import type { Lane } from "../../../base/scheduler/scheduler.ts";
import type {
  LeaseDelivery,
  LeasedOffsets,
  Outcome,
  Settlement,
  Taker,
  Verdict,
} from "../../../core/broker/queues/queues-port.ts";
import type { QueueGroupInfo } from "../../../core/cluster/queue-info.ts";
import type { ViewChange } from "../../../core/cluster/view.ts";
import type { CallOutflow, SessionCall } from "../../security/session-call.ts";
import { toTouchCompanionGroup, toUseOwnedGroup } from "../owner-permissions.ts";
import { checkReady } from "../topics.ts";
import { HeldJobs } from "./work/held-jobs.ts";
import { type Answer, Settlements } from "./work/settlements.ts";
import type { WorkReport } from "./work/work-channel.ts";
import type { WorkLink } from "./work/work-link.ts";
import { WorkLinks, type WorkRouting } from "./work/work-links.ts";

/**
 * A worker as its protocol presents it. It gets no more jobs than its `room`. `end` is called at most once, and nothing
 * is called after it or after `close`.
 */
export interface WorkTaker
  extends Pick<
    Taker,
    "workerId" | "description" | "leaseMs" | "concurrency" | "room" | "deliver" | "revoke" | "askBack" | "end"
  > {
  /** Whether the client reads too slowly. It then gets only the jobs that are on their way already. */
  readonly isCongested?: boolean;
  /**
   * Whether the worker is about to settle some jobs. More credit then waits for that message, as long as the leader
   * has most of its credit left.
   */
  readonly isHoldingResults?: boolean;
  /**
   * Whether the worker also takes the jobs that were on their way when its room shrank. Releasing them would let later
   * ones overtake them.
   */
  readonly takesSurplus?: boolean;
  /**
   * Whether a job that was lost on its way counts as an attempt. Later jobs may pass it, so an ordered consumer must
   * not take it for a first delivery.
   */
  readonly countsUnreceived?: boolean;
  /**
   * The jobs that the worker still has from an earlier connection with the same id, each lease and job once. Its other
   * jobs are released.
   */
  readonly held?: readonly LeasedOffsets[];
  /**
   * A link was opened, or a partition has a new leader. Settlements that are made now reach the leader before any
   * credit.
   */
  relinked?(): void;
}

export interface Work {
  /** Must be called when the taker's `room` or `isCongested` has changed, other than by a delivery. */
  offer(): void;
  /**
   * Renews the worker's leases. Must be called about three times per `leaseMs` while the client lives. Without it, the
   * worker gets no jobs, and loses its own.
   */
  renew(): void;
  /**
   * Resolves when the result is committed, at whichever broker leads the partition by then. The caller limits the
   * settlements that wait.
   *
   * @throws QuireError PARTITION_NOT_FOUND; WRITE_OUTCOME_UNKNOWN or the error of `end` if the work ends first
   */
  settle(settlement: Settlement): Promise<Verdict>;
  /**
   * Takes no further jobs, and resolves when the pending settlements are answered or given up. If the worker `hasLeft`,
   * its unsettled jobs are released as not begun. Otherwise it keeps them until their leases end. The end of the call
   * closes the work in the second way.
   */
  close(hasLeft: boolean): Promise<void>;
  /**
   * Resolves when the work is `linked` to every leader, or is `quiet`: no job is on its way and every result is
   * answered. Also resolves after `waitMs`, and when the work has ended.
   */
  until(state: "linked" | "quiet", waitMs: number): Promise<void>;
}

export const toWork = (topic: string, group: string): Permission[] => [
  { operation: "read", resource: "group", name: group },
  { operation: "read", resource: "topic", name: topic },
  ...toTouchCompanionGroup({ topic, name: group }),
];

/**
 * Attaches a worker to every broker that leads a partition of the group, and follows the leaders. The taker ends with
 * PERMISSION_DENIED, GROUP_NOT_FOUND, MEMBER_FENCED if its id connects again, or NOT_READY if this broker is cut off.
 * It is not called before this function returns.
 *
 * @throws QuireError NOT_READY
 */
export function work(routing: WorkRouting, group: QueueGroupInfo, taker: WorkTaker, call: SessionCall): Work {
  checkReady(routing.view);
  return new RelayedWork(routing, group, taker, call);
}

const NONE: readonly number[] = [];

class RelayedWork implements Work {
  readonly #routing: WorkRouting;
  readonly #group: QueueGroupInfo;
  readonly #taker: WorkTaker;
  readonly #outflow: CallOutflow;
  readonly #lane: Lane;
  readonly #links: WorkLinks;
  readonly #held: HeldJobs<WorkLink>;
  readonly #settlements: Settlements;
  readonly #cleanUps: (() => void)[] = [];
  /** A worker that is `detaching` opens no link, which would fence its next connection. */
  #phase: "admitting" | "working" | "leaving" | "detaching" | "closed" = "admitting";
  #failure: QuireError | undefined;
  #isFlushScheduled = false;
  /** The time at which the links must be compared with the leaders. */
  #followMs = 0;
  #alarm: { readonly atMs: number; readonly timer: Timer } | undefined;
  /** Undefined while the work is at rest. Thousands of idle workers then cost only their renewals. */
  #ticks: Timer | undefined;
  readonly #waiters = new Map<() => void, "linked" | "quiet">();
  #cutOffMs = 0;
  #renewedMs: number;

  constructor(routing: WorkRouting, group: QueueGroupInfo, taker: WorkTaker, call: SessionCall) {
    this.#routing = routing;
    this.#group = group;
    this.#taker = taker;
    this.#lane = routing.scheduler.of(call);
    this.#renewedMs = routing.clock.monotonicMs();
    this.#outflow = call.outflow(() => this.offer());
    const worker = {
      queueId: group.id,
      workerId: taker.workerId,
      description: taker.description,
      leaseMs: taker.leaseMs,
      concurrency: taker.concurrency,
    };
    this.#links = new WorkLinks(routing, group.topic, worker, {
      receive: (link, report) => this.#receive(link, report),
      broken: () => this.#follow(),
      relinked: () => this.#isOpen() && taker.relinked?.(),
      refused: (error) => this.#fail(error),
    });
    this.#settlements = new Settlements((partition) => this.#links.toLeader(partition));
    this.#held = new HeldJobs({
      revoke: (jobs, why) => this.#isOpen() && taker.revoke(jobs, why),
      giveBack: (jobs, outcome) => {
        // The worker may run these jobs through its next connection.
        if (this.#phase !== "detaching") this.#giveBack(jobs, taker.countsUnreceived === true ? "retry" : outcome);
      },
    });
    // The result for a partition that does not exist would wait for its leader for ever.
    const partitions = routing.view.topic(group.topic)?.partitions ?? 0;
    for (const jobs of taker.held ?? []) if (jobs.partition < partitions) this.#held.add(jobs, undefined);
    this.#admit(call);
  }

  offer(): void {
    if (this.#isFlushScheduled) return;
    this.#isFlushScheduled = true;
    this.#routing.clock.soon(() =>
      this.#lane.run(() => {
        this.#isFlushScheduled = false;
        this.#flush();
      }),
    );
  }

  renew(): void {
    this.#renewedMs = this.#routing.clock.monotonicMs();
    this.#links.renew();
    this.offer();
  }

  settle(settlement: Settlement): Promise<Verdict> {
    return new Promise((resolve, reject) => {
      this.#checkSettlement(settlement);
      const isProgress = settlement.outcome === "progress";
      // The former connection of a returning worker may have passed the same result on.
      const mayBeRepeat = this.#held.isUnconfirmed(settlement);
      const own = isProgress ? NONE : this.#held.settling(settlement);
      this.#settlements.add(settlement, (outcome, isRepeat) => {
        if (outcome instanceof QuireError) reject(outcome);
        else resolve(this.#verdict(settlement, outcome, isRepeat || mayBeRepeat ? own : NONE));
        this.#held.delete({ ...settlement, offsets: own });
      });
      this.offer();
    });
  }

  close(hasLeft: boolean): Promise<void> {
    if (this.#phase === "admitting") this.#finish();
    if (this.#phase === "working") {
      this.#phase = hasLeft ? "leaving" : "detaching";
      if (hasLeft) for (const jobs of this.#held.running) this.#giveBack(jobs, "release");
      const timer = this.#routing.clock.after(relayedWorkLimits.closeMs, () => this.#finish());
      this.#cleanUps.push(() => timer.cancel());
      this.offer();
    }
    return new Promise((resolve) => (this.#phase === "closed" ? resolve() : this.#cleanUps.push(resolve)));
  }

  until(state: "linked" | "quiet", waitMs: number): Promise<void> {
    if (this.#phase === "closed" || (state === "linked" && this.#links.isLinked)) return Promise.resolve();
    return new Promise((resolve) => {
      const end = (): void => {
        timer.cancel();
        this.#waiters.delete(end);
        resolve();
      };
      const timer = this.#routing.clock.after(waitMs, end);
      this.#waiters.set(end, state);
      this.offer();
    });
  }

  #isQuiet(): boolean {
    return this.#settlements.isIdle && this.#links.isQuiet;
  }

  #isOpen(): boolean {
    return this.#phase === "admitting" || this.#phase === "working";
  }

  #admit(call: SessionCall): void {
    const needed = [...toWork(this.#group.topic, this.#group.name), ...toUseOwnedGroup(this.#group)];
    const begin = (): void => {
      if (this.#phase !== "admitting") return;
      if (call.signal.aborted) return this.#finish();
      this.#phase = "working";
      this.#cleanUps.push(
        this.#routing.view.watch((change) => this.#viewChanged(change), this.#group.topic),
        call.whenWithdrawn(needed, (refusal) => this.#withdrawn(refusal)),
        onAbort(call.signal, () => void this.close(false)),
      );
      const unlist = call.subscriptions?.hold(queueSubscription(this.#group));
      if (unlist !== undefined) this.#cleanUps.push(unlist);
      this.offer();
    };
    const admitted = call.require(needed);
    if (admitted === undefined) begin();
    else admitted.then(begin, (thrown: unknown) => this.#fail(toQuireError(thrown)));
  }

  /** The results that were sent with the permission still count. */
  #withdrawn(refusal: QuireError): void {
    if (!this.#isOpen()) return;
    this.#failure = refusal;
    void this.close(false);
    this.#taker.end(refusal);
  }

  #fail(error: QuireError): void {
    const wasOpen = this.#isOpen();
    this.#failure ??= error;
    this.#finish();
    if (wasOpen) this.#taker.end(error);
  }

  #finish(): void {
    if (this.#phase === "closed") return;
    this.#phase = "closed";
    this.#alarm?.timer.cancel();
    this.#ticks?.cancel();
    this.#outflow.close();
    this.#links.close();
    const message = "the worker has ended before a leader answered its result, which may count or not";
    this.#settlements.close(
      new QuireError("WRITE_OUTCOME_UNKNOWN", message, { details: { topic: this.#group.topic }, cause: this.#failure }),
    );
    for (const cleanUp of [...this.#cleanUps.splice(0), ...this.#waiters.keys()]) cleanUp();
  }

  #checkSettlement(settlement: Settlement): void {
    if (!this.#isOpen()) throw this.#failure ?? new QuireError("CANCELLED", "the worker has closed");
    const { topic } = this.#group;
    const { partition, offsets } = settlement;
    const partitions = this.#routing.view.topic(topic)?.partitions ?? 0;
    // A leader may send the jobs of a new partition before this broker knows it.
    if (partition < partitions || this.#held.has(settlement, offsets[0] ?? 0)) return;
    throw partitionNotFound(topic, partition, partitions);
  }

  /**
   * A leader refuses the repetition of a result as `settled`. For the `repeated` jobs, that is the answer to the first
   * attempt, unless they were lost since.
   */
  #verdict(jobs: Settlement, { late, lost, settled }: Answer, repeated: readonly number[]): Verdict {
    const accepted = new Set(settled.length === 0 ? NONE : repeated.filter((offset) => this.#held.has(jobs, offset)));
    const cancelled =
      jobs.outcome === "progress" ? jobs.offsets.filter((offset) => this.#held.isCancelled(jobs, offset)) : NONE;
    return { late, lost, settled: settled.filter((offset) => !accepted.has(offset)), cancelled };
  }

  #giveBack({ partition, leaseId, offsets }: LeasedOffsets, outcome: Outcome): void {
    this.#settlements.add(
      { partition, leaseId, offsets, outcome, error: "", delayMs: 0, progress: undefined },
      () => {},
    );
  }

  #receive(link: WorkLink, { reminders, leases, lost, cancelled, askedBack, results }: WorkReport): void {
    for (const jobs of reminders) this.#held.reminded(jobs, link);
    for (const lease of leases) this.#received(link, lease);
    for (const jobs of lost) this.#held.revoked(jobs, "lost");
    for (const jobs of cancelled) this.#held.revoked(jobs, "cancelled");
    for (const jobs of askedBack) this.#askBack(jobs);
    for (const result of results) this.#settlements.answered(result);
    this.offer();
  }

  #askBack(jobs: LeasedOffsets): void {
    const running = this.#held.runningOf(jobs);
    if (running.offsets.length > 0 && this.#isOpen()) this.#taker.askBack?.(running);
  }

  #received(link: WorkLink, lease: LeaseDelivery): void {
    const taker = this.#taker;
    const nowMs = this.#routing.clock.monotonicMs();
    // A lease that was long on its way may have ended. One of an overdue leader may find its room taken.
    const isValid = !this.#held.hasEndedUnreceived(lease) && link.isConfirmed(nowMs);
    const isRefused =
      taker.takesSurplus === true ? !this.#isOpen() : !this.#isOpen() || lease.offsets.length > taker.room;
    if (!isValid || isRefused)
      return this.#giveBack(lease, !isValid && taker.countsUnreceived === true ? "retry" : "release");
    this.#held.add(lease, link);
    this.#links.served(link, lease);
    this.#outflow.sent(lease.offsets.length, lease.records.length);
    taker.deliver(lease);
    // This broker's own partitions would use all their credit before the next flush.
    if (taker.isCongested === true && link.credit > 0) this.#flush();
  }

  #viewChanged({ all, topics, leaders }: ViewChange): void {
    const { view, queues } = this.#routing;
    const { topic, id } = this.#group;
    const hasMoved = (): boolean =>
      view.topic(topic)?.assignments.some(({ replicaSetId }) => leaders.has(replicaSetId)) !== false;
    if (this.#ticks !== undefined || all || topics.has(topic) || queues.view.isDeleted(id) || hasMoved())
      this.#follow();
  }

  #follow(): void {
    this.#followMs = 0;
    this.offer();
  }

  #flush(): void {
    if (this.#phase === "admitting" || this.#phase === "closed") return;
    const nowMs = this.#routing.clock.monotonicMs();
    this.#ticks ??= this.#routing.clock.every(relayedWorkLimits.tickMs, () => this.#tick());
    if (nowMs >= this.#followMs) {
      if (this.#routing.queues.view.isDeleted(this.#group.id))
        return this.#fail(queueNotFound(this.#group.topic, this.#group.name));
      this.#followMs = this.#phase === "detaching" ? Number.POSITIVE_INFINITY : this.#links.follow(nowMs);
      this.#settlements.retry();
    }
    const retryMs = this.#settlements.flush(nowMs);
    const divideMs = this.#links.flush(this.#room(nowMs), nowMs, this.#taker.isHoldingResults === true);
    if (!this.#isOpen() && this.#isQuiet()) return this.#finish();
    for (const [end, state] of this.#waiters) if (state === "linked" ? this.#links.isLinked : this.#isQuiet()) end();
    this.#wakeAt(Math.min(this.#followMs, retryMs, divideMs), nowMs);
  }

  #room(nowMs: number): number {
    const taker = this.#taker;
    // Each recall of credit renews the leases, so a worker that has stopped renewing must have no credit to move.
    const isAlive = this.#phase === "working" && nowMs < this.#renewedMs + taker.leaseMs;
    const room = isAlive && taker.isCongested !== true ? taker.room : 0;
    // A quota holds jobs back before they are leased, so that other workers can take them.
    return room > 0 && this.#outflow.isOpen() ? Math.min(room, this.#outflow.recordsMax) : 0;
  }

  #wakeAt(atMs: number, nowMs: number): void {
    if (atMs >= (this.#alarm?.atMs ?? Number.POSITIVE_INFINITY)) return;
    this.#alarm?.timer.cancel();
    const timer = this.#routing.clock.after(Math.max(1, Math.ceil(atMs - nowMs)), () => {
      this.#alarm = undefined;
      this.offer();
    });
    this.#alarm = { atMs, timer };
  }

  #rest(nowMs: number): void {
    this.#ticks?.cancel();
    this.#ticks = undefined;
    // A worker that has not renewed by then must lose its credit.
    const endMs = this.#renewedMs + this.#taker.leaseMs;
    if (endMs > nowMs) this.#wakeAt(endMs, nowMs);
    else if (!this.#links.isQuiet) this.offer();
  }

  #tick(): void {
    const { view, clock } = this.#routing;
    this.#links.tick();
    const areLeasesKnown = this.#held.tick(this.#taker.leaseMs, (partition) => this.#links.toLeader(partition));
    const isCutOff = view.controller === undefined && !this.#links.hasLeader(clock.monotonicMs());
    this.#cutOffMs = isCutOff ? this.#cutOffMs + relayedWorkLimits.tickMs : 0;
    if (!isCutOff && areLeasesKnown && this.#settlements.isIdle && this.#links.isAtRest)
      return this.#rest(clock.monotonicMs());
    if (this.#cutOffMs < relayedWorkLimits.cutOffMs) return this.#follow();
    this.#fail(
      new QuireError(
        "NOT_READY",
        `broker ${view.self} reaches no leader of ${this.#group.topic}; connect to another broker`,
        { retryAfterMs: 100 },
      ),
    );
  }
}
