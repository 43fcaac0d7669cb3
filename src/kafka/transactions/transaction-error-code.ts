import { QuireError } from "../../base/errors.js";
import { ErrorCode } from "../protocol/error-codes.js";
import type { KafkaCall } from "../server/api.js";
import { toErrorCode } from "../server/to-error-code.js";

/**
 * Returns the code for an error of a transaction's coordinator.
 *
 * @param fencedFrom the first version of the request that knows PRODUCER_FENCED
 */
export function transactionErrorCode(thrown: unknown, { version }: KafkaCall, fencedFrom: number): number {
  const reason = thrown instanceof QuireError ? thrown.reason : undefined;
  if (reason === "CONFLICT") return ErrorCode.CONCURRENT_TRANSACTIONS;
  return reason === "PRODUCER_FENCED" && version >= fencedFrom ? ErrorCode.PRODUCER_FENCED : toErrorCode(thrown, "producer");
}
