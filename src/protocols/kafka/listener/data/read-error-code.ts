import { ErrorCode } from "../../protocol/error-codes.ts";
import { toErrorCode } from "../server/to-error-code.ts";

/** Java's consumer fails on the codes for a missing quorum or a timeout, because it expects them only of writes. */
export function readErrorCode(error: unknown): number {
  const code = toErrorCode(error);
  return code === ErrorCode.NOT_ENOUGH_REPLICAS || code === ErrorCode.REQUEST_TIMED_OUT
    ? ErrorCode.NOT_LEADER_OR_FOLLOWER
    : code;
}
