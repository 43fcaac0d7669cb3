/**
 * The table of all errors that a user can get: reason, gRPC status, whether a retry helps, and the keys of `details`.
 *
 * A `QuireError` is an answer to the user. A broken invariant is an `InvariantError`, which stops the broker.
 */
import { shareInstances } from "./share-instances.ts";
import { abridged } from "./shown.ts";

/** Status codes of gRPC by name (grpc/grpc, doc/statuscodes.md). */
export const GrpcStatus = {
  CANCELLED: 1,
  UNKNOWN: 2,
  INVALID_ARGUMENT: 3,
  DEADLINE_EXCEEDED: 4,
  NOT_FOUND: 5,
  ALREADY_EXISTS: 6,
  PERMISSION_DENIED: 7,
  RESOURCE_EXHAUSTED: 8,
  FAILED_PRECONDITION: 9,
  ABORTED: 10,
  OUT_OF_RANGE: 11,
  UNIMPLEMENTED: 12,
  INTERNAL: 13,
  UNAVAILABLE: 14,
  DATA_LOSS: 15,
  UNAUTHENTICATED: 16,
} as const;
export type GrpcStatusName = keyof typeof GrpcStatus;

/**
 * Whether a retry helps after an error that a broker has sent.
 * - `never`: the same request fails again.
 * - `refresh`: nothing was done. Look up the broker in charge again, then retry there.
 * - `wait`: nothing was done. Retry after a pause.
 * - `idempotent`: the outcome is unknown. A retry may write the records twice, unless the producer sends the same epoch
 *   and sequence again.
 */
export type Retry = "never" | "refresh" | "wait" | "idempotent";

interface ReasonRow {
  readonly status: GrpcStatusName;
  readonly retry: Retry;
  /** The keys that `details` can have in errors from a broker, separated by spaces. */
  readonly keys: string;
}
const row = (status: GrpcStatusName, retry: Retry, keys = ""): ReasonRow => ({ status, retry, keys });

/** All errors by their reason. `docs/reference/errors.md` explains each of them for users. */
export const REASONS = {
  // The request does not match the current state of its partition, producer, consumer group or cluster.
  NOT_LEADER: row("FAILED_PRECONDITION", "refresh", "topic partition leaderNodeId leaderAddress term"),
  STALE_TERM: row("FAILED_PRECONDITION", "refresh", "topic partition term"),
  /** The batch was placed by an outdated number of partitions. It is not written, and never will be. */
  PARTITIONS_ADDED: row("FAILED_PRECONDITION", "never", "topic partition partitions"),
  PRODUCER_FENCED: row(
    "FAILED_PRECONDITION",
    "never",
    "producerId producerEpoch baseSequence recordCount currentEpoch",
  ),
  STALE_GENERATION: row("FAILED_PRECONDITION", "never", "topic partition group memberId generation currentGeneration"),
  /** Another broker coordinates the consumer group. The details name that broker. */
  NOT_COORDINATOR: row("FAILED_PRECONDITION", "refresh", "group coordinatorNodeId coordinatorAddress"),
  /** The member's session has expired, or another consumer has taken the member's place. */
  MEMBER_FENCED: row("FAILED_PRECONDITION", "never", "group memberId successor"),
  PARTITION_NOT_OWNED: row("FAILED_PRECONDITION", "never", "topic partition group memberId generation"),
  GROUP_NOT_EMPTY: row("FAILED_PRECONDITION", "never", "topic partition group memberId generation members"),
  /** The member requests an assignment strategy or an order that differs from that of its group. */
  INCONSISTENT_GROUP: row("FAILED_PRECONDITION", "never", "group strategy inForce"),
  /** A consumer group by partition and a queue group cannot have the same name. */
  GROUP_KIND_MISMATCH: row("FAILED_PRECONDITION", "never", "group"),
  /** The worker does not hold the job, or no longer. */
  LEASE_LOST: row("FAILED_PRECONDITION", "never", "partition offset"),
  JOB_CANCELLED: row("FAILED_PRECONDITION", "never", "partition offset"),
  JOB_FAILED: row("FAILED_PRECONDITION", "never", "partition offset outcome"),
  JOB_NOT_FOUND: row("NOT_FOUND", "never", "topic group"),
  HALF_MESSAGE_DECIDED: row("FAILED_PRECONDITION", "never", "topic transactionId outcome"),
  RESULT_NOT_KEPT: row("FAILED_PRECONDITION", "never", "topic group"),
  /** The group's committed offset is above the first one that a transaction has processed. */
  ALREADY_PROCESSED: row("FAILED_PRECONDITION", "never", "topic partition group committed"),
  /** The program uses a transaction of the client after its end, or inside another one. */
  INVALID_TRANSACTION: row("FAILED_PRECONDITION", "never"),
  /** A record has a later schema version than the program that reads it. */
  SCHEMA_TOO_NEW: row("FAILED_PRECONDITION", "never", "topic partition offset version knownVersion"),
  SCHEMA_INCOMPATIBLE: row("FAILED_PRECONDITION", "never", "subject compatibility"),
  /** The partition does not end at the offset that a copy expects. */
  END_OFFSET_MISMATCH: row("FAILED_PRECONDITION", "never", "topic partition endOffset"),
  /** The partition has records that do not come from the source of a copy. */
  NOT_A_COPY: row("FAILED_PRECONDITION", "never", "topic partition origin copiedEndOffset endOffset"),
  CLUSTER_MISMATCH: row("FAILED_PRECONDITION", "never"),
  /** Only brokers receive this error: the receiver was removed from the cluster. */
  BROKER_REMOVED: row("FAILED_PRECONDITION", "never", "nodeId"),
  RECONFIGURATION_IN_PROGRESS: row("FAILED_PRECONDITION", "wait"),
  /** An AMQP request contradicts an existing object, or has an invalid argument. */
  PRECONDITION_FAILED: row("FAILED_PRECONDITION", "never", "vhost name"),
  /** The AMQP queue is exclusive to another connection. */
  QUEUE_LOCKED: row("FAILED_PRECONDITION", "never", "vhost name"),
  EXCLUSIVE_CONSUMER: row("FAILED_PRECONDITION", "never", "vhost name"),
  // The caller is not known, or lacks a permission.
  CREDENTIALS_REQUIRED: row("UNAUTHENTICATED", "never"),
  /** `details.problem` is set if the broker cannot verify the client certificate. */
  CREDENTIALS_REFUSED: row("UNAUTHENTICATED", "never", "problem"),
  CREDENTIALS_EXPIRED: row("UNAUTHENTICATED", "never"),
  /** The call carries a secret on a connection without TLS. */
  ENCRYPTION_REQUIRED: row("UNAUTHENTICATED", "never"),
  /**
   * The client and the broker could not establish TLS. `details.problem` says why. Only the client reports this error.
   */
  TLS_FAILED: row("UNAUTHENTICATED", "never", "address problem"),
  PERMISSION_DENIED: row("PERMISSION_DENIED", "never", "user operation resource name"),
  // The cluster cannot carry out the request at the moment.
  LEADER_UNKNOWN: row("UNAVAILABLE", "refresh", "topic partition"),
  QUORUM_UNAVAILABLE: row("UNAVAILABLE", "wait", "topic partition"),
  NOT_READY: row(
    "UNAVAILABLE",
    "wait",
    "topic partition term nodeId group memberId generation newestGeneration " +
      "producerId producerEpoch baseSequence recordCount",
  ),
  SHUTTING_DOWN: row("UNAVAILABLE", "refresh"),
  BROKER_UNREACHABLE: row("UNAVAILABLE", "refresh", "nodeId address group"),
  NOT_ENOUGH_BROKERS: row("FAILED_PRECONDITION", "never", "replicas brokers"),
  FEATURE_LEVEL_UNSUPPORTED: row("FAILED_PRECONDITION", "never", "featureLevel brokers"),
  // The call ended without a result.
  WRITE_OUTCOME_UNKNOWN: row("DEADLINE_EXCEEDED", "idempotent", "topic partition timeoutMs baseOffset term"),
  DEADLINE: row("DEADLINE_EXCEEDED", "wait", "group progressTimeoutMs"),
  CANCELLED: row("CANCELLED", "never"),
  /** The handler of a responder has thrown. Only the client reports this error. */
  REQUEST_FAILED: row("UNKNOWN", "never", "topic message name code"),
  // Writes or changes are out of order.
  OUT_OF_ORDER_SEQUENCE: row("ABORTED", "never", "producerId producerEpoch baseSequence recordCount nextSequence"),
  /** The batch was written before, and its offset is no longer known. */
  DUPLICATE_SEQUENCE: row(
    "ALREADY_EXISTS",
    "never",
    "producerId producerEpoch baseSequence recordCount oldestSequence",
  ),
  CONFLICT: row("ABORTED", "wait", "group version"),
  EARLIER_BATCH_REFUSED: row("ABORTED", "refresh", "topic partition"),
  /** Nothing of the transaction counts. It can be repeated as a new one. */
  TRANSACTION_ABORTED: row("ABORTED", "never", "producerId producerEpoch"),
  // A limit is reached.
  THROTTLED: row("RESOURCE_EXHAUSTED", "wait", "limit waiters bytes priority quota user clientId"),
  QUOTA_EXCEEDED: row("RESOURCE_EXHAUSTED", "wait", "limit bytes group members"),
  DISK_FULL: row("RESOURCE_EXHAUSTED", "wait", "topic partition brokers"),
  /** An AMQP queue has reached its length limit, or a temporary one its memory. */
  QUEUE_FULL: row("RESOURCE_EXHAUSTED", "wait", "vhost name limit positions"),
  TOO_MANY_STREAMS: row("RESOURCE_EXHAUSTED", "wait", "limit streams"),
  /** The send buffer of the client is full, and the record was not sent. */
  BUFFER_FULL: row("RESOURCE_EXHAUSTED", "wait"),
  /** A table of the client would exceed its limit of memory. */
  TABLE_FULL: row("RESOURCE_EXHAUSTED", "never", "topic limit"),
  // Something does not exist, or already exists.
  OFFSET_OUT_OF_RANGE: row("OUT_OF_RANGE", "never", "topic partition offset earliest latest term"),
  TOPIC_NOT_FOUND: row("NOT_FOUND", "never", "topic"),
  PARTITION_NOT_FOUND: row("NOT_FOUND", "never", "topic partition partitions"),
  GROUP_NOT_FOUND: row("NOT_FOUND", "never", "topic partition group memberId generation"),
  PRODUCER_NOT_FOUND: row("NOT_FOUND", "never", "producerId"),
  HALF_MESSAGE_NOT_FOUND: row("NOT_FOUND", "never", "topic transactionId"),
  SCHEDULE_NOT_FOUND: row("NOT_FOUND", "never", "topic schedule"),
  SCHEMA_NOT_FOUND: row("NOT_FOUND", "never", "subject version"),
  BROKER_NOT_FOUND: row("NOT_FOUND", "never", "nodeId"),
  CONNECTION_NOT_FOUND: row("NOT_FOUND", "never", "id"),
  SESSION_NOT_FOUND: row("NOT_FOUND", "never", "clientId"),
  VHOST_NOT_FOUND: row("NOT_FOUND", "never", "vhost"),
  EXCHANGE_NOT_FOUND: row("NOT_FOUND", "never", "vhost name"),
  POLICY_NOT_FOUND: row("NOT_FOUND", "never", "vhost name"),
  BINDING_NOT_FOUND: row("NOT_FOUND", "never", "vhost"),
  QUEUE_NOT_FOUND: row("NOT_FOUND", "never", "vhost name"),
  USER_NOT_FOUND: row("NOT_FOUND", "never", "user"),
  TOKEN_NOT_FOUND: row("NOT_FOUND", "never", "user id"),
  USER_ALREADY_EXISTS: row("ALREADY_EXISTS", "never", "user"),
  TOPIC_ALREADY_EXISTS: row(
    "ALREADY_EXISTS",
    "never",
    "topic topicId partitions replicas writeQuorum readQuorum asRequested",
  ),
  JOB_ALREADY_EXISTS: row("ALREADY_EXISTS", "never", "topic partition jobId sequences"),
  SUBSCRIPTION_ALREADY_EXISTS: row("ALREADY_EXISTS", "never", "subscriptionId"),
  SUBSCRIPTION_NOT_FOUND: row("NOT_FOUND", "never", "subscriptionId"),
  // The request is invalid.
  RECORD_TOO_LARGE: row("INVALID_ARGUMENT", "never", "bytes limit topic partition offset nextOffset"),
  BATCH_TOO_LARGE: row("INVALID_ARGUMENT", "never", "bytes limit"),
  TRANSACTION_TOO_LARGE: row("INVALID_ARGUMENT", "never"),
  CORRUPT_BATCH: row(
    "INVALID_ARGUMENT",
    "never",
    "bytes uncompressedBytes recordCount found stated computed topic partition offset nextOffset",
  ),
  INVALID_QUORUM: row("INVALID_ARGUMENT", "never", "n w r"),
  INVALID_NAME: row("INVALID_ARGUMENT", "never", "name field"),
  INVALID_FIELD: row(
    "INVALID_ARGUMENT",
    "never",
    "field value limit partitions current nodeId count baseTimestampMs " +
      "maxTimestampMs producerId producerEpoch baseSequence recordCount",
  ),
  INVALID_SETTING: row("INVALID_ARGUMENT", "never", "setting"),
  INVALID_SCHEDULE: row("INVALID_ARGUMENT", "never", "field"),
  /** The text of a schema cannot be parsed. */
  INVALID_SCHEMA: row("INVALID_ARGUMENT", "never"),
  /** A value does not fit the schema of its topic. `fields` has the paths and the messages of the validator. */
  SCHEMA_VIOLATION: row("INVALID_ARGUMENT", "never", "topic partition offset"),
  INVALID_PAGE_TOKEN: row("INVALID_ARGUMENT", "never", "field"),
  UNSUPPORTED: row("UNIMPLEMENTED", "never", "compression field partition offset nextOffset"),
  // Backups. Only the command line reports these.
  BACKUP_NOT_FOUND: row("NOT_FOUND", "never"),
  BACKUP_IN_PROGRESS: row("UNAVAILABLE", "wait"),
  BACKUP_STORE_FAILED: row("UNAVAILABLE", "wait"),
  BACKUP_DAMAGED: row("DATA_LOSS", "never", "file problem"),
  // Only the command line reports it.
  REGISTRY_UNAVAILABLE: row("UNAVAILABLE", "wait"),
  // The object store of tiered topics has a problem.
  STORE_UNAVAILABLE: row("UNAVAILABLE", "wait", "topic partition"),
  STORE_DAMAGED: row("DATA_LOSS", "never", "file"),
  // A disk, a data folder or the broker itself has a problem.
  LOG_CORRUPT: row("DATA_LOSS", "never"),
  REPLICA_FAILED: row("UNAVAILABLE", "refresh", "topic partition"),
  DATA_FOLDER_IN_USE: row("FAILED_PRECONDITION", "never"),
  DATA_FOLDER_MISMATCH: row("FAILED_PRECONDITION", "never"),
  INTERNAL: row("INTERNAL", "never"),
} as const satisfies Record<string, ReasonRow>;

export type Reason = keyof typeof REASONS;

/** Whether `text` is a key of `REASONS`. A newer broker may send other reasons. */
export const isReason = (text: string): text is Reason => Object.hasOwn(REASONS, text);

export interface QuireErrorOptions {
  /**
   * Values for programs that handle the error. Keys are in camelCase. `REASONS` lists the keys of errors from a broker.
   */
  readonly details?: Readonly<Record<string, string | number>>;
  /** The shortest useful pause before a retry, in milliseconds. */
  readonly retryAfterMs?: number;
  /** The invalid fields of the request. Sent as `google.rpc.BadRequest`. */
  readonly fields?: readonly { readonly field: string; readonly description: string }[];
  readonly cause?: unknown;
}

/** An error that the client or a broker reports. `reason` identifies the kind of error. */
export class QuireError extends Error {
  override name = "QuireError";
  readonly reason: Reason;
  readonly details: Readonly<Record<string, string | number>>;
  readonly retryAfterMs: number | undefined;
  readonly fields: readonly { readonly field: string; readonly description: string }[];

  constructor(reason: Reason, message: string, options: QuireErrorOptions = {}) {
    // Hundreds of messages quote input, so their length is bounded here, once.
    super(abridged(message), options.cause === undefined ? undefined : { cause: options.cause });
    this.reason = reason;
    this.details = options.details ?? {};
    this.retryAfterMs = options.retryAfterMs;
    this.fields =
      options.fields?.map(({ field, description }) => ({
        field: abridged(field),
        description: abridged(description),
      })) ?? [];
  }

  get status(): GrpcStatusName {
    return REASONS[this.reason].status;
  }

  get retry(): Retry {
    return REASONS[this.reason].retry;
  }
}

shareInstances(QuireError, "QuireError");

/** Returns a `QuireError` unchanged. Wraps any other thrown value in a `QuireError` with the reason INTERNAL. */
export function toQuireError(thrown: unknown): QuireError {
  if (thrown instanceof QuireError) return thrown;
  const message = thrown instanceof Error ? thrown.message : String(thrown);
  return new QuireError("INTERNAL", `unexpected failure: ${message}`, { cause: thrown });
}

/** Returns a `QuireError` unchanged. Throws any other value again, because it is a bug and not a refusal. */
export function toRefusal(thrown: unknown): QuireError {
  if (thrown instanceof QuireError) return thrown;
  throw thrown;
}
