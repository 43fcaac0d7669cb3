import { QuireError } from "../../../../base/errors.ts";
import { type TransactionId, transactionName } from "../../../../base/transaction-id.ts";
import type { Decision } from "./coordinator-state.ts";

export const fenced = (producerId: number): QuireError =>
  new QuireError(
    "PRODUCER_FENCED",
    `a newer instance with the name of producer ${producerId} has started, ` +
      "and this one can no longer commit transactions",
    {
      details: { producerId },
    },
  );

/** Returns the error for a request to end a transaction. `timeoutMs` is that of its producer, if known. */
export function refusalOf(decision: Decision, id: TransactionId, timeoutMs: number | undefined): QuireError {
  const { producerId, epoch } = id;
  const name = transactionName(id);
  if (decision === "fenced") return fenced(producerId);
  if (decision === "foreign")
    return new QuireError(
      "PERMISSION_DENIED",
      `transaction ${name} belongs to another user; ending it needs the permission to alter the cluster`,
    );
  if (decision === "unknown") {
    const message =
      `producer ${producerId} is not registered for transactions, or was idle for too long; ` +
      "check the id, or get a new one from RegisterProducer";
    return new QuireError("PRODUCER_NOT_FOUND", message, { details: { producerId } });
  }
  if (decision === "superseded") {
    const description =
      `is ${epoch}, but producer ${producerId} has committed a later transaction, ` +
      `and the outcome of ${name} is no longer known`;
    return new QuireError("INVALID_FIELD", `epoch ${description}; use a higher epoch for each transaction`, {
      fields: [{ field: "epoch", description }],
    });
  }
  const why =
    timeoutMs === undefined ? "" : `, by a request or because it was open for more than ${timeoutMs} ms (timeout_ms)`;
  return new QuireError(
    "TRANSACTION_ABORTED",
    `transaction ${name} was aborted${why}; nothing of it counts; repeat it with the next epoch`,
    {
      details: { producerId, producerEpoch: epoch },
    },
  );
}
