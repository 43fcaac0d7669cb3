import { hostOf } from "../../../../base/address.ts";
import { InvariantError } from "../../../../base/assert.ts";
import { keyedWrites } from "../../../../base/connections/subscription-log.ts";
import { QuireError, toQuireError } from "../../../../base/errors.ts";
import type { AcksName } from "../../../../base/records/record-batch.ts";
import { sizeLimitsOf } from "../../../../base/topics/size-limits.ts";
import type { ProduceResult } from "../../../../core/broker/data-plane-port.ts";
import { fullAdmissionFor } from "../../../../core/broker/write/produce-admission.ts";
import type { TopicSettings } from "../../../../core/cluster/view.ts";
import { EdgeMetrics } from "../../../../server/routing/edge-metrics.ts";
import { isMissing } from "../../../../server/routing/topic-lookup.ts";
import { producerIdRefusal } from "../../../../server/security/producer-id-refusal.ts";
import { limitFailureLog, type ReportFailure } from "../../../../wire/tls/failure-log.ts";
import { ErrorCode } from "../../protocol/error-codes.ts";
import type { PartitionResult, ProduceRequest, ProduceResponse } from "../../protocol/produce.ts";
import { FromMessageSets, isMessageSet } from "../message-sets/from-message-sets.ts";
import { LargestTimestamps } from "../records/largest-timestamps.ts";
import { type OfferedKafkaBatch, offerKafkaBatch } from "../records/offer-kafka-batch.ts";
import { otherCompressionFor, Recompressor } from "../records/recompressor.ts";
import type { KafkaCall, KafkaEdge } from "../server/api.ts";
import { produceTransactional } from "../transactions/produce-transactional.ts";
import { produceErrorCode } from "./produce-error-code.ts";
import { topicRefusal } from "./topic-refusal.ts";

const ACKS: ReadonlyMap<number, AcksName> = new Map([
  [-1, "quorum"],
  [0, "none"],
  [1, "leader"],
]);
const TIMEOUT_MS_MAX = 300_000;
const TIMEOUT_MS_DEFAULT = 30_000;
const NO_RECORDS = Buffer.alloc(0);
/**
 * Most clients do not show the text that explains these refusals. With acks=0, all refusals are logged, because the
 * client learns nothing.
 */
const LOGGED_CODES: ReadonlySet<number> = new Set([ErrorCode.MESSAGE_TOO_LARGE, ErrorCode.INVALID_RECORD]);

/** The requests of one connection whose batches are not all passed to the data plane yet. */
interface Waitlist {
  length: number;
  last: Promise<unknown>;
}

type Outcome = ProduceResult | Error;

/**
 * Answers Produce. The batches of a connection reach the data plane in their order, also when some wait for a
 * permission, for their lane, for memory or for their unpacking. A busy broker delays batches instead of refusing them,
 * because a refusal makes the producer resend everything in flight.
 */
export class ProduceHandler {
  readonly #edge: KafkaEdge;
  readonly #metrics: EdgeMetrics;
  readonly #logRefusal: ReportFailure;
  readonly #timestamps: LargestTimestamps;
  readonly #messageSets: FromMessageSets;
  readonly #recompressor = new Recompressor();
  readonly #waitlists = new WeakMap<object, Waitlist>();

  constructor(edge: KafkaEdge) {
    this.#edge = edge;
    this.#metrics = new EdgeMetrics(edge.metrics);
    this.#timestamps = new LargestTimestamps(edge.routing.clock);
    this.#messageSets = new FromMessageSets(edge.routing.clock);
    this.#logRefusal = limitFailureLog(edge.routing.clock, (fields) =>
      edge.logger.warn(fields, "refused a batch of a Kafka client"),
    );
  }

  produce(request: ProduceRequest, call: KafkaCall): Promise<ProduceResponse | undefined> {
    const receivedMs = this.#edge.routing.clock.monotonicMs();
    const waitlist = this.#waitlistOf(call);
    return new Promise((resolve, reject) => {
      const pending: Pending = { request, call, receivedMs, topics: [], open: 1, outdated: undefined, resolve, reject };
      waitlist.last =
        waitlist.length++ === 0
          ? this.#admit(pending, waitlist, true)
          : waitlist.last.then(() => this.#admit(pending, waitlist, false));
    });
  }

  #waitlistOf({ connection }: KafkaCall): Waitlist {
    return this.#waitlists.getOrInsertComputed(connection, () => ({ length: 0, last: Promise.resolve() }));
  }

  /**
   * Admits the batches of a request. Usually runs to its end without a wait. Never rejects.
   *
   * @param isInStep whether the step of the lane that has started the request still runs. It covers the first batch
   */
  async #admit(pending: Pending, waitlist: Waitlist, isInStep: boolean): Promise<void> {
    const { dataPlane } = this.#edge.routing;
    const { request, call } = pending;
    let hasTurn = isInStep;
    try {
      for (const { name, partitions } of request.topics) {
        const refusal = requestRefusal(request) || topicRefusal(call, "write", name);
        const errorCode = typeof refusal === "number" ? refusal : await refusal;
        const results: PartitionResult[] = [];
        pending.topics.push({ name, partitions: results });
        for (const { index, records } of partitions) {
          const result: PartitionResult = { index, errorCode, errorMessage: null, baseOffset: -1 };
          results.push(result);
          if (errorCode !== ErrorCode.NONE) continue;
          const turn = call.lane?.appendBacklog() ?? (hasTurn ? undefined : call.lane?.pace());
          hasTurn = false;
          if (turn !== undefined) await turn;
          const bytes = records?.length ?? 0;
          for (
            let full = fullAdmissionFor(dataPlane, bytes);
            full !== undefined;
            full = fullAdmissionFor(dataPlane, bytes)
          ) {
            await drained(full);
          }
          const waiting = this.#begin(pending, name, result, records ?? NO_RECORDS);
          if (waiting !== undefined) await waiting;
        }
      }
      closeOne(pending);
    } catch (thrown) {
      pending.reject(thrown);
    }
    waitlist.length -= 1;
  }

  /** Returns a promise if the batch has not reached the data plane yet. */
  #begin(pending: Pending, topic: string, result: PartitionResult, records: Buffer): Promise<void> | undefined {
    pending.open += 1;
    let hasOutcome = false;
    const done = (outcome: Outcome): void => {
      // A second outcome must not count, or the response would leave before another batch has its own.
      if (hasOutcome) return;
      hasOutcome = true;
      this.#settle(pending, topic, result, outcome);
    };
    const written = { topic, partition: result.index, records, done };
    return isMessageSet(records, pending.call.version)
      ? this.#writeMessages(pending, written)
      : this.#write(pending, written);
  }

  #settle(pending: Pending, topic: string, result: PartitionResult, outcome: Outcome): void {
    if (outcome instanceof QuireError) {
      this.#metrics.refused(outcome);
      result.errorCode = produceErrorCode(outcome);
      result.errorMessage = outcome.message;
      if (outcome.retry === "refresh" || isMissing(outcome)) pending.outdated = outcome;
      else if (pending.request.acks === 0 || LOGGED_CODES.has(result.errorCode))
        this.#logRefusal(hostOf(pending.call.caller.address), `topic ${topic}: ${outcome.message}`);
    } else if (outcome instanceof Error) pending.reject(outcome);
    else {
      result.baseOffset = outcome.baseOffset;
      if (outcome.appendTimeMs !== undefined) result.appendTimeMs = outcome.appendTimeMs;
      this.#metrics.produceSeconds.record((this.#edge.routing.clock.monotonicMs() - pending.receivedMs) / 1_000);
    }
    closeOne(pending);
  }

  async #writeMessages(pending: Pending, written: Written): Promise<void> {
    try {
      await this.#write(pending, { ...written, records: await this.#messageSets.toBatch(written.records) });
    } catch (thrown) {
      // A failed conversion has cost time too.
      pending.call.charge({ bytesInPerSecond: written.records.length });
      fail(written, thrown);
    }
  }

  #write(pending: Pending, written: Written): Promise<void> | undefined {
    const { call } = pending;
    const { topic } = written;
    try {
      const batch = offerKafkaBatch(written.records);
      this.#checkProducer(batch, call);
      const settings = this.#edge.routing.view.topic(topic)?.settings;
      if (batch.kafka?.firstKeyless !== 0 && settings !== undefined) call.subscriptions?.touch(keyedWrites(topic));
      call.charge({ bytesInPerSecond: batch.body.length, recordsInPerSecond: batch.recordCount });
      const preparing = this.#prepare(batch, settings, call);
      if (preparing === undefined) return this.#pass(pending, written, batch);
      return preparing
        .then((completed) => this.#pass(pending, written, completed))
        .catch((thrown: unknown) => fail(written, thrown));
    } catch (thrown) {
      fail(written, thrown);
      return undefined;
    }
  }

  /** Returns undefined if the batch can be stored as it is. */
  #prepare(
    batch: OfferedKafkaBatch,
    settings: TopicSettings | undefined,
    call: KafkaCall,
  ): Promise<OfferedKafkaBatch> | undefined {
    const completing = batch.lacksMaxTimestamp ? this.#timestamps.complete(batch) : undefined;
    const compression = settings && otherCompressionFor(settings, batch.body);
    if (!settings || !compression) return completing;
    const sizeLimits = sizeLimitsOf(this.#edge.settings, settings);
    // A small batch can unpack to a thousand times its size, which a quota must see.
    const charge = (bytes: number): void =>
      void call.charge({ bytesInPerSecond: Math.max(0, bytes - batch.body.length) });
    return (completing ?? Promise.resolve(batch)).then((completed) =>
      this.#recompressor.recompress(completed, compression, sizeLimits, charge),
    );
  }

  #pass(
    { request, call }: Pending,
    { topic, partition, done }: Written,
    batch: OfferedKafkaBatch,
  ): Promise<void> | undefined {
    const timeoutMs = request.timeoutMs > 0 ? Math.min(request.timeoutMs, TIMEOUT_MS_MAX) : TIMEOUT_MS_DEFAULT;
    const write = { topic, partition, acks: ACKS.get(request.acks) ?? "quorum", timeoutMs, batch, lane: call.lane };
    const { recordCount } = batch;
    const counted = (outcome: Outcome): void => {
      if (!(outcome instanceof Error)) call.subscriptions?.wrote(topic, recordCount);
      done(outcome);
    };
    if (batch.isTransactional) return produceTransactional(this.#edge, request.transactionalId, write, call, counted);
    this.#edge.routing.dataPlane.produce(write, counted);
    return undefined;
  }

  /**
   * Kafka's clients never get the id of a named producer, and a batch with that id and a higher epoch would fence its
   * owner.
   */
  #checkProducer({ producerId, isTransactional }: OfferedKafkaBatch, call: KafkaCall): void {
    const { view } = this.#edge.routing;
    // The id in a transaction belongs to its transactional id, which `produceTransactional` checks.
    const foreign = isTransactional ? undefined : producerIdRefusal(call, producerId, view);
    if (foreign !== undefined) throw foreign;
    const name = producerId === 0 ? undefined : view.producerName(producerId);
    const refusal =
      name === undefined
        ? undefined
        : call.permissions?.refusal([{ operation: "write", resource: "producer", name, via: `id ${producerId}` }]);
    if (refusal !== undefined) throw refusal;
  }
}

/** A request without a response yet. Its batches are counted, because a promise for each would cost more. */
interface Pending {
  readonly request: ProduceRequest;
  readonly call: KafkaCall;
  readonly receivedMs: number;
  readonly topics: ProduceResponse["topics"][number][];
  /** The batches without an outcome, plus 1 until all batches have begun. */
  open: number;
  /** A refusal which shows that the client's metadata is outdated. */
  outdated: QuireError | undefined;
  readonly resolve: (response: ProduceResponse | undefined) => void;
  readonly reject: (thrown: unknown) => void;
}

interface Written {
  readonly topic: string;
  readonly partition: number;
  readonly records: Buffer;
  readonly done: (outcome: Outcome) => void;
}

function closeOne(pending: Pending): void {
  if (--pending.open > 0) return;
  if (pending.request.acks !== 0) pending.resolve({ topics: pending.topics });
  // Without a response, only a closed connection makes the client refresh its metadata.
  else if (pending.outdated !== undefined) pending.reject(pending.outdated);
  else pending.resolve(undefined);
}

const fail = ({ done }: Written, thrown: unknown): void =>
  done(thrown instanceof InvariantError ? thrown : toQuireError(thrown));

const drained = (full: { onDrain(run: () => void): unknown }): Promise<void> =>
  new Promise((resolve) => full.onDrain(resolve));

function requestRefusal({ acks }: ProduceRequest): number {
  return ACKS.has(acks) ? ErrorCode.NONE : ErrorCode.INVALID_REQUIRED_ACKS;
}
