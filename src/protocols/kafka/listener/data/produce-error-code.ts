import type { QuireError } from "../../../../base/errors.ts";
import { ErrorCode } from "../../protocol/error-codes.ts";
import { toErrorCode } from "../server/to-error-code.ts";

/** Returns the code for a batch that was refused, or has failed. */
export function produceErrorCode(error: QuireError): number {
  const { reason, details } = error;
  if (reason === "INVALID_FIELD")
    return details["field"] === "timestamp" ? ErrorCode.INVALID_TIMESTAMP : ErrorCode.INVALID_RECORD;
  // Clients retry CORRUPT_MESSAGE, which helps only if the batch was damaged on its way.
  if (reason === "CORRUPT_BATCH" && details["stated"] === undefined) return ErrorCode.INVALID_RECORD;
  if (reason === "UNSUPPORTED")
    return details["field"] === "compression"
      ? ErrorCode.UNSUPPORTED_COMPRESSION_TYPE
      : ErrorCode.UNSUPPORTED_FOR_MESSAGE_FORMAT;
  // After REQUEST_TIMED_OUT, librdkafka assumes that the batch may be written. It then stops for good when the next
  // batch is out of order.
  if (reason === "THROTTLED") return ErrorCode.NOT_ENOUGH_REPLICAS;
  return toErrorCode(error);
}
