import { QuireError, toQuireError } from "../../base/errors.ts";
import { limits, transactionLimits } from "../../base/limits.ts";
import { retryDelayMs } from "../../base/retry.ts";
import { pause } from "../../base/waiting.ts";
import { transactionService } from "../../wire/services.ts";
import { isRefusal } from "../access/refusal.ts";
import { othersInTurn } from "../connection/broker-waits.ts";
import type { Connections } from "../connection/connections.ts";
import type { Metadata } from "../connection/metadata.ts";
import type { ClientOptions } from "../options/connect-options.ts";
import type { ProducerEpochs } from "../produce/sequence-counter.ts";
import type { ClientPorts } from "../shared/client-ports.ts";
import type { EndStreams } from "./end-streams.ts";

/** A producer id for transactions, with which one transaction runs at a time. */
export interface RegisteredProducer {
  readonly producerId: number;
  readonly timeoutMs: number;
  /** The instance of the client's name with which the producer was registered. */
  readonly named: ProducerEpochs | undefined;
  /** The epoch of the present or next transaction. */
  epoch: number;
  /** The address of its coordinator, or empty. */
  coordinator: string;
  /** The wall time of its last use. The monotonic clock stands still while the machine sleeps. */
  usedMs: number;
}

export interface RegisteredProducersParts {
  readonly options: ClientOptions;
  readonly ports: ClientPorts;
  readonly metadata: Metadata;
  readonly connections: Connections;
  readonly streams: EndStreams;
  readonly closing: AbortSignal;
  /** Returns the present instance of the client's name; undefined if the client has none. */
  readonly named: () => Promise<ProducerEpochs | undefined>;
}

/**
 * The time limit of the first request to a coordinator. It doubles with each further one. A broker that hangs is
 * replaced within about this time.
 */
const CALL_MS_MIN = 1_000;

/** Registers the producers for the transactions of one client, reuses them, and ends their transactions. */
export class RegisteredProducers {
  readonly #parts: RegisteredProducersParts;
  #idle: RegisteredProducer[] = [];

  constructor(parts: RegisteredProducersParts) {
    this.#parts = parts;
  }

  /** Returns a producer whose transactions have this timeout. @throws QuireError the error of the registration */
  async take(timeoutMs: number): Promise<RegisteredProducer> {
    const { ports, metadata, options } = this.#parts;
    const usedMs = ports.clock.wallMs();
    const named = await this.#parts.named();
    this.#idle = this.#idle.filter(
      (idle) => Math.abs(usedMs - idle.usedMs) < transactionLimits.producerReuseMs && idle.named === named,
    );
    const at = this.#idle.findLastIndex((idle) => idle.timeoutMs === timeoutMs);
    if (at >= 0) return this.#idle.splice(at, 1)[0] as RegisteredProducer;
    const description = (
      options.producer === "" ? ports.processName() : `${options.producer} on ${ports.processName()}`
    ).slice(0, limits.topicNameLength);
    const request = {
      timeoutMs,
      description,
      namedProducerId: named?.producerId,
      namedProducerEpoch: named?.firstEpoch,
    };
    const { producerId, coordinator } = await metadata.calls
      .call(transactionService.RegisterProducer, request, { timeoutMs: 3 * timeoutMs })
      .catch((thrown: unknown) => {
        throw toQuireError(thrown).reason === "PRODUCER_FENCED" ? fenced(options.producer, thrown) : thrown;
      });
    return { producerId, timeoutMs, named, epoch: 0, coordinator: coordinator?.address ?? "", usedMs };
  }

  /**
   * Commits the present transaction of a producer. Repeats the request for `deliveryTimeoutMs`.
   *
   * @throws QuireError WRITE_OUTCOME_UNKNOWN; TRANSACTION_ABORTED if another attempt can help; otherwise the reason why
   *   none can
   */
  async commit(producer: RegisteredProducer, participants: readonly number[]): Promise<void> {
    const { options, ports, closing } = this.#parts;
    const deadlineMs = ports.clock.monotonicMs() + options.deliveryTimeoutMs;
    for (let attempt = 1; ; attempt++) {
      const error = await this.#end(
        producer,
        true,
        participants,
        Math.min(options.requestTimeoutMs, CALL_MS_MIN * 2 ** (attempt - 1)),
      );
      if (error === undefined) return;
      if (error.reason === "PRODUCER_FENCED")
        throw (await this.#parts.named()) === producer.named ? fenced(options.producer, error) : aborted(error);
      if (error.reason === "TRANSACTION_ABORTED" || error.reason === "INVALID_FIELD") throw error;
      // A coordinator that has forgotten the producer no longer knows whether a copy of the request has committed.
      const isFinal = error.reason === "PRODUCER_NOT_FOUND" || isRefusal(error) || closing.aborted;
      if (isFinal || ports.clock.monotonicMs() >= deadlineMs) throw outcomeUnknown(error);
      await pause(ports.clock, attempt === 1 ? 0 : retryDelayMs(attempt - 1, options, ports.random, error), closing);
    }
  }

  /** Aborts the present transaction of a producer, with one request. If that fails, the timeout aborts it. */
  async abort(producer: RegisteredProducer, participants: readonly number[]): Promise<void> {
    await this.#end(producer, false, participants.slice(0, transactionLimits.participants), CALL_MS_MIN);
  }

  /**
   * Returns the error of the request. A producer is used again only if the request has succeeded. After a refused
   * commit, its next epochs may be aborted too: anybody who writes with its id and a later epoch makes that epoch time
   * out, which aborts all earlier ones.
   */
  async #end(
    producer: RegisteredProducer,
    commit: boolean,
    participants: readonly number[],
    timeoutMs: number,
  ): Promise<QuireError | undefined> {
    const { metadata, connections, streams, ports } = this.#parts;
    const { producerId, epoch } = producer;
    // Every broker forwards the request.
    const address = producer.coordinator || (metadata.addresses()[0] as string);
    try {
      const answer = await streams.end(address, { producerId, epoch, commit, participants }, timeoutMs);
      producer.coordinator = answer.coordinator?.address ?? "";
    } catch (thrown) {
      producer.coordinator = connections.waits.choose(othersInTurn(metadata.addresses(), address), address);
      return toQuireError(thrown);
    }
    producer.epoch += 1;
    producer.usedMs = ports.clock.wallMs();
    if (producer.epoch < limits.sequenceMax) this.#idle.push(producer);
    return undefined;
  }
}

const fenced = (name: string, cause: unknown): QuireError =>
  new QuireError(
    "PRODUCER_FENCED",
    `the transaction has no effect, because another client has taken over the producer name ${name}; ` +
      "connect again to take it back",
    {
      cause,
    },
  );

const aborted = (cause: QuireError): QuireError => new QuireError("TRANSACTION_ABORTED", cause.message, { cause });

const outcomeUnknown = (cause: QuireError): QuireError =>
  new QuireError(
    "WRITE_OUTCOME_UNKNOWN",
    "the transaction may or may not be committed, completely in either case; " +
      `its coordinator did not answer: ${cause.message}`,
    {
      cause,
    },
  );
