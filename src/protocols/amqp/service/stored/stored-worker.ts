import { QuireError } from "../../../../base/errors.ts";
import { limits } from "../../../../base/limits.ts";
import type { Timer } from "../../../../base/ports.ts";
import { isLimited } from "../../../../base/queues/queue-settings.ts";
import type { LeaseDelivery, LeasedOffsets, Outcome } from "../../../../core/broker/queues/queues-port.ts";
import { termOfLease } from "../../../../core/broker/queues/state/lease-id.ts";
import { type Work, type WorkTaker, work } from "../../../../server/routing/streams/work.ts";
import type { SessionCall } from "../../../../server/security/session-call.ts";
import { amqpLimits } from "../../model/amqp-limits.ts";
import { describeObject } from "../../model/amqp-refusals.ts";
import { amqpWorkerId } from "../../model/worker-id.ts";
import type { Delivery, DeliverySource, Disposition } from "../amqp-queue.ts";
import { topicCall } from "../own-call.ts";
import { byLease, HeldDeliveries, type HeldLease, jobsOf } from "./held-deliveries.ts";
import { isGone, type QueueLeaders } from "./queue-leaders.ts";

const OUTCOMES = { ack: "done", requeue: "retry", reject: "deadLetter", release: "release" } as const satisfies Record<
  Disposition,
  Outcome
>;

const RENEWAL_MS = amqpLimits.leaseMs / 3;

const areTransacted = ({ transacted }: HeldLease, offsets: readonly number[]): boolean =>
  offsets.every((offset) => transacted?.has(offset) === true);

/** Results that leave together. Those of one lease share a settlement. */
interface UnsentResults {
  readonly offsets: Map<HeldLease, number[]>;
  readonly answered: Promise<void>;
  readonly resolve: (answered: Promise<void>) => void;
}

/** A consumer or a getter, as its worker sees it. */
export interface WorkerUser {
  readonly description: string;
  readonly room: number;
  /** If true, the leaders get no credit, and send only the messages that are asked for. */
  readonly asksForEach: boolean;
  /** The deliveries may exceed a room that has shrunk. */
  deliver(deliveries: readonly Delivery[]): void;
  /** A leader or a link has changed. */
  relinked(): void;
  /** Called periodically, and after results. */
  holdsNothing(why: "renewal" | "result"): void;
  lost(error: QuireError): void;
  /** The worker has stopped by itself. */
  ended(error: QuireError): void;
}

/**
 * The worker behind a consumer or a getter. It holds the leases of unsettled deliveries, and renews them until it is
 * closed.
 */
export class StoredWorker implements WorkTaker, Omit<DeliverySource, "close"> {
  readonly workerId: string;
  readonly leaseMs: number;
  readonly countsUnreceived = true;
  readonly takesSurplus = true;
  readonly work: Work;
  readonly #queue: QueueLeaders;
  readonly #user: WorkerUser;
  readonly #held = new HeldDeliveries();
  readonly #stop = new AbortController();
  readonly #renewals: Timer;
  readonly #unsent = new Map<Disposition, UnsentResults>();
  /** Present while acknowledgements wait for `#nextAcksMs`. */
  #acksTimer: Timer | undefined;
  #nextAcksMs = 0;
  #newestTerm = 0;
  /** The time since the last periodic renewal, and whether the worker has had a result since. */
  #unrenewedMs = 0;
  #hasSettled = false;
  /** The results that are sent, and have no answer yet. */
  #unanswered = 0;

  /** @throws QuireError QUEUE_NOT_FOUND, NOT_READY */
  constructor(queue: QueueLeaders, user: WorkerUser, call: SessionCall) {
    const { routing } = queue;
    this.#queue = queue;
    this.#user = user;
    this.workerId = amqpWorkerId(routing.view.self, routing.random);
    const isOneOfMany = routing.amqp.temporary.consumers.size >= amqpLimits.shortLeaseConsumers;
    this.leaseMs = isOneOfMany && !user.asksForEach ? amqpLimits.longLeaseMs : amqpLimits.leaseMs;
    const working = topicCall(call, queue.info);
    this.work = work(routing, queue.group, this, {
      ...working,
      // The work outlives the call, because the unsettled deliveries must be requeued then.
      signal: this.signal,
      whenWithdrawn: (needed, withdrawn) =>
        working.whenWithdrawn(needed, (refusal) => {
          // The client has sent these with the permission, and the work is about to refuse all results.
          this.#flushAcks();
          withdrawn(refusal);
        }),
    });
    this.#renewals = routing.clock.every(RENEWAL_MS, () => this.#renew());
  }

  /** Aborted when the worker has stopped. */
  get signal(): AbortSignal {
    return this.#stop.signal;
  }

  get description(): string {
    return this.#user.description.slice(0, limits.topicNameLength);
  }

  get room(): number {
    return this.#user.room;
  }

  get isCongested(): boolean {
    return this.#user.asksForEach || this.#user.room === 0;
  }

  get isHoldingResults(): boolean {
    return this.#acksTimer !== undefined;
  }

  /** Results count until they are answered. A stop gives them little time, and then costs the client's connection. */
  get holdsNothing(): boolean {
    return this.#held.isEmpty && this.#unanswered === 0;
  }

  deliver(lease: LeaseDelivery): void {
    this.#newestTerm = Math.max(this.#newestTerm, termOfLease(lease.leaseId));
    this.#user.deliver(this.#held.add(lease, this.#queue.info));
  }

  /** A cancelled job must still be settled, and AMQP has no way to stop it. */
  revoke(jobs: LeasedOffsets, why: "lost" | "cancelled"): void {
    const lease = this.#held.find(jobs);
    if (why === "lost" && lease !== undefined) this.#lose(lease, this.#held.remove(lease, jobs.offsets));
  }

  /**
   * Reclaims the leases that the former leader may not have committed. This precedes the credit, so the new leader does
   * not hand them out again.
   */
  relinked(): void {
    this.#flushAcks();
    for (const lease of this.#held.all) void this.#send(lease, [...lease.offsets], "progress");
    this.#user.relinked();
  }

  end(error: QuireError): void {
    this.#flushAcks();
    const hasLost = !this.#held.isEmpty && !isGone(error);
    this.#halt();
    if (hasLost) this.#user.lost(error);
    this.#user.ended(error);
  }

  settle(deliveries: readonly Delivery[], disposition: Disposition): Promise<void> {
    const unsent = this.#unsent.get(disposition) ?? this.#collect(disposition);
    byLease(deliveries, unsent.offsets);
    return unsent.answered;
  }

  /** A leader lets acknowledgements linger for up to 150 ms more, or until a renewal follows them. */
  hurry(): void {
    this.#flushAcks();
    this.work.renew();
  }

  /** Resolves when no message is on its way, and the queue has all results. */
  quiet(waitMs: number = amqpLimits.leaveWaitMs): Promise<void> {
    this.hurry();
    return this.work.until("quiet", waitMs);
  }

  progressOf(deliveries: readonly Delivery[]): ReturnType<NonNullable<DeliverySource["progressOf"]>> {
    const { group } = this.#queue.info;
    if (group === undefined || this.#queue.current() === undefined) return [];
    return [...byLease(deliveries)].map(([lease, offsets]) => {
      lease.transacted ??= new Set();
      for (const offset of offsets) lease.transacted.add(offset);
      return { group, partition: lease.partition, lease: lease.leaseId, offsets: jobsOf(lease, offsets).offsets };
    });
  }

  /**
   * Requeues the unsettled deliveries, and resolves when the queue has all results. They are not released, because that
   * would not set `redelivered`. The user must have no room.
   */
  async requeueAll(waitMs?: number): Promise<void> {
    // Results of this turn come first.
    await Promise.resolve();
    this.#flushAcks();
    const requeued = Promise.all(
      this.#held.all.map((lease) => this.#send(lease, this.#held.remove(lease, [...lease.offsets]), "retry")),
    );
    void this.#queue.track(requeued, true);
    await this.quiet(waitMs);
  }

  /** The worker must hold nothing, because its remaining jobs would count as never delivered. */
  async stop(): Promise<void> {
    this.#flushAcks();
    await this.work.close(true);
    this.#halt();
  }

  /** A renewal also tests the link, so only an idle worker uses the whole of a long lease. */
  #renew(): void {
    this.#unrenewedMs += RENEWAL_MS;
    if (this.#hasSettled || !this.#held.isEmpty || this.#unrenewedMs >= this.leaseMs / 3) {
      this.#unrenewedMs = 0;
      this.#hasSettled = false;
      this.work.renew();
    }
    if (this.holdsNothing) this.#user.holdsNothing("renewal");
  }

  #halt(): void {
    this.#renewals.cancel();
    for (const lease of this.#held.all) this.#held.remove(lease, [...lease.offsets]);
    this.#stop.abort(new QuireError("CANCELLED", "the consumer has closed"));
  }

  /**
   * Results leave at the end of the turn. Only a consumer's acknowledgements that follow others closely wait longer,
   * because each turn would otherwise cost a message to the leader and a step in its log.
   */
  #collect(disposition: Disposition): UnsentResults {
    const { clock } = this.#queue.routing;
    const { promise: answered, resolve } = Promise.withResolvers<void>();
    const unsent: UnsentResults = { offsets: new Map(), answered, resolve };
    this.#unsent.set(disposition, unsent);
    void this.#queue.track(answered, disposition === "requeue" || disposition === "release", this);
    const waitMs = disposition === "ack" && this.#mayHoldAcks() ? this.#nextAcksMs - clock.monotonicMs() : 0;
    if (waitMs > 0) this.#acksTimer = clock.after(Math.ceil(waitMs), () => this.#flushAcks());
    else void Promise.resolve().then(() => this.#flush(disposition));
    return unsent;
  }

  /** In a group with an order or a limit, the next message may wait for the acknowledgement. */
  #mayHoldAcks(): boolean {
    const { routing, info } = this.#queue;
    const settings = info.group === undefined ? undefined : routing.queues.view.group(info.group)?.settings;
    return !this.#user.asksForEach && settings !== undefined && !settings.orderByKey && !isLimited(settings);
  }

  #flushAcks(): void {
    if (this.#acksTimer === undefined) return;
    this.#acksTimer.cancel();
    this.#acksTimer = undefined;
    this.#flush("ack");
  }

  #flush(disposition: Disposition): void {
    // No result overtakes an acknowledgement.
    this.#flushAcks();
    const unsent = this.#unsent.get(disposition);
    if (unsent === undefined) return;
    this.#unsent.delete(disposition);
    if (disposition === "ack")
      this.#nextAcksMs = this.#queue.routing.clock.monotonicMs() + amqpLimits.acknowledgementPauseMs;
    const answers = Array.from(unsent.offsets, ([lease, offsets]) =>
      this.#send(lease, this.#held.remove(lease, offsets), OUTCOMES[disposition]),
    );
    unsent.resolve(
      Promise.all(answers).then(() => {
        if (this.holdsNothing) this.#user.holdsNothing("result");
      }),
    );
  }

  async #send(lease: HeldLease, offsets: readonly number[], outcome: Outcome): Promise<void> {
    if (offsets.length === 0) return;
    this.#hasSettled = true;
    // A message that is back in the queue needs no requeue.
    const mustCount = outcome === "done" || outcome === "deadLetter";
    this.#unanswered += 1;
    try {
      const { lost } = await this.work.settle({
        ...jobsOf(lease, offsets),
        outcome,
        error: "",
        delayMs: 0,
        progress: undefined,
      });
      if (mustCount) this.#lose(lease, lost);
    } catch (thrown) {
      if (!(thrown instanceof QuireError)) throw thrown;
      // The work has ended, so the message may return. A close-ok must not hide that.
      const isDeleted =
        isGone(thrown.cause instanceof QuireError ? thrown.cause : thrown) || this.#queue.current() === undefined;
      if (mustCount && !isDeleted && !areTransacted(lease, offsets)) this.#user.lost(thrown);
    } finally {
      this.#unanswered -= 1;
    }
  }

  /**
   * A lease that a failover has lost closes no channel. Its messages are delivered again as `redelivered`, and a result
   * for them changes nothing. The check is deferred, because a job is revoked just before it arrives under a lease of
   * the next leader.
   */
  #lose(lease: HeldLease, offsets: readonly number[]): void {
    if (areTransacted(lease, offsets)) return;
    const { partition, leaseId } = lease;
    void Promise.resolve().then(() => {
      const { routing, info } = this.#queue;
      const replicaSetId = routing.view.partition({ topic: info.topic, partition })?.replicaSetId;
      const term = replicaSetId === undefined ? undefined : routing.view.leader(replicaSetId)?.term;
      if (this.signal.aborted || term === undefined || termOfLease(leaseId) < Math.max(term, this.#newestTerm)) return;
      const message =
        `${describeObject("queue", info)} has taken back unacknowledged messages, ` +
        `because its leader did not reach broker ${routing.view.self}`;
      this.#user.lost(new QuireError("LEASE_LOST", `${message}; open a new channel`));
    });
  }
}
