/** Errors for records that were not written, or that may not have been written. */
import { QuireError } from "../../base/errors.ts";

export interface PartitionId {
  readonly topic: string;
  readonly partition: number;
}

/** The result of the earlier attempts to send a batch. */
interface BatchHistory {
  readonly outcomeUnknown: boolean;
  readonly lastError: QuireError | undefined;
}

/** Whether an error says why a partition refuses records, and not only that another broker or batch comes first. */
export const namesReason = ({ retry, reason }: QuireError): boolean =>
  (retry === "wait" && reason !== "DEADLINE") || reason === "REPLICA_FAILED";

export function outcomeUnknownError(
  { topic, partition }: PartitionId,
  why: string,
  cause: QuireError | undefined,
): QuireError {
  const message =
    `records for ${topic}/${partition} may or may not have been written: ${why}; ` +
    "read them back before you send them again";
  return new QuireError("WRITE_OUTCOME_UNKNOWN", message, { details: { topic, partition }, cause });
}

/**
 * Returns the error for records that failed and cannot be sent again, because later records of the same partition were
 * written.
 */
export function overtakenError(id: PartitionId, { outcomeUnknown, lastError }: BatchHistory): QuireError {
  const why = lastError?.message ?? "no answer";
  if (outcomeUnknown)
    return outcomeUnknownError(id, `records that were sent later were written first (${why})`, lastError);
  const { topic, partition } = id;
  const message =
    `not written: ${topic}/${partition} refused these records (${why}) and then accepted later ones; ` +
    "a retry would write them out of order";
  return new QuireError("OUT_OF_ORDER_SEQUENCE", message, { details: { topic, partition }, cause: lastError });
}

/** @param refusal the reason why a partition does not accept its records, if one is known */
export function bufferFullError(deliveryTimeoutMs: number, bytes: number, refusal: QuireError | undefined): QuireError {
  const message =
    `the send buffer had no room within ${deliveryTimeoutMs} ms (deliveryTimeoutMs); ` +
    `${bytes} bytes are not acknowledged yet${refusal === undefined ? "" : `: ${refusal.message}`}`;
  return new QuireError("BUFFER_FULL", message, { cause: refusal });
}

export interface DeadlineFacts {
  readonly isInFlight: boolean;
  readonly deliveryTimeoutMs: number;
  /**
   * The last error of the connection to the leader or of the request for a producer id. Undefined if there was none.
   */
  readonly connectionError: QuireError | undefined;
  /** The last refusal of any batch of the partition, unless a batch was accepted since. */
  readonly refusal?: QuireError | undefined;
  /** The error that keeps the stream to the leader from being opened. */
  readonly openingError?: QuireError | undefined;
}

/**
 * Returns the error for a batch whose deadline has passed. The reason is WRITE_OUTCOME_UNKNOWN if the batch may have
 * been written. Otherwise, it is the reason of the last failure, or LEADER_UNKNOWN if there was no failure.
 */
export function deadlineError(
  id: PartitionId,
  { outcomeUnknown, lastError }: BatchHistory,
  facts: DeadlineFacts,
): QuireError {
  const limit = `within ${facts.deliveryTimeoutMs} ms (deliveryTimeoutMs)`;
  const { connectionError, openingError, refusal } = facts;
  // A batch behind a refused one has not failed itself, or only because of that batch.
  const isVague = lastError === undefined || ["EARLIER_BATCH_REFUSED", "DEADLINE"].includes(lastError.reason);
  const own = isVague ? (refusal ?? lastError) : lastError;
  const last = own ?? connectionError ?? (openingError?.status === "UNAUTHENTICATED" ? openingError : undefined);
  if (facts.isInFlight || outcomeUnknown) {
    const before = last === undefined || last.reason === "WRITE_OUTCOME_UNKNOWN" ? refusal : last;
    const why = before === undefined ? "" : `, and an earlier attempt has failed (${before.message})`;
    return outcomeUnknownError(id, `no acknowledgement ${limit}${why}`, last);
  }
  const { topic, partition } = id;
  if (last === undefined) {
    const why = openingError === undefined ? "" : `: ${openingError.message}`;
    return new QuireError("LEADER_UNKNOWN", `${topic}/${partition} had no reachable leader ${limit}${why}`, {
      details: { topic, partition },
    });
  }
  const message = `${topic}/${partition} did not accept the records ${limit}; the last error was: ${last.message}`;
  // Programs do not place records, so they could do nothing about this reason.
  const reason = last.reason === "PARTITIONS_ADDED" ? "NOT_READY" : last.reason;
  return new QuireError(reason, message, { cause: last, details: { ...last.details, topic, partition } });
}
