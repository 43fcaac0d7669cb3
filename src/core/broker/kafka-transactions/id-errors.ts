import { unreachable } from "../../../base/assert.ts";
import { QuireError } from "../../../base/errors.ts";
import { transactionLimits } from "../../../base/limits.ts";
import type { IdRefusal } from "./id-steps.ts";

const SHOWN_LENGTH = 100;

/** Returns the words for an id in a message. A long id is cut, because one request can cause thousands of errors. */
export const describeId = (transactionalId: string): string =>
  "transactional id " +
  `${JSON.stringify(transactionalId.slice(0, SHOWN_LENGTH))}${transactionalId.length > SHOWN_LENGTH ? "..." : ""}`;

/** Returns the error for a refused request of a Kafka producer. */
export function idRefusal(refusal: IdRefusal, transactionalId: string): QuireError {
  const name = describeId(transactionalId);
  switch (refusal) {
    case "unknown":
      return new QuireError(
        "PRODUCER_NOT_FOUND",
        `${name} has expired, or has another producer id; initialize the producer again`,
      );
    case "fenced":
      return new QuireError(
        "PRODUCER_FENCED",
        `${name} has a newer instance, or the cluster has aborted its transaction; start the producer again`,
      );
    case "busy":
      return new QuireError(
        "CONFLICT",
        `the previous transaction of ${name} waits for a partition without a leader; try again in a moment`,
      );
    case "contradicts":
      return new QuireError(
        "INVALID_TRANSACTION",
        `${name} has no open transaction, and its last one did not end in the requested way`,
      );
    case "full": {
      const { transactionalIdsPerCoordinator: ids, participants } = transactionLimits;
      const message =
        `${name} exceeds the limit of ${ids} ids in use for each coordinator, ` +
        `or of ${participants} partitions in a transaction; use fewer`;
      return new QuireError("QUOTA_EXCEEDED", message, { details: { limit: ids } });
    }
    default:
      return unreachable(refusal);
  }
}

export const notInTransaction = (transactionalId: string): QuireError =>
  new QuireError(
    "INVALID_TRANSACTION",
    `${describeId(transactionalId)} has no open transaction with this partition; add the partition first`,
  );
