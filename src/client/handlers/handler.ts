import { shareInstances } from "../../base/share-instances.ts";
import type { ReceivedRecord } from "../read/received-record.ts";
import type { Transaction } from "../transaction/transaction.ts";

export interface HandlerContext {
  /**
   * Aborted when the handler should end: immediately if the partition is lost, or at most `drainTimeoutMs` after the
   * partition was revoked or the consumer was closed.
   */
  readonly signal: AbortSignal;
  /** The number of this attempt, starting with 1. */
  readonly attempt: number;
  readonly topic: string;
  /**
   * Commits this record and all earlier records of its partition. Resolves when the commit is acknowledged. Requires
   * `commit: "manual"`. Can be called after the handler has returned.
   *
   * @throws QuireError UNSUPPORTED if commits are automatic; another error, such as STALE_GENERATION or CANCELLED, if
   *   the consumer no longer owns the partition
   */
  commit(): Promise<void>;
}

/**
 * Processes one record. If the handler returns a promise, the record counts as processed when the promise is fulfilled.
 */
export type Handler<Value> = (record: ReceivedRecord<Value>, context: HandlerContext) => unknown;

export interface TransactionalContext extends HandlerContext {
  /**
   * The records that the handler sends through this transaction are committed together with the offset of its record.
   * If it throws, they are discarded.
   */
  readonly tx: Transaction;
}

/** The handler of a consumer with `transactional: true`. */
export type TransactionalHandler<Value> = (record: ReceivedRecord<Value>, context: TransactionalContext) => unknown;

/**
 * The error with which `Consumer.done` rejects if a handler has thrown in every attempt and `onFailure` is `stop`.
 * `cause` is the last error of the handler.
 */
export class HandlerFailure extends Error {
  override name = "HandlerFailure";
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly attempts: number;

  constructor({ topic, partition, offset }: ReceivedRecord<unknown>, attempts: number, cause: unknown) {
    super(`the handler failed ${attempts} times at offset ${offset} of ${topic}/${partition}: ${messageOf(cause)}`, {
      cause,
    });
    this.topic = topic;
    this.partition = partition;
    this.offset = offset;
    this.attempts = attempts;
  }
}

shareInstances(HandlerFailure, "HandlerFailure");

/** @internal */
export const isThenable = (value: unknown): value is PromiseLike<unknown> =>
  typeof value === "object" && value !== null && typeof (value as { readonly then?: unknown }).then === "function";

/**
 * Never throws, because `onFailure` must apply whatever a handler has thrown. A program can set the `message` of an
 * error to any value.
 */
export function messageOf(thrown: unknown): string {
  try {
    return String(thrown instanceof Error ? thrown.message : thrown);
  } catch {
    return "a value that cannot be converted to text";
  }
}
