import { QuireError, type Reason } from "../../../../base/errors.ts";
import { ErrorCode, errorNameOf } from "../../protocol/error-codes.ts";

/** The errors after which a request is repeated, with new metadata. */
const PASSING: readonly number[] = [
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.LEADER_NOT_AVAILABLE,
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.REQUEST_TIMED_OUT,
  ErrorCode.BROKER_NOT_AVAILABLE,
  ErrorCode.REPLICA_NOT_AVAILABLE,
  ErrorCode.NETWORK_EXCEPTION,
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  ErrorCode.NOT_COORDINATOR,
  ErrorCode.KAFKA_STORAGE_ERROR,
  ErrorCode.FENCED_LEADER_EPOCH,
  ErrorCode.UNKNOWN_LEADER_EPOCH,
  ErrorCode.OFFSET_NOT_AVAILABLE,
  ErrorCode.UNSTABLE_OFFSET_COMMIT,
  ErrorCode.UNKNOWN_TOPIC_ID,
  ErrorCode.INCONSISTENT_TOPIC_ID,
];

const REASONS: Readonly<Record<number, Reason>> = {
  [ErrorCode.TOPIC_AUTHORIZATION_FAILED]: "PERMISSION_DENIED",
  [ErrorCode.GROUP_AUTHORIZATION_FAILED]: "PERMISSION_DENIED",
  [ErrorCode.CLUSTER_AUTHORIZATION_FAILED]: "PERMISSION_DENIED",
  [ErrorCode.SASL_AUTHENTICATION_FAILED]: "CREDENTIALS_REFUSED",
  [ErrorCode.UNSUPPORTED_SASL_MECHANISM]: "CREDENTIALS_REFUSED",
  [ErrorCode.ILLEGAL_SASL_STATE]: "CREDENTIALS_REFUSED",
  [ErrorCode.UNSUPPORTED_VERSION]: "UNSUPPORTED",
  [ErrorCode.GROUP_ID_NOT_FOUND]: "GROUP_NOT_FOUND",
  // A commit without a generation gets one of these if the group has members.
  [ErrorCode.UNKNOWN_MEMBER_ID]: "GROUP_NOT_EMPTY",
  [ErrorCode.ILLEGAL_GENERATION]: "GROUP_NOT_EMPTY",
  [ErrorCode.REBALANCE_IN_PROGRESS]: "GROUP_NOT_EMPTY",
  [ErrorCode.STALE_MEMBER_EPOCH]: "GROUP_NOT_EMPTY",
};

export interface KafkaOutcome {
  readonly errorCode: number;
  readonly errorMessage?: string | null;
}

/** Returns the error in a response, if it has one. @param action what has failed, such as "reading orders/3" */
export function errorOf(action: string, { errorCode, errorMessage }: KafkaOutcome): QuireError | undefined {
  if (errorCode === ErrorCode.NONE) return undefined;
  const reason = PASSING.includes(errorCode) ? "NOT_READY" : (REASONS[errorCode] ?? "REQUEST_FAILED");
  return new QuireError(
    reason,
    `${action} failed with ${errorNameOf(errorCode)}${errorMessage ? `: ${errorMessage}` : ""}`,
  );
}

/** Returns a part of a response. @throws QuireError if it has an error or is missing */
export function succeeded<Outcome extends KafkaOutcome>(action: string, outcome: Outcome | undefined): Outcome {
  if (outcome === undefined) throw new QuireError("NOT_READY", `${action} got no answer`);
  const error = errorOf(action, outcome);
  if (error !== undefined) throw error;
  return outcome;
}
