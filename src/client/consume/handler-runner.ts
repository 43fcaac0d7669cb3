import type { Logger } from "../../base/ports.ts";
import { retryDelayMs } from "../../base/retry.ts";
import { pause } from "../../base/waiting.ts";
import { type Handler, type HandlerContext, HandlerFailure, isThenable, messageOf } from "../handlers/handler.ts";
import type { ReceivedRecord } from "../read/received-record.ts";
import type { TopicSchema } from "../schema/topic-schema.ts";
import { calendarOf } from "../shared/calendar-of.ts";
import type { ClientPorts } from "../shared/client-ports.ts";
import type { Transaction } from "../transaction/transaction.ts";
import type { ResolvedConsumeOptions } from "./consume-options.ts";
import type { HandlerActivity } from "./handler-activity.ts";

/** The state of a partition while the handler processes one of its records. */
export interface HandledPartition {
  /** Aborted when the handler should end. */
  readonly signal: AbortSignal;
  /** The start time of the current asynchronous attempt in monotonic milliseconds; 0 if there is none. */
  attemptSinceMs: number;
  /**
   * Whether the handler must not be called for this record any more, because the partition is being released or was
   * lost.
   */
  isGivenUp(record: ReceivedRecord<unknown>): boolean;
  context(record: ReceivedRecord<unknown>, attempt: number): HandlerContext;
  /**
   * Discards what the handler has sent in its transaction, and returns a new one. Undefined unless the consumer is
   * transactional.
   */
  beginTransaction(): Transaction | undefined;
}

export interface HandlerRunnerParts<Value> {
  readonly options: Pick<ResolvedConsumeOptions, "retries" | "onFailure" | "group">;
  readonly handler: Handler<Value>;
  readonly activity: HandlerActivity;
  readonly ports: ClientPorts;
  readonly logger: Logger;
  readonly schema?: TopicSchema | undefined;
  readonly sendDeadLetter: (
    deadLetterTopic: string,
    record: ReceivedRecord<unknown>,
    failure: HandlerFailure,
    tx: Transaction | undefined,
  ) => Promise<void>;
}

/** Calls the handler, repeats calls that fail, and applies `onFailure` to records that have failed in every attempt. */
export class HandlerRunner<Value> {
  readonly #parts: HandlerRunnerParts<Value>;

  constructor(parts: HandlerRunnerParts<Value>) {
    this.#parts = parts;
  }

  /**
   * Calls the handler for a record, with retries. Returns whether the record was processed; false means that the
   * partition was stopped first. Returns a promise only if the handler returns one or throws, which saves time for
   * synchronous handlers.
   *
   * @throws HandlerFailure if every attempt fails and `onFailure` is `stop`; the error of `sendDeadLetter`
   */
  handle(record: ReceivedRecord<Value>, partition: HandledPartition): true | Promise<boolean> {
    const { activity, handler } = this.#parts;
    activity.started();
    try {
      const result = handler(record, partition.context(record, 1));
      if (isThenable(result)) return this.#finishFirst(record, partition, result);
    } catch (thrown) {
      activity.ended();
      return this.#retry(record, partition, thrown);
    }
    activity.ended();
    return true;
  }

  async #finishFirst(
    record: ReceivedRecord<Value>,
    partition: HandledPartition,
    result: PromiseLike<unknown>,
  ): Promise<boolean> {
    try {
      await this.#awaitAttempt(partition, result);
      return true;
    } catch (thrown) {
      return await this.#retry(record, partition, thrown);
    }
  }

  async #awaitAttempt(partition: HandledPartition, result: PromiseLike<unknown>): Promise<void> {
    partition.attemptSinceMs = this.#parts.ports.clock.monotonicMs();
    try {
      await result;
    } finally {
      partition.attemptSinceMs = 0;
      this.#parts.activity.ended();
    }
  }

  async #retry(record: ReceivedRecord<Value>, partition: HandledPartition, thrown: unknown): Promise<boolean> {
    const { options, activity, ports, logger, schema } = this.#parts;
    const { attempts, delayMsMin, delayMsMax } = options.retries;
    const delays = { retryDelayMsMin: delayMsMin, retryDelayMsMax: delayMsMax };
    let failure = thrown;
    for (let attempt = 1; ; attempt++) {
      // A handler may throw because its signal was aborted. This does not count as a failure of the record.
      if (partition.signal.aborted) return false;
      if (schema?.refusalOf(record) !== undefined)
        return await this.#leaveOut(schema, record, new HandlerFailure(record, attempt, failure), partition);
      if (attempt >= attempts)
        return await this.#giveUp(record, new HandlerFailure(record, attempt, failure), partition.beginTransaction());
      if (partition.isGivenUp(record)) return false;
      const { topic, offset } = record;
      logger.info(
        { group: options.group, topic, partition: record.partition, offset, attempt, error: messageOf(failure) },
        "the handler failed; trying again",
      );
      await pause(calendarOf(ports.clock), retryDelayMs(attempt, delays, ports.random), partition.signal);
      if (partition.signal.aborted || partition.isGivenUp(record)) return false;
      activity.started();
      try {
        await this.#awaitAttempt(partition, this.#call(record, partition, attempt + 1));
        return true;
      } catch (again) {
        failure = again;
      }
    }
  }

  async #call(record: ReceivedRecord<Value>, partition: HandledPartition, attempt: number): Promise<unknown> {
    return await this.#parts.handler(record, partition.context(record, attempt));
  }

  /** Applies `onInvalid` to a record that does not fit the schema. A retry would find the same problem. */
  async #leaveOut(
    schema: TopicSchema,
    record: ReceivedRecord<Value>,
    failure: HandlerFailure,
    partition: HandledPartition,
  ): Promise<boolean> {
    const { options, logger, sendDeadLetter } = this.#parts;
    const onInvalid = schema.onInvalid === "refuse" ? options.onFailure : schema.onInvalid;
    if (onInvalid === "stop") throw failure.cause;
    const tx = partition.beginTransaction();
    if (onInvalid !== "skip") await sendDeadLetter(onInvalid.deadLetter, record, failure, tx);
    logger.warn(
      { group: options.group, error: messageOf(failure.cause), onInvalid },
      "a record does not fit the schema; skipping it",
    );
    return true;
  }

  async #giveUp(record: ReceivedRecord<Value>, failure: HandlerFailure, tx: Transaction | undefined): Promise<boolean> {
    const { options, logger, sendDeadLetter } = this.#parts;
    const { onFailure, group } = options;
    if (onFailure === "stop") throw failure;
    const { topic, partition, offset, attempts } = failure;
    if (onFailure !== "skip") await sendDeadLetter(onFailure.deadLetter, record, failure, tx);
    logger.warn(
      { group, topic, partition, offset, attempts, error: messageOf(failure.cause), onFailure },
      "a record failed in every attempt; skipping it",
    );
    return true;
  }
}
