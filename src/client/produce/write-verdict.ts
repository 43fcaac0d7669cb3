import { unreachable } from "../../base/assert.ts";
import type { QuireError } from "../../base/errors.ts";

/**
 * Determines what the producer does with a batch after a failed write.
 * - `resend`: send the batch again.
 * - `renumber`: send the batch again with new sequences.
 * - `reject`: reject the records of the batch.
 * - `unknown`: reject the records of the batch with WRITE_OUTCOME_UNKNOWN, because they may have been written.
 * - `fenced`: reject the records of the batch, and send no further records.
 */
export type WriteVerdict = "resend" | "renumber" | "reject" | "unknown" | "fenced";

export interface WriteFacts {
  /** Whether the batch has a sequence, which idempotent producers assign. */
  readonly hasSequence: boolean;
  /**
   * Whether the epoch of the sequence is the newest that this client has used in the partition, and the client has not
   * requested new epochs since.
   */
  readonly isCurrent: boolean;
  /** Whether an attempt may have written the batch. */
  readonly outcomeUnknown: boolean;
  readonly retryUnknown: boolean;
}

/**
 * Returns the verdict on a failed write. A batch that may have been written is sent again only if it has a sequence, or
 * if the user accepts duplicates (`retryUnknown`).
 */
export function verdictOnWrite(error: QuireError, facts: WriteFacts): WriteVerdict {
  const { retry } = error;
  switch (retry) {
    case "never":
      // The batch keeps its place until the metadata names the new partitions of its records.
      if (error.reason === "PARTITIONS_ADDED") return "resend";
      return facts.hasSequence ? verdictOnSequence(error, facts) : "reject";
    case "refresh":
    case "wait":
      return "resend";
    case "idempotent":
      return facts.retryUnknown || facts.hasSequence ? "resend" : "reject";
    default:
      return unreachable(retry);
  }
}

function verdictOnSequence({ reason }: QuireError, { isCurrent, outcomeUnknown }: WriteFacts): WriteVerdict {
  switch (reason) {
    case "OUT_OF_ORDER_SEQUENCE":
      // If every attempt was refused, the batch was not written and can get new sequences. Otherwise, a retry with new
      // sequences could write it twice.
      return outcomeUnknown ? "unknown" : "renumber";
    case "PRODUCER_FENCED":
      return isCurrent ? "fenced" : "unknown";
    case "DUPLICATE_SEQUENCE":
      return "unknown";
    default:
      return "reject";
  }
}
