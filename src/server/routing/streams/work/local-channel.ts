import { QuireError, toQuireError } from "../../../../base/errors.ts";
import { relayedWorkLimits } from "../../../../base/limits.ts";
import type { LocalQueue } from "../../../../core/broker/queues/local-queue.ts";
import type { LocalQueues } from "../../../../core/broker/queues/local-queues.ts";
import type { LeaseDelivery, LeasedOffsets, Taker, Verdict } from "../../../../core/broker/queues/queues-port.ts";
import { attachWorker } from "../../queues/attach-worker.ts";
import type {
  NumberedSettlement,
  WorkChannel,
  WorkChannelEvents,
  WorkerIdentity,
  WorkOrder,
  WorkReport,
} from "./work-channel.ts";

const NONE: readonly never[] = [];

/** The channel of a worker to the partitions that this broker leads. It encodes and buffers nothing. */
export class LocalChannel implements WorkChannel, Taker {
  readonly workerId: string;
  readonly description: string;
  readonly leaseMs: number;
  readonly concurrency: number | undefined;
  readonly #queueId: number;
  readonly #queues: LocalQueues;
  readonly #events: WorkChannelEvents;
  #queue: LocalQueue | undefined;
  #creditTotal = 0;
  #delivered = 0;
  #reserved = 0;
  #reservedBytes = 0;
  /** The ping that is not answered yet, or 0. */
  #ping = 0;
  #waitingPriority = -1;
  /** Whether the present round of deliveries has had jobs for the worker. */
  #wasServed = false;
  #isClosed = false;

  constructor(queues: LocalQueues, worker: WorkerIdentity, events: WorkChannelEvents) {
    this.workerId = worker.workerId;
    this.description = worker.description;
    this.leaseMs = worker.leaseMs;
    this.concurrency = worker.concurrency;
    this.#queueId = worker.queueId;
    this.#queues = queues;
    this.#events = events;
  }

  get room(): number {
    return this.#reservedBytes < relayedWorkLimits.waitingBytes
      ? Math.max(0, this.#creditTotal - this.#delivered - this.#reserved)
      : 0;
  }

  send({ creditTotal, settlements, ping }: WorkOrder): void {
    const queue = this.#isClosed ? undefined : (this.#queue ?? this.#attach());
    if (queue === undefined) return;
    this.#creditTotal = creditTotal;
    for (const settlement of settlements) this.#settle(settlement);
    if (ping === 0) return queue.offer(this);
    queue.renew(this.workerId);
    this.#ping = ping;
    this.#answerPing();
  }

  close(): void {
    this.#isClosed = true;
    this.#queue?.detach(this, false);
  }

  reserve(jobs: number, bytes: number): void {
    this.#reserved += jobs;
    this.#reservedBytes += bytes;
    if (jobs > 0) this.#wasServed = true;
    // A lease is delivered right after its reservation has ended, or not at all.
    if (jobs < 0) void Promise.resolve().then(() => this.#reservationEnded());
  }

  deliver(lease: LeaseDelivery): void {
    this.#delivered += lease.offsets.length;
    this.#report({ leases: [lease] });
  }

  revoke(jobs: LeasedOffsets, why: "lost" | "cancelled"): void {
    this.#report({ [why]: [jobs] });
  }

  askBack(jobs: LeasedOffsets): void {
    this.#report({ askedBack: [jobs] });
  }

  remind(jobs: LeasedOffsets): void {
    this.#report({ reminders: [jobs] });
  }

  waiting(priority: number): void {
    // A worker without credit learns of a lower priority when it offers some. Otherwise each job would wake all busy
    // workers twice.
    const isNews =
      priority > this.#waitingPriority || (priority < this.#waitingPriority && (this.room > 0 || this.#wasServed));
    this.#wasServed = false;
    if (!isNews) return;
    this.#waitingPriority = priority;
    this.#report({});
  }

  end(error: QuireError): void {
    if (this.#isClosed) return;
    this.close();
    this.#events.ended(error);
  }

  #attach(): LocalQueue | undefined {
    try {
      this.#queue = this.#queues.queue(this.#queueId);
    } catch (thrown) {
      if (!(thrown instanceof QuireError)) throw thrown;
      return void this.end(thrown);
    }
    attachWorker(this.#queue, this);
    return this.#queue;
  }

  #settle(settlement: NumberedSettlement): void {
    const done = (outcome: Verdict | Error): void =>
      this.#report({
        results: [{ id: settlement.id, outcome: outcome instanceof Error ? toQuireError(outcome) : outcome }],
      });
    try {
      this.#queues.dispatcher(this.#queueId, settlement.partition).leases.settle(settlement, done, false, this);
    } catch (thrown) {
      if (!(thrown instanceof QuireError)) throw thrown;
      done(thrown);
    }
  }

  #reservationEnded(): void {
    if (this.room > 0) this.#queue?.offer(this);
    this.#answerPing();
  }

  #answerPing(): void {
    const pong = this.#ping;
    if (pong === 0 || (this.#reserved > 0 && this.#delivered + this.#reserved > this.#creditTotal)) return;
    this.#ping = 0;
    this.#report({ pong });
  }

  #report({
    reminders = NONE,
    leases = NONE,
    lost = NONE,
    cancelled = NONE,
    askedBack = NONE,
    results = NONE,
    pong = 0,
  }: Partial<WorkReport>): void {
    if (!this.#isClosed)
      this.#events.receive({
        reminders,
        leases,
        lost,
        cancelled,
        askedBack,
        results,
        pong,
        waitingPriority: this.#waitingPriority,
      });
  }
}
