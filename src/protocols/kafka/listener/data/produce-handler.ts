import { hostOf } from "../../../../base/address.js";
import { InvariantError } from "../../../../base/assert.js";
import { keyedWrites } from "../../../../base/connections/subscription-log.js";
import { QuireError, toQuireError } from "../../../../base/errors.js";
import type { AcksName } from "../../../../base/records/record-batch.js";
import type { ProduceResult } from "../../../../core/broker/data-plane-port.js";
import { fullAdmissionFor } from "../../../../core/broker/write/produce-admission.js";
import { EdgeMetrics } from "../../../../server/routing/edge-metrics.js";
import { isMissing } from "../../../../server/routing/topic-lookup.js";
import { producerIdRefusal } from "../../../../server/security/producer-id-refusal.js";
import { limitFailureLog, type ReportFailure } from "../../../../wire/tls/failure-log.js";
import { ErrorCode } from "../../protocol/error-codes.js";
import type { PartitionResult, ProduceRequest, ProduceResponse } from "../../protocol/produce.js";
import { FromMessageSets, isMessageSet } from "../message-sets/from-message-sets.js";
import { LargestTimestamps } from "../records/largest-timestamps.js";
import { type OfferedKafkaBatch, offerKafkaBatch } from "../records/offer-kafka-batch.js";
import type { KafkaCall, KafkaEdge } from "../server/api.js";
import { produceTransactional } from "../transactions/produce-transactional.js";
import { produceErrorCode } from "./produce-error-code.js";
import { topicRefusal } from "./topic-refusal.js";

const ACKS: Readonly<Record<number, AcksName>> = { [-1]: "quorum", 0: "none", 1: "leader" };
const TIMEOUT_MS_MAX = 300_000;
const TIMEOUT_MS_DEFAULT = 30_000;
const NO_RECORDS = Buffer.alloc(0);
/**
 * Most clients do not show the text that explains these refusals. With acks=0, all refusals are logged, because the
 * client learns nothing.
 */
const LOGGED_CODES: ReadonlySet<number> = new Set([ErrorCode.MESSAGE_TOO_LARGE, ErrorCode.INVALID_RECORD]);

/** The requests of one connection whose batches are not all passed to the data plane yet. */
interface Line {
  length: number;
  last: Promise<unknown>;
}

type Outcome = ProduceResult | Error;

/**
 * Answers Produce. The batches of a connection reach the data plane in their order, also when some wait for a
 * permission, for their lane, for memory or for their unpacking.
 */
export class ProduceHandler {
  readonly #edge: KafkaEdge;
  readonly #metrics: EdgeMetrics;
  readonly #logRefusal: ReportFailure;
  readonly #timestamps: LargestTimestamps;
  readonly #messageSets: FromMessageSets;
  readonly #lines = new WeakMap<object, Line>();

  constructor(edge: KafkaEdge) {
    this.#edge = edge;
    this.#metrics = new EdgeMetrics(edge.metrics);
    this.#timestamps = new LargestTimestamps(edge.routing.clock);
    this.#messageSets = new FromMessageSets(edge.routing.clock);
    this.#logRefusal = limitFailureLog(edge.routing.clock, (fields) =>
      edge.logger.warn(fields, "refused a batch of a Kafka client"),
    );
  }

  async produce(request: ProduceRequest, call: KafkaCall): Promise<ProduceResponse | undefined> {
    const { clock } = this.#edge.routing;
    const receivedMs = clock.monotonicMs();
    const line = this.#lineOf(call);
    const admit = (): Promise<Admitted> => this.#admit(request, call, line);
    const admitted = line.length++ === 0 ? admit() : line.last.then(admit, admit);
    line.last = admitted;
    const { response, batches } = await admitted;
    let outdated: QuireError | undefined;
    for (const { topic, result, outcome: written } of batches) {
      const outcome = await written;
      if (outcome instanceof Error) {
        const error = this.#refuse(result, outcome);
        if (error.retry === "refresh" || isMissing(error)) outdated = error;
        else if (request.acks === 0 || LOGGED_CODES.has(result.errorCode))
          this.#logRefusal(hostOf(call.caller.address), `topic ${topic}: ${error.message}`);
      } else {
        result.baseOffset = outcome.baseOffset;
        if (outcome.appendTimeMs !== undefined) result.appendTimeMs = outcome.appendTimeMs;
        this.#metrics.produceSeconds.record((clock.monotonicMs() - receivedMs) / 1_000);
      }
    }
    if (request.acks !== 0) return response;
    // Without a response, only a closed connection makes the client refresh its metadata.
    if (outdated !== undefined) throw outdated;
    return undefined;
  }

  #lineOf({ connection }: KafkaCall): Line {
    const line = this.#lines.get(connection) ?? { length: 0, last: Promise.resolve() };
    this.#lines.set(connection, line);
    return line;
  }

  /** Usually runs to its end without a wait. */
  async #admit(request: ProduceRequest, call: KafkaCall, line: Line): Promise<Admitted> {
    const { dataPlane } = this.#edge.routing;
    const topics: { name: string; partitions: PartitionResult[] }[] = [];
    const batches: Admitted["batches"] = [];
    try {
      for (const { name, partitions } of request.topics) {
        const refusal = requestRefusal(request) || topicRefusal(call, "write", name);
        const errorCode = typeof refusal === "number" ? refusal : await refusal;
        const results: PartitionResult[] = [];
        topics.push({ name, partitions: results });
        for (const { index, records } of partitions) {
          const result: PartitionResult = { index, errorCode, errorMessage: null, baseOffset: -1 };
          results.push(result);
          if (errorCode !== ErrorCode.NONE) continue;
          const turn = call.lane?.appendBacklog() ?? call.lane?.pace();
          if (turn !== undefined) await turn;
          const bytes = records?.length ?? 0;
          for (
            let full = fullAdmissionFor(dataPlane, bytes);
            full !== undefined;
            full = fullAdmissionFor(dataPlane, bytes)
          ) {
            await new Promise<void>((resolve) => full?.onDrain(resolve));
          }
          let waiting: Promise<void> | undefined;
          const outcome = new Promise<Outcome>((done) => {
            const written = { topic: name, partition: index, records: records ?? NO_RECORDS };
            waiting = isMessageSet(written.records, call.version)
              ? this.#writeMessages(request, call, written, done)
              : this.#write(request, call, written, done);
          });
          batches.push({ topic: name, result, outcome });
          if (waiting !== undefined) await waiting;
        }
      }
    } finally {
      line.length -= 1;
    }
    return { response: { topics }, batches };
  }

  async #writeMessages(
    request: ProduceRequest,
    call: KafkaCall,
    written: Written,
    done: (outcome: Outcome) => void,
  ): Promise<void> {
    try {
      await this.#write(request, call, { ...written, records: await this.#messageSets.toBatch(written.records) }, done);
    } catch (thrown) {
      // A failed conversion has cost time too.
      call.charge({ bytesInPerSecond: written.records.length });
      done(thrown instanceof InvariantError ? thrown : toQuireError(thrown));
    }
  }

  /** Returns a promise if the batch has not reached the data plane yet. */
  #write(
    request: ProduceRequest,
    call: KafkaCall,
    { topic, partition, records }: Written,
    done: (outcome: Outcome) => void,
  ): Promise<void> | undefined {
    const fail = (thrown: unknown): void => done(thrown instanceof InvariantError ? thrown : toQuireError(thrown));
    const pass = (batch: OfferedKafkaBatch): Promise<void> | undefined => {
      const timeoutMs = request.timeoutMs > 0 ? Math.min(request.timeoutMs, TIMEOUT_MS_MAX) : TIMEOUT_MS_DEFAULT;
      const write = { topic, partition, acks: ACKS[request.acks] ?? "quorum", timeoutMs, batch, lane: call.lane };
      if (batch.isTransactional) return produceTransactional(this.#edge, request.transactionalId, write, call, done);
      this.#edge.routing.dataPlane.produce(write, done);
      return undefined;
    };
    try {
      const batch = offerKafkaBatch(records);
      this.#checkProducer(batch, call);
      if (batch.kafka?.firstKeyless !== 0 && this.#edge.routing.view.topic(topic) !== undefined)
        call.subscriptions?.touch(keyedWrites(topic));
      call.charge({ bytesInPerSecond: batch.body.length, recordsInPerSecond: batch.recordCount });
      return batch.lacksMaxTimestamp ? this.#timestamps.complete(batch).then(pass).catch(fail) : pass(batch);
    } catch (thrown) {
      fail(thrown);
      return undefined;
    }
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

  #refuse(result: PartitionResult, error: Error): QuireError {
    if (!(error instanceof QuireError)) throw error;
    this.#metrics.refused(error);
    result.errorCode = produceErrorCode(error);
    result.errorMessage = error.message;
    return error;
  }
}

interface Admitted {
  readonly response: ProduceResponse;
  readonly batches: { readonly topic: string; readonly result: PartitionResult; readonly outcome: Promise<Outcome> }[];
}

interface Written {
  readonly topic: string;
  readonly partition: number;
  readonly records: Buffer;
}

function requestRefusal({ acks }: ProduceRequest): number {
  return ACKS[acks] === undefined ? ErrorCode.INVALID_REQUIRED_ACKS : ErrorCode.NONE;
}
