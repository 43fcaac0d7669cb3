import type { Resource } from "../../../../base/access/access.ts";
import { InvariantError } from "../../../../base/assert.ts";
import { QuireError, type Reason } from "../../../../base/errors.ts";
import { ErrorCode } from "../../protocol/error-codes.ts";

type Code = (typeof ErrorCode)[keyof typeof ErrorCode];

/** The errors that mean the same in every request. */
const CODES: Readonly<Partial<Record<Reason, Code>>> = {
  PRODUCER_FENCED: ErrorCode.INVALID_PRODUCER_EPOCH,
  STALE_GENERATION: ErrorCode.ILLEGAL_GENERATION,
  NOT_COORDINATOR: ErrorCode.NOT_COORDINATOR,
  MEMBER_FENCED: ErrorCode.UNKNOWN_MEMBER_ID,
  GROUP_NOT_EMPTY: ErrorCode.NON_EMPTY_GROUP,
  INCONSISTENT_GROUP: ErrorCode.INCONSISTENT_GROUP_PROTOCOL,
  GROUP_KIND_MISMATCH: ErrorCode.INCONSISTENT_GROUP_PROTOCOL,
  INVALID_TRANSACTION: ErrorCode.INVALID_TXN_STATE,
  TRANSACTION_ABORTED: ErrorCode.INVALID_TXN_STATE,
  TRANSACTION_TOO_LARGE: ErrorCode.POLICY_VIOLATION,
  RECONFIGURATION_IN_PROGRESS: ErrorCode.REASSIGNMENT_IN_PROGRESS,
  CREDENTIALS_REQUIRED: ErrorCode.SASL_AUTHENTICATION_FAILED,
  CREDENTIALS_REFUSED: ErrorCode.SASL_AUTHENTICATION_FAILED,
  CREDENTIALS_EXPIRED: ErrorCode.SASL_AUTHENTICATION_FAILED,
  ENCRYPTION_REQUIRED: ErrorCode.SASL_AUTHENTICATION_FAILED,
  NOT_ENOUGH_BROKERS: ErrorCode.INVALID_REPLICATION_FACTOR,
  FEATURE_LEVEL_UNSUPPORTED: ErrorCode.UNSUPPORTED_VERSION,
  OUT_OF_ORDER_SEQUENCE: ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER,
  QUOTA_EXCEEDED: ErrorCode.POLICY_VIOLATION,
  QUEUE_FULL: ErrorCode.POLICY_VIOLATION,
  PRECONDITION_FAILED: ErrorCode.POLICY_VIOLATION,
  OFFSET_OUT_OF_RANGE: ErrorCode.OFFSET_OUT_OF_RANGE,
  TOPIC_NOT_FOUND: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  PARTITION_NOT_FOUND: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  GROUP_NOT_FOUND: ErrorCode.GROUP_ID_NOT_FOUND,
  PRODUCER_NOT_FOUND: ErrorCode.INVALID_PRODUCER_ID_MAPPING,
  BROKER_NOT_FOUND: ErrorCode.BROKER_NOT_AVAILABLE,
  USER_NOT_FOUND: ErrorCode.RESOURCE_NOT_FOUND,
  TOKEN_NOT_FOUND: ErrorCode.RESOURCE_NOT_FOUND,
  USER_ALREADY_EXISTS: ErrorCode.DUPLICATE_RESOURCE,
  TOPIC_ALREADY_EXISTS: ErrorCode.TOPIC_ALREADY_EXISTS,
  RECORD_TOO_LARGE: ErrorCode.MESSAGE_TOO_LARGE,
  BATCH_TOO_LARGE: ErrorCode.MESSAGE_TOO_LARGE,
  CORRUPT_BATCH: ErrorCode.CORRUPT_MESSAGE,
  INVALID_QUORUM: ErrorCode.INVALID_CONFIG,
  INVALID_SETTING: ErrorCode.INVALID_CONFIG,
  INVALID_FIELD: ErrorCode.INVALID_REQUEST,
  UNSUPPORTED: ErrorCode.INVALID_REQUEST,
  STORE_UNAVAILABLE: ErrorCode.KAFKA_STORAGE_ERROR,
  STORE_DAMAGED: ErrorCode.KAFKA_STORAGE_ERROR,
  LOG_CORRUPT: ErrorCode.KAFKA_STORAGE_ERROR,
};

/**
 * Errors of a partition's leader that a client retries. Other such errors become NOT_LEADER_OR_FOLLOWER, which every
 * request to a leader may get.
 */
const OF_LEADERS: Readonly<Partial<Record<Reason, Code>>> = {
  QUORUM_UNAVAILABLE: ErrorCode.NOT_ENOUGH_REPLICAS,
  WRITE_OUTCOME_UNKNOWN: ErrorCode.REQUEST_TIMED_OUT,
  DEADLINE: ErrorCode.REQUEST_TIMED_OUT,
  THROTTLED: ErrorCode.REQUEST_TIMED_OUT,
  CONFLICT: ErrorCode.REQUEST_TIMED_OUT,
  DISK_FULL: ErrorCode.KAFKA_STORAGE_ERROR,
};

const DENIED: Readonly<Partial<Record<Resource, Code>>> = {
  topic: ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  group: ErrorCode.GROUP_AUTHORIZATION_FAILED,
  producer: ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
  cluster: ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
};

/**
 * Returns Kafka's code for an error. A client retries only the codes that it expects of a request, so the code of a
 * passing problem depends on who answers.
 *
 * @param resource what the request is about: `topic` for a partition's leader, `group` and `producer` for a
 *   coordinator, `cluster` for the controller
 * @throws anything but a QuireError, and a broken invariant; the listener logs these and closes the connection
 */
export function toErrorCode(error: unknown, resource: Resource = "topic"): Code {
  if (!(error instanceof QuireError)) throw error;
  if (error.cause instanceof InvariantError) throw error.cause;
  const { reason, details, retry } = error;
  if (reason === "PERMISSION_DENIED")
    return DENIED[details["resource"] as Resource] ?? DENIED[resource] ?? ErrorCode.CLUSTER_AUTHORIZATION_FAILED;
  if (reason === "INVALID_NAME") return invalidName(resource);
  const code = CODES[reason];
  if (code !== undefined) return code;
  if (retry === "never" && reason !== "CANCELLED") return ErrorCode.UNKNOWN_SERVER_ERROR;
  if (resource === "topic") return OF_LEADERS[reason] ?? ErrorCode.NOT_LEADER_OR_FOLLOWER;
  if (resource === "cluster")
    return retry === "refresh" || reason === "NOT_READY" ? ErrorCode.NOT_CONTROLLER : ErrorCode.REQUEST_TIMED_OUT;
  if (reason === "NOT_READY") return ErrorCode.COORDINATOR_LOAD_IN_PROGRESS;
  return retry === "refresh" ? ErrorCode.NOT_COORDINATOR : ErrorCode.COORDINATOR_NOT_AVAILABLE;
}

function invalidName(resource: Resource): Code {
  if (resource === "group") return ErrorCode.INVALID_GROUP_ID;
  return resource === "producer" ? ErrorCode.INVALID_REQUEST : ErrorCode.INVALID_TOPIC_EXCEPTION;
}
