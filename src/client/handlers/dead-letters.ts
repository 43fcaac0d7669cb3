import { deadLetterHeaders } from "../../base/queues/dead-letter-headers.ts";
import type { ReceivedRecord } from "../read/received-record.ts";
import type { Topic } from "../topic.ts";
import type { Transaction } from "../transaction/transaction.ts";
import { type HandlerFailure, messageOf } from "./handler.ts";

const ERROR_LENGTH_MAX = 1_000;

export interface DeadLetterParts {
  readonly group: string;
  /** The names of headers that the copy does not keep, because sending adds new ones. */
  readonly replaced: readonly string[];
  /** The transaction of the record, if the consumer is transactional. */
  readonly tx: Transaction | undefined;
}

/**
 * Sends a record to the dead-letter topic, with headers that describe its origin and the failure. Resolves when the
 * record is acknowledged or part of the transaction.
 */
export async function sendDeadLetter(
  deadLetterTopic: Topic<Uint8Array | undefined>,
  record: ReceivedRecord<unknown>,
  failure: Pick<HandlerFailure, "cause" | "attempts">,
  { group, replaced, tx }: DeadLetterParts,
): Promise<void> {
  const { keyBytes, valueBytes, headers, topic, partition, offset, timestampMs } = record;
  // The pattern of a consumer may match its dead-letter topic. Each copy would then fail and be copied again.
  if (topic === deadLetterTopic.name) return;
  const error = messageOf(failure.cause).slice(0, ERROR_LENGTH_MAX);
  const origin = { topic, partition, offset, "timestamp-ms": timestampMs, group, attempts: failure.attempts, error };
  const kept = headers.filter(({ key }) => !replaced.includes(key));
  const options = { key: keyBytes, headers: deadLetterHeaders(kept, origin) };
  await (tx === undefined ? deadLetterTopic.send(valueBytes, options) : tx.send(deadLetterTopic, valueBytes, options));
}
