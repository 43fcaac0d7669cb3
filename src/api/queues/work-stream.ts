import { queueSubscription } from "../../base/connections/subscription-log.ts";
import { QuireError } from "../../base/errors.ts";
import { KIB, limits, MIB, queueLimits } from "../../base/limits.ts";
import type { LocalQueue } from "../../core/broker/queues/local-queue.ts";
import type { LeaseDelivery, LeasedOffsets, Settlement, Taker, Verdict } from "../../core/broker/queues/queues-port.ts";
import { answerOf } from "../../server/listener/grpc/answer-of.ts";
import type { BidiHandler, BidiStream } from "../../server/listener/grpc/server-stream.ts";
import { attachWorker } from "../../server/routing/queues/attach-worker.ts";
import type { SettlementResultMessage, WorkOpenMessage, WorkResponse } from "../../wire/generated/messages.ts";
import type { Init } from "../../wire/messages/messages.ts";
import type { SettlementMessage, WorkRequest } from "../../wire/messages/work-messages.ts";
import { type Edge, refused } from "../edge.ts";
import { authorizeStream } from "../security/authorize-step.ts";
import { toWork } from "../security/needs.ts";
import { count, integer, memberIdField, offsetField, partitionNumber, refuseField, required } from "../validate.ts";
import { concurrencyField, descriptionField, leaseMsField, queueIdField, resultFields } from "./queue-fields.ts";
import { resultList, weightOf } from "./result-fields.ts";

/** The worker gets no further jobs while this many bytes wait for it. */
const WAITING_BYTES_MAX = MIB;
/** A message is written at this size, so that it fits into the 4 MiB of gRPC with the next lease. */
const MESSAGE_BYTES = 512 * KIB;
/** No further messages are read while this many settled jobs wait for their commit. */
const SETTLING_MAX = 50_000;
const SETTLEMENTS_PER_MESSAGE = 10_000;
/**
 * Each failed job becomes a step with its own copy of the error, so one message could otherwise become gigabytes of
 * entries.
 */
const OFFSETS_PER_MESSAGE = 100_000;
const OFFSET_BYTES = 10;
const ITEM_BYTES = 40;

class PendingWorkResponse {
  readonly reminders: LeasedOffsets[] = [];
  readonly leases: LeaseDelivery[] = [];
  readonly lost: LeasedOffsets[] = [];
  readonly cancelled: LeasedOffsets[] = [];
  readonly askedBack: LeasedOffsets[] = [];
  readonly results: Init<SettlementResultMessage>[] = [];
  pong = 0;
  waitingPriority: number | undefined;
}

/**
 * A Work stream: the connection of one worker to this broker. What happens in one turn of the event loop is sent as one
 * message.
 */
export class WorkStream implements BidiHandler<WorkRequest>, Taker {
  workerId = "";
  description = "";
  leaseMs: number = queueLimits.leaseMs;
  concurrency: number | undefined;
  readonly #edge: Edge;
  readonly #stream: BidiStream<WorkRequest, Init<WorkResponse>>;
  #queue: LocalQueue | undefined;
  #creditTotal = 0;
  /** The jobs that were sent or are reserved. */
  #used = 0;
  #reservedBytes = 0;
  /** The ping that is not answered yet, or 0. */
  #ping = 0;
  #pending: PendingWorkResponse | undefined;
  #pendingBytes = 0;
  /** The highest waiting priority, as it is and as the worker knows it. -1 for none. */
  #waiting = -1;
  #toldWaiting = -1;
  #settling = 0;
  #isStopped = false;

  constructor(edge: Edge, stream: BidiStream<WorkRequest, Init<WorkResponse>>) {
    this.#edge = edge;
    this.#stream = stream;
    stream.serve(this, WAITING_BYTES_MAX);
  }

  get room(): number {
    const isWritable = this.#stream.writable && this.#reservedBytes + this.#pendingBytes < WAITING_BYTES_MAX;
    const room = isWritable ? Math.max(0, this.#creditTotal - this.#used) : 0;
    const { outflow } = this.#stream;
    if (room === 0 || outflow === undefined) return room;
    // A quota holds jobs back before they are leased, so that other workers can take them.
    return outflow.isOpen() ? Math.min(room, outflow.recordsMax) : 0;
  }

  receive({ open, creditTotal, settlements, ping, leave }: WorkRequest): void {
    if (this.#queue !== undefined && open !== null)
      refuseField("open", "is set again", "set it only in the first message");
    const queue = this.#queue ?? this.#open(required(open, "open"));
    count(settlements, "settlements", 0, SETTLEMENTS_PER_MESSAGE);
    const offsets = settlements.reduce((sum, settlement) => sum + settlement.offsets.length, 0);
    if (offsets > OFFSETS_PER_MESSAGE)
      refuseField(
        "settlements",
        `have ${offsets} offsets`,
        `the limit is ${OFFSETS_PER_MESSAGE}: send several messages`,
      );
    // All settlements are checked first, so that an invalid message changes nothing.
    const checked = settlements.map(parseSettlement);
    if (creditTotal !== undefined) this.#creditTotal = integer(creditTotal, "credit_total", 0, Number.MAX_SAFE_INTEGER);
    checked.forEach((settlement, at) => this.#settle(queue, settlements[at]?.id ?? 0, settlement));
    if (ping !== 0) {
      queue.renew(this.workerId);
      this.#ping = ping;
      this.#answerPing();
    }
    if (creditTotal !== undefined) queue.offer(this);
    this.#readOrPause();
    if (leave) this.#stop(true);
  }

  writable(): void {
    if (this.room > 0) this.#queue?.offer(this);
    this.#readOrPause();
  }

  /**
   * The worker keeps its leases, because grpc-js reports the death of a client and a cancelled call in the same way.
   */
  halfClosed(): void {
    this.#stop(false);
  }

  closed(): void {
    this.#queue?.detach(this, false);
  }

  reserve(jobs: number, bytes: number): void {
    this.#used += jobs;
    this.#reservedBytes += bytes;
    if (jobs > 0) this.#stream.outflow?.sent(jobs, bytes);
    // A reservation may end without a delivery.
    if (jobs < 0) this.#add(0);
    if (jobs < 0 && this.#ping !== 0) void Promise.resolve().then(() => this.#answerPing());
  }

  deliver(lease: LeaseDelivery): void {
    this.#used += lease.offsets.length;
    const idBytes = lease.jobIds.reduce(
      (sum, { length }) => sum + 3 * length,
      (lease.tenants?.length ?? 0) * OFFSET_BYTES,
    );
    if (!this.#isStopped)
      this.#add(
        lease.records.length + idBytes + (3 * lease.offsets.length + lease.expiresMs.length) * OFFSET_BYTES,
      ).leases.push(lease);
  }

  revoke(jobs: LeasedOffsets, why: "lost" | "cancelled"): void {
    this.#add(jobs.offsets.length * OFFSET_BYTES)[why].push(jobs);
  }

  askBack(jobs: LeasedOffsets): void {
    this.#add(jobs.offsets.length * OFFSET_BYTES).askedBack.push(jobs);
  }

  remind(jobs: LeasedOffsets): void {
    this.#add(jobs.offsets.length * OFFSET_BYTES).reminders.push(jobs);
  }

  /** Sends a message only if the worker should move its credit: to this broker, or away from it. */
  waiting(priority: number): void {
    this.#waiting = priority;
    const hasCredit = this.#creditTotal > this.#used;
    if (hasCredit ? priority < 0 && this.#toldWaiting >= 0 : priority > this.#toldWaiting) this.#add(0);
  }

  end(error: QuireError): void {
    this.#flush();
    this.#stream.fail(error);
  }

  #open({ queueId, workerId, description, leaseMs, concurrency }: WorkOpenMessage): LocalQueue {
    this.workerId = memberIdField(workerId, "open.worker_id");
    this.leaseMs = leaseMsField(leaseMs, "open.lease_ms", queueLimits.leaseMs);
    this.description = descriptionField(description, "open.description");
    this.concurrency = concurrencyField(concurrency, "open.concurrency");
    const queue = this.#edge.queues.queue(queueIdField(queueId, "open.queue_id"));
    authorizeStream(this.#stream, toWork, { queueId }, this.#edge);
    this.#stream.list(queueSubscription(queue.info));
    this.#queue = queue;
    attachWorker(queue, this);
    return queue;
  }

  #settle({ info }: LocalQueue, id: number, settlement: Settlement): void {
    const { partition } = settlement;
    const weight = weightOf(settlement);
    const done = (outcome: Verdict | Error): void => {
      this.#settling -= weight;
      if (outcome instanceof Error) {
        const { error, leader } = refused(this.#edge, answerOf(outcome, this.#edge), { topic: info.topic, partition });
        if (id !== 0) this.#add(limits.errorBytes).results.push({ id, error, leader });
      } else if (id !== 0) {
        const { late, lost, settled } = outcome;
        this.#add((late.length + lost.length + settled.length) * OFFSET_BYTES).results.push({
          id,
          late,
          lost,
          settled,
        });
      }
      this.#readOrPause();
      this.#endIfDone();
    };
    this.#settling += weight;
    try {
      this.#edge.queues.dispatcher(info.id, partition).leases.settle(settlement, done, false, this);
    } catch (thrown) {
      if (!(thrown instanceof QuireError)) throw thrown;
      done(thrown);
    }
  }

  /**
   * Another broker gives the credit that it has taken back to other leaders when the pong arrives, so the jobs that
   * wait for their commit go first.
   */
  #answerPing(): void {
    if (
      this.#ping === 0 ||
      (this.#stream.context.forwarded && this.#reservedBytes > 0 && this.#used > this.#creditTotal)
    )
      return;
    this.#add(0).pong = this.#ping;
    this.#ping = 0;
  }

  #stop(hasLeft: boolean): void {
    this.#isStopped = true;
    this.#queue?.detach(this, hasLeft);
    this.#endIfDone();
  }

  #readOrPause(): void {
    this.#stream.read(this.#settling < SETTLING_MAX && this.#stream.waitingBytes < 8 * WAITING_BYTES_MAX);
  }

  #endIfDone(): void {
    if (!this.#isStopped || this.#settling > 0) return;
    this.#flush();
    this.#stream.end();
  }

  /** Returns the next message, to which the caller adds an item of about `bytes`. */
  #add(bytes: number): PendingWorkResponse {
    if (this.#pendingBytes >= MESSAGE_BYTES) this.#flush();
    this.#pendingBytes += ITEM_BYTES + bytes;
    if (this.#pending !== undefined) return this.#pending;
    this.#pending = new PendingWorkResponse();
    // Before the event loop goes on, because a job that waits for the next turn is later by a whole turn.
    // Not `queueMicrotask`, which the fake timers of Jest replace, also for a test cluster.
    void Promise.resolve().then(() => this.#flush());
    return this.#pending;
  }

  #flush(): void {
    const pending = this.#pending;
    if (pending === undefined) return;
    const bytes = this.#pendingBytes;
    this.#pending = undefined;
    this.#pendingBytes = 0;
    this.#toldWaiting = this.#waiting;
    pending.waitingPriority = this.#waiting < 0 ? undefined : this.#waiting;
    this.#stream.write(pending, bytes);
  }
}

function parseSettlement(message: SettlementMessage, at: number): Settlement {
  const field = `settlements[${at}]`;
  count(message.offsets, `${field}.offsets`, 1, queueLimits.jobsAtOnce);
  const offsetsField = `${field}.offsets`;
  for (const offset of message.offsets) offsetField(offset, offsetsField);
  return {
    partition: partitionNumber(message.partition, `${field}.partition`),
    leaseId: integer(message.leaseId, `${field}.lease_id`, 1, Number.MAX_SAFE_INTEGER),
    offsets: message.offsets,
    ...(message.tenant && { tenant: integer(message.tenant, `${field}.tenant`, 1, Number.MAX_SAFE_INTEGER) }),
    ...resultFields(message, field),
    ...resultList(message, field),
  };
}
