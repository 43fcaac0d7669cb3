import { QuireError } from "../../base/errors.ts";
import { limits, MIB } from "../../base/limits.ts";
import { shown } from "../../base/shown.ts";
import { isThenable } from "../handlers/handler.ts";
import { checkNames, refuse } from "../options/option-checks.ts";
import { recordSize } from "../produce/record-size.ts";
import { JOB_NAMES } from "../produce/send-job-options.ts";
import { type Key, type SendOptions, withTombstoneKey } from "../produce/send-options.ts";
import { recordTooLarge, type WriteRequest } from "../produce/topic-writer.ts";
import type { Topic } from "../topic.ts";
import type { OffsetProgress } from "./commit-request.ts";
import { type Flow, FlowPlan } from "./flow-plan.ts";
import { StagedRecord } from "./staged-record.ts";

/** The options of `Topic.send`, except those that a transaction cannot keep. */
export type TransactionSendOptions = Omit<SendOptions, "signal">;

/**
 * The client keeps all records of a transaction until it is committed, so that it can repeat the transaction after a
 * failure of the cluster.
 */
const RECORDS_MAX = 1_000_000;
const BYTES_MAX = 64 * MIB;
const NAMES = ["key", "headers", "timestampMs", "partition", ...JOB_NAMES];

/**
 * Collects records that are written together or not at all. It is valid until the function or handler that has received
 * it ends.
 */
export class Transaction {
  /** @internal */
  readonly records: StagedRecord[] = [];
  /** @internal */
  bytes = 0;
  /** An offset that is committed with the records, and on which they depend. The outbox sets it. @internal */
  offset: OffsetProgress | undefined;
  #hasEnded = false;
  /** The answers of asynchronous validators. Undefined if there are none. */
  #validations: Promise<QuireError | undefined>[] | undefined;

  /**
   * Adds a record. Nothing is sent before the function or handler has ended, so there is nothing to await. If an
   * asynchronous validator refuses the value, the function or handler counts as having thrown that error at its end.
   *
   * @throws QuireError INVALID_TRANSACTION after the end of the transaction, TRANSACTION_TOO_LARGE, RECORD_TOO_LARGE,
   *   INVALID_SETTING, INVALID_FIELD, SCHEMA_VIOLATION
   */
  send<Value, Input = Value>(
    topic: Topic<Value, Input>,
    value: NoInfer<Input>,
    options: TransactionSendOptions = {},
  ): void {
    checkTopic(topic);
    checkNames("tx.send", options, NAMES);
    this.add(topic.name, topic.prepare(value, options), topic.clusterId, topic.recordBytesMax);
  }

  /**
   * Adds the records of a flow, like `Quire.sendFlow`. If it throws, it has added none.
   *
   * @throws QuireError the errors of `send`
   */
  sendFlow(flow: Flow): void {
    this.addFlow(flow);
  }

  /** @internal */
  addFlow(flow: Flow): FlowPlan {
    const count = this.records.length;
    const bytes = this.bytes;
    try {
      return new FlowPlan(flow, (topic, value, options) => {
        this.send(topic, value, options);
        return this.records.at(-1) as StagedRecord;
      });
    } catch (thrown) {
      for (const record of this.records.splice(count)) record.release();
      this.bytes = bytes;
      throw thrown;
    }
  }

  /** Adds a tombstone, like `Topic.sendTombstone`. @throws QuireError the errors of `send` */
  sendTombstone<Value, Input = Value>(
    topic: Topic<Value, Input>,
    key: Key,
    options: Omit<TransactionSendOptions, "key"> = {},
  ): void {
    checkTopic(topic);
    this.send(topic.withoutValues(), undefined, withTombstoneKey(key, options));
  }

  /** The commit checks the exact limit of the topic. @throws QuireError as `send` @internal */
  add(topic: string, given: WriteRequest, clusterId?: string, bytesMax: number = limits.largeRecordBytes): void {
    if (this.#hasEnded) throw usedAfterEnd(topic);
    const request = given.untraced !== undefined && recordSize(given) > bytesMax ? given.untraced : given;
    const bytes = recordSize(request);
    if (bytes > bytesMax) throw recordTooLarge(topic, bytes, bytesMax);
    if (this.records.length >= RECORDS_MAX) throw tooLarge(`more than ${RECORDS_MAX} records`);
    if (this.bytes + bytes > BYTES_MAX) throw tooLarge(`${this.bytes + bytes} bytes, and the limit is ${BYTES_MAX}`);
    this.records.push(new StagedRecord(topic, request, bytes, clusterId));
    this.bytes += bytes;
    if (given.validation instanceof Promise) {
      this.#validations ??= [];
      this.#validations.push(given.validation);
    }
  }

  /**
   * Ends the transaction. Returns a promise if validators are still running, which rejects if one refuses its value.
   *
   * @internal
   */
  validated(): Promise<void> | undefined {
    this.end();
    return this.#validations && firstRefusal(this.#validations);
  }

  /** @internal */
  end(): void {
    this.#hasEnded = true;
  }
}

async function firstRefusal(validations: readonly Promise<QuireError | undefined>[]): Promise<void> {
  for (const validation of validations) {
    const error = await validation;
    if (error !== undefined) throw error;
  }
}

/**
 * Returns the result of a function or handler, extended by the validations of the records that it has sent.
 *
 * @param txOf called after the function has ended, because a job creates its transaction at first use
 * @internal
 */
export function withValidations(returned: unknown, txOf: () => Transaction | undefined): unknown {
  const finish = (value: unknown): unknown =>
    txOf()
      ?.validated()
      ?.then(() => value) ?? value;
  return isThenable(returned) ? Promise.resolve(returned).then(finish) : finish(returned);
}

function checkTopic<Value, Input>(topic: Topic<Value, Input>): void {
  if (isThenable(topic)) refuse("topic", "the topic is a promise; await it, and pass its result");
  if (typeof topic?.prepare !== "function")
    refuse("topic", `the topic must be the result of quire.topic(name), not ${shown(topic)}`);
}

const usedAfterEnd = (topic: string): QuireError =>
  new QuireError(
    "INVALID_TRANSACTION",
    `the record for topic ${topic} was not sent, because its transaction has ended; ` +
      "use tx only until its function returns, and await everything that uses it",
  );

const tooLarge = (size: string): QuireError =>
  new QuireError("TRANSACTION_TOO_LARGE", `the transaction would have ${size}; divide it into smaller ones`);

/** @internal */
export const notTransactional = (call: "consume" | "work"): QuireError =>
  new QuireError("INVALID_TRANSACTION", `this handler has no transaction; pass { transactional: true } to ${call}`);
