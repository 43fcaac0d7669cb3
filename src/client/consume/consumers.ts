import { QuireError } from "../../base/errors.ts";
import { closedError } from "../connection/connections.ts";
import { sendDeadLetter } from "../handlers/dead-letters.ts";
import type { Handler, TransactionalContext } from "../handlers/handler.ts";
import { checkedHandler } from "../schema/checked-reading.ts";
import { schemaOf } from "../schema/topic-schema.ts";
import type { Serializer } from "../shared/serializers.ts";
import type { Topic } from "../topic.ts";
import type { TransactionRunner } from "../transaction/transaction-runner.ts";
import type { ResolvedConsumeOptions } from "./consume-options.ts";
import { Consumer, type ConsumerParts } from "./consumer.ts";

export interface ConsumersParts extends Omit<ConsumerParts, "sendDeadLetter" | "onEnd"> {
  readonly closing: AbortSignal;
  readonly transactions: Pick<TransactionRunner, "guard">;
  /** Returns a topic that writes values without serializing them. */
  readonly topicOfBytes: (name: string) => Topic<Uint8Array | undefined>;
}

/** Starts the consumers of one client, and closes them together with the client. */
export class Consumers {
  readonly #parts: ConsumersParts;
  readonly #consumers = new Set<Consumer>();
  #isClosed = false;

  constructor(parts: ConsumersParts) {
    this.#parts = parts;
  }

  /** Starts a consumer. Resolves when the group has accepted the consumer, and rejects if that fails. */
  async start<Value>(
    options: ResolvedConsumeOptions,
    serializer: Serializer<Value>,
    handler: Handler<Value>,
  ): Promise<Consumer> {
    if (typeof handler !== "function")
      throw new QuireError("INVALID_SETTING", `the handler must be a function, not ${typeof handler}`);
    options.signal?.throwIfAborted();
    const { group, topics, onFailure, signal } = options;
    const { tracing, topicOfBytes } = this.#parts;
    const schema = schemaOf(serializer);
    const needed = [
      ...topics,
      ...(typeof onFailure === "object" ? [onFailure.deadLetter] : []),
      ...(schema?.deadLetterTopics ?? []),
    ];
    // Rejects if a topic does not exist. Otherwise, a missing dead-letter topic would be noticed only after a record
    // has failed in every attempt.
    await Promise.all(needed.map((topic) => this.#parts.metadata.topic(topic, signal === undefined ? {} : { signal })));
    if (this.#isClosed || this.#parts.closing.aborted) throw closedError();
    const parts: ConsumerParts = {
      ...this.#parts,
      sendDeadLetter: (deadLetterTopic, record, failure, tx) =>
        tracing.sendFailed(record, (replaced) =>
          sendDeadLetter(topicOfBytes(deadLetterTopic), record, failure, { group, replaced, tx }),
        ),
      onEnd: (consumer) => void this.#consumers.delete(consumer),
    };
    const guarded = options.isTransactional
      ? this.#parts.transactions.guard(handler, (context) => (context as TransactionalContext).tx)
      : handler;
    const checked = schema === undefined ? guarded : checkedHandler(schema, guarded);
    const consumer = new Consumer(options, parts, serializer as Serializer<unknown>, checked as Handler<unknown>);
    this.#consumers.add(consumer);
    await consumer.joined();
    return consumer;
  }

  /** Whether there are consumers that have not ended. */
  get hasAny(): boolean {
    return this.#consumers.size > 0;
  }

  /** Closes all consumers. `timeoutMs` is the option of `Consumer.close`. */
  async close(timeoutMs: number | undefined): Promise<void> {
    this.#isClosed = true;
    if (this.hasAny)
      await Promise.all(
        [...this.#consumers].map((consumer) => consumer.close(timeoutMs === undefined ? {} : { timeoutMs })),
      );
  }
}
