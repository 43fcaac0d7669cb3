import { type CallContext, maySee } from "../base/call-context.ts";
import { type QuireError, toQuireError } from "../base/errors.ts";
import { limits, MIB, queueLimits } from "../base/limits.ts";
import type {
  ProduceRequest as LocalProduceRequest,
  ProduceResult as LocalProduceResult,
} from "../core/broker/data-plane-port.ts";
import { fullAdmissionFor } from "../core/broker/write/produce-admission.ts";
import { answerOf } from "../server/listener/grpc/answer-of.ts";
import type { BidiHandler, BidiStream } from "../server/listener/grpc/server-stream.ts";
import { OutcomeOrder, type PendingBatch } from "../server/routing/outcome-order.ts";
import { Runs } from "../server/routing/runs.ts";
import { producerIdRefusal } from "../server/security/producer-id-refusal.ts";
import type { Init, ProduceBatch, ProduceRequest, ProduceResponse, ProduceResult } from "../wire/messages/messages.ts";
import { statusBytes, toStatus } from "../wire/status.ts";
import { noteBatch } from "./connections/keyed-writes.ts";
import { type Edge, leaderAfter, selfAsLeader } from "./edge.ts";
import { stepRefusal } from "./security/authorize-step.ts";
import { toProduce } from "./security/needs.ts";
import { acksField, count, integerOr, partitionNumber, required, routedByField, topicName } from "./validate.ts";

/** The maximum number of outcomes in one response, and their approximate maximum total size. */
const RESULTS_PER_RESPONSE = 4_096;
const RESPONSE_BYTES = MIB;
/** While this many outcomes of a stream wait for the client, no more batches of the stream are processed. */
const RESULTS_WAITING_MAX = 2 * RESULTS_PER_RESPONSE;
/** The maximum size of an outcome without its error and the address of the leader. */
const RESULT_BYTES = 72;
const DUPLICATE_BYTES = 32;
const WRITE_BYTES_MAX = MIB;
const TIMEOUT_MS_MAX = 300_000;
const TIMEOUT_MS_DEFAULT = 10_000;

/** @throws QuireError INVALID_FIELD, INVALID_NAME */
function parseProduceBatch(message: ProduceBatch, { forwarded, lane }: CallContext): LocalProduceRequest {
  count(message.jobs, "jobs", 0, queueLimits.jobsPerBatch);
  return {
    topic: topicName(message.topic, "topic"),
    topicId: message.topicId || undefined,
    partition: partitionNumber(message.partition, "partition"),
    routedBy: routedByField(message.routedBy),
    acks: acksField(message.acks, "acks"),
    timeoutMs: integerOr(message.timeoutMs, "timeout_ms", 1, TIMEOUT_MS_MAX, TIMEOUT_MS_DEFAULT),
    batch: required(message.batch, "batch"),
    jobs: message.jobs.length === 0 ? undefined : message.jobs,
    isTransactional: message.transactional,
    // A relayed batch has passed the window of its first broker.
    lane: forwarded ? undefined : lane,
  };
}

/**
 * A Produce stream. The client sends batches, and receives the outcomes of each partition in the order of its batches.
 * The broker stops reading batches from the stream while the batches in progress on the broker reach
 * `produce.inflightBytesMax`, while its lane is behind, or while too many outcomes wait for the client. Outcomes of the
 * same turn of the event loop are sent together.
 */
export class ProduceStream implements BidiHandler<ProduceRequest> {
  readonly #edge: Edge;
  readonly #stream: BidiStream<ProduceRequest, Init<ProduceResponse>>;
  readonly #order: OutcomeOrder<Init<ProduceResult>>;
  readonly #runs = new Runs((topic, partition) => this.#order.hasPending(topic, partition));
  #results: Init<ProduceResult>[] = [];
  #isFlushScheduled = false;
  /**
   * The message whose batches from `next` on are not written yet, because `produce.inflightBytesMax` is reached, the
   * lane is behind, or too many outcomes wait for the client.
   */
  #held: { readonly message: ProduceRequest; readonly receivedMs: number; next: number } | undefined;
  #cancelDrain: (() => void) | undefined;
  #awaitsTurn = false;
  /**
   * The reason why the stream will end after all batches in progress have an outcome. Undefined while the stream
   * continues.
   */
  #ending: "half-closed" | QuireError | undefined;

  constructor(edge: Edge, stream: BidiStream<ProduceRequest, Init<ProduceResponse>>) {
    this.#edge = edge;
    this.#stream = stream;
    this.#order = new OutcomeOrder((result) => this.#answer(result));
    stream.serve(this, WRITE_BYTES_MAX);
  }

  writable(): void {
    if (this.#results.length > 0) this.#scheduleFlush();
  }

  halfClosed(): void {
    this.#end("half-closed");
  }

  shutdown(reason: QuireError): void {
    this.#end(reason);
  }

  closed(): void {
    this.#cancelDrain?.();
    this.#held = undefined;
    this.#results = [];
  }

  receive(message: ProduceRequest): void {
    if (this.#ending !== undefined) return;
    try {
      count(message.batches, "batches", 1, limits.batchRecords);
    } catch (thrown) {
      this.#end(toQuireError(thrown));
      return;
    }
    this.#held = { message, receivedMs: this.#edge.clock.monotonicMs(), next: 0 };
    this.#admit();
  }

  /**
   * Writes the batches of the held message until a limit is reached. After the last batch, continues to read messages.
   */
  #admit(hasTurn = false): void {
    const { dataPlane } = this.#edge;
    const held = this.#held;
    if (held === undefined || this.#stream.hasEnded) return;
    const { batches } = held.message;
    const { lane } = this.#stream.context;
    const first = held.next;
    for (let batch = batches[held.next]; batch !== undefined; batch = batches[held.next]) {
      const full = fullAdmissionFor(dataPlane, batch.batch?.body.length ?? 0);
      if (full !== undefined) {
        this.#stream.read(false);
        this.#cancelDrain = full.onDrain(() => {
          this.#cancelDrain = undefined;
          this.#admit();
        });
        return;
      }
      // The limit also applies within a message, which may contain hundreds of thousands of invalid batches. Each
      // refusal takes a few hundred bytes.
      if (this.#results.length >= RESULTS_WAITING_MAX) return this.#readOrPause();
      const turn = hasTurn && held.next === first ? undefined : turnOf(lane, held.next);
      if (turn !== undefined) return this.#admitAfter(turn);
      held.next += 1;
      this.#produce(batch, held.receivedMs);
    }
    this.#held = undefined;
    this.#readOrPause();
    this.#endIfDone();
  }

  #admitAfter(turn: Promise<void>): void {
    this.#stream.read(false);
    this.#awaitsTurn = true;
    turn
      .then(() => {
        this.#awaitsTurn = false;
        this.#admit(true);
      })
      .catch((thrown: unknown) => this.#stream.fail(thrown));
  }

  #produce(message: ProduceBatch, receivedMs: number): void {
    const pending = this.#order.begin(message.correlationId, message.topic, message.partition);
    let request: LocalProduceRequest;
    try {
      request = parseProduceBatch(message, this.#stream.context);
    } catch (thrown) {
      pending.settle(this.#refusal(pending, toQuireError(thrown)));
      return;
    }
    const { context } = this.#stream;
    const denied =
      stepRefusal(context, toProduce, message, this.#edge) ??
      producerIdRefusal(context, request.batch.producerId, this.#edge.view);
    if (denied !== undefined) {
      pending.settle(this.#refusal(pending, denied));
      return;
    }
    noteBatch(context, message);
    const { recordCount } = request.batch;
    try {
      this.#runs.produce(message.run, request, (run) =>
        this.#edge.dataPlane.produce(run, (outcome) => {
          if (!(outcome instanceof Error)) {
            const { clock, metrics } = this.#edge;
            metrics.produceSeconds.record((clock.monotonicMs() - receivedMs) / 1_000);
            context.subscriptions?.wrote(request.topic, recordCount);
            pending.settle(this.#success(pending, outcome));
            return;
          }
          const error = answerOf(outcome, this.#edge);
          this.#runs.refused(message.run, request, error);
          pending.settle(this.#refusal(pending, error));
        }),
      );
    } catch (thrown) {
      pending.settle(this.#refusal(pending, answerOf(thrown, this.#edge)));
    }
  }

  #success(pending: PendingBatch<Init<ProduceResult>>, result: LocalProduceResult): Init<ProduceResult> {
    const { baseOffset, replicasOnDisk, term, duplicates, participant, appendTimeMs } = result;
    const leader = selfAsLeader(this.#edge.view, term, pending);
    return {
      correlationId: pending.correlationId,
      baseOffset,
      replicasOnDisk,
      leader,
      error: null,
      duplicates,
      participant,
      appendTimeMs,
    };
  }

  #refusal(pending: PendingBatch<Init<ProduceResult>>, error: QuireError): Init<ProduceResult> {
    this.#edge.metrics.refused(error);
    const isHidden = error.reason === "PERMISSION_DENIED" || !maySee(this.#stream.context, "topic", pending.topic);
    return {
      correlationId: pending.correlationId,
      baseOffset: 0,
      replicasOnDisk: 0,
      leader: isHidden ? null : leaderAfter(error, this.#edge.view, pending),
      error: toStatus(error),
    };
  }

  #answer(result: Init<ProduceResult>): void {
    if (this.#stream.hasEnded) return;
    this.#results.push(result);
    // No further outcome can join the response then.
    if (this.#order.underWay === 0 && this.#held === undefined && this.#ending === undefined) this.#flush();
    else this.#scheduleFlush();
  }

  #scheduleFlush(): void {
    if (this.#isFlushScheduled) return;
    this.#isFlushScheduled = true;
    this.#edge.clock.soon(() => {
      this.#isFlushScheduled = false;
      this.#flush();
    });
  }

  #flush(): void {
    while (this.#results.length > 0 && this.#stream.writable) {
      const { count, bytes } = firstOf(this.#results);
      const results = count === this.#results.length ? this.#results : this.#results.slice(0, count);
      this.#results = results === this.#results ? [] : this.#results.slice(count);
      this.#stream.write({ results }, bytes);
    }
    if (this.#held !== undefined && this.#cancelDrain === undefined && !this.#awaitsTurn) this.#admit();
    this.#readOrPause();
    this.#endIfDone();
  }

  #readOrPause(): void {
    this.#stream.read(
      this.#held === undefined && this.#ending === undefined && this.#results.length < RESULTS_WAITING_MAX,
    );
  }

  #end(why: "half-closed" | QuireError): void {
    if (this.#ending !== undefined && why === "half-closed") return;
    this.#ending = why;
    if (why !== "half-closed") this.#refuseHeld(why);
    this.#endIfDone();
  }

  /** Refuses the unwritten batches of the held message, so that the client knows that they were not written. */
  #refuseHeld(error: QuireError): void {
    const held = this.#held;
    this.#held = undefined;
    this.#cancelDrain?.();
    for (const { correlationId, topic, partition } of held?.message.batches.slice(held.next) ?? []) {
      const pending = this.#order.begin(correlationId, topic, partition);
      pending.settle(this.#refusal(pending, error));
    }
  }

  #endIfDone(): void {
    if (this.#ending === undefined || this.#held !== undefined || this.#order.underWay > 0 || this.#results.length > 0)
      return;
    if (this.#ending === "half-closed") this.#stream.end();
    else this.#stream.fail(this.#ending);
  }
}

/** The step of the lane that has delivered a message covers its first batch. */
const turnOf = (lane: CallContext["lane"], position: number): Promise<void> | undefined =>
  lane?.appendBacklog() ?? (position === 0 ? undefined : lane?.pace());

/** Returns how many of the first outcomes fit into one response, and their size. */
function firstOf(results: readonly Init<ProduceResult>[]): { count: number; bytes: number } {
  let bytes = 0;
  let count = 0;
  for (const { error, leader, duplicates } of results) {
    if (count === RESULTS_PER_RESPONSE || bytes >= RESPONSE_BYTES) break;
    bytes +=
      RESULT_BYTES +
      (leader?.address?.length ?? 0) +
      (error == null ? 0 : statusBytes(error)) +
      (duplicates?.length ?? 0) * DUPLICATE_BYTES;
    count += 1;
  }
  return { count, bytes };
}
