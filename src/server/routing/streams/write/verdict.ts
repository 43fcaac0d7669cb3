/** Decides what becomes of a batch after a failed attempt. */
import { unreachable } from "../../../../base/assert.ts";
import type { QuireError, Reason } from "../../../../base/errors.ts";
import { NoAnswerError } from "../../../../base/no-answer-error.ts";

export type Verdict =
  /** The batch may be in the log. Only the identical batch may be sent, which the partition recognises. */
  | "repeat"
  /** The batch may be in the log, and no further attempt can tell. */
  | "unknown"
  /** Nothing is written, and the next attempt may have other records under the same sequence. */
  | "retry"
  /** Like `retry`, in a new epoch. */
  | "restart"
  /** Nothing is written because of some of the records. Smaller batches find the write that has them. */
  | "split"
  | "refuse";

export interface FailedAttempt {
  readonly error: QuireError;
  /**
   * Whether an earlier attempt may have written the batch, or may still write it. A refusal says nothing about earlier
   * attempts.
   */
  readonly isInDoubt: boolean;
  /** Whether the batch has records of several writes. */
  readonly isShared: boolean;
  /** Whether this broker is the leader that was asked. */
  readonly isLocal: boolean;
}

/** The partition has forgotten the producer, or somebody else has written with its id. */
const OF_SEQUENCES: ReadonlySet<Reason> = new Set(["OUT_OF_ORDER_SEQUENCE", "DUPLICATE_SEQUENCE", "PRODUCER_FENCED"]);
/**
 * The leader has other limits or newer settings than this broker, or the partition has no room for more delayed jobs,
 * job ids or messages.
 */
const OF_RECORDS: ReadonlySet<Reason> = new Set([
  "RECORD_TOO_LARGE",
  "BATCH_TOO_LARGE",
  "INVALID_FIELD",
  "QUOTA_EXCEEDED",
  "QUEUE_FULL",
]);

/**
 * Returns the next step for a batch. If the leader refuses the records of a batch that is in doubt, all its writes end
 * as unknown, because smaller batches could write them twice.
 */
export function verdictOn({ error, isInDoubt, isShared, isLocal }: FailedAttempt): Verdict {
  // This refusal alone also covers the earlier attempts: the leader has looked for the sequence first.
  if (error.reason === "PARTITIONS_ADDED") return "retry";
  const cause = causeOf(error, isLocal);
  switch (cause) {
    case "no answer":
      return "repeat";
    case "transient":
      return isInDoubt ? "repeat" : "retry";
    case "permanent":
      return isInDoubt ? "repeat" : "refuse";
    case "sequences":
      return isInDoubt ? "unknown" : "restart";
    case "records":
      if (isInDoubt) return "unknown";
      return isShared ? "split" : "refuse";
    default:
      return unreachable(cause);
  }
}

function causeOf(
  error: QuireError,
  isLocal: boolean,
): "no answer" | "transient" | "permanent" | "sequences" | "records" {
  const { reason } = error;
  if (error instanceof NoAnswerError) return error.wasSent ? "no answer" : "transient";
  if (reason === "WRITE_OUTCOME_UNKNOWN" || reason === "INTERNAL") return "no answer";
  if (OF_SEQUENCES.has(reason) || (reason === "INVALID_FIELD" && "baseSequence" in error.details)) return "sequences";
  if (OF_RECORDS.has(reason)) return "records";
  // The views of the two brokers differ. This broker's own view decides whether the topic is deleted.
  if (reason === "TOPIC_NOT_FOUND" || reason === "PARTITION_NOT_FOUND") return "transient";
  // A broker that still leads when it stops has found no successor.
  if (reason === "DISK_FULL" || (reason === "SHUTTING_DOWN" && isLocal)) return "permanent";
  return error.retry === "never" ? "permanent" : "transient";
}
