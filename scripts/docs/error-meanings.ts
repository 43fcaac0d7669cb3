/** The manual's explanation of each error. These texts are not in `REASONS`, which every client bundle contains. */
import type { Reason } from "../../src/base/errors.ts";

export const ERROR_MEANINGS: Readonly<Record<Reason, string>> = {
  NOT_LEADER: "Another broker leads the partition.",
  STALE_TERM: "The partition has a newer leader than the request expects.",
  PARTITIONS_ADDED:
    "Only for a batch with `routed_by`: partitions were added to the topic, and the batch was not written. " +
    "Refresh the metadata and partition its records again.",
  PRODUCER_FENCED:
    "A newer instance of this producer has started, or has written with a higher epoch. To take over, call " +
    "`InitProducer`.",
  STALE_GENERATION: "The partition has a newer owner in the group.",
  NOT_COORDINATOR: "Another broker is the group coordinator.",
  MEMBER_FENCED: "The member was silent for longer than its session timeout, or another member has replaced it.",
  PARTITION_NOT_OWNED: "The member does not own the partition.",
  GROUP_NOT_EMPTY: "The group has members. Stop its consumers first.",
  INCONSISTENT_GROUP: "The requested assignment strategy, order or filter differs from that of the group.",
  GROUP_KIND_MISMATCH: "A consumer group and a queue group cannot have the same name.",
  LEASE_LOST: "The worker does not hold the job, or no longer holds it. Nothing has changed.",
  JOB_CANCELLED: "The job was cancelled. Its worker should stop working on it and settle it.",
  JOB_FAILED: "The awaited job is `dead`, `expired`, `discarded` or a `duplicate`.",
  JOB_NOT_FOUND: "The job was never sent, or the group has forgotten it.",
  HALF_MESSAGE_DECIDED: "The half message already has the opposite outcome.",
  RESULT_NOT_KEPT: "The group keeps no results, has dropped this one, or could not store it.",
  ALREADY_PROCESSED: "The group has committed an offset above the transaction's `first_offset`. Continue there.",
  INVALID_TRANSACTION: "TypeScript client only: a transaction is used after its end, or inside another one.",
  SCHEMA_TOO_NEW: "TypeScript client only: a record has a later schema version than the program that reads it.",
  SCHEMA_INCOMPATIBLE:
    "TypeScript client only: a schema is not proven compatible with the earlier versions of its subject.",
  END_OFFSET_MISMATCH:
    "The partition does not end where `WriteCopy` expects it. Nothing was written; continue from `endOffset`.",
  NOT_A_COPY: "The partition contains records that `WriteCopy` did not copy from this origin.",
  CLUSTER_MISMATCH: "The broker belongs to another cluster.",
  BROKER_REMOVED: "Only between brokers: the caller was removed from the cluster.",
  RECONFIGURATION_IN_PROGRESS:
    "The partition's replicas are being changed, or the topic's last growth is not complete.",
  PRECONDITION_FAILED:
    "One of these: an AMQP declaration conflicts with an existing object or has an invalid argument; a change to " +
    "a topic or group would break its AMQP queue; the MQTT mappings do not have the expected version, or use the " +
    "topic being deleted; a topic is attached read-only; the cluster does not own the object store.",
  QUEUE_LOCKED: "The AMQP queue is exclusive to another connection.",
  EXCLUSIVE_CONSUMER: "The AMQP queue has an exclusive consumer, or cannot accept one because it has other consumers.",
  CREDENTIALS_REQUIRED: "The broker requires a login, and the call has no credentials.",
  CREDENTIALS_REFUSED:
    "The password, token, JWT or client certificate is wrong or was revoked. `problem` says why a certificate " +
    "cannot be verified.",
  CREDENTIALS_EXPIRED: "The token, JWT or client certificate has expired. Repeat the call with new credentials.",
  ENCRYPTION_REQUIRED: "The call carries a secret on a connection without TLS.",
  TLS_FAILED: "The TypeScript client could not establish TLS with a broker.",
  PERMISSION_DENIED: "No rule allows the operation, or a rule denies it.",
  LEADER_UNKNOWN: "The partition has no leader at the moment.",
  QUORUM_UNAVAILABLE: "Too few replicas respond. In `Send`, no leader has accepted the records within 30 s.",
  NOT_READY: "The broker cannot serve the request yet, for example because it or the leader has just started.",
  SHUTTING_DOWN: "The broker is stopping.",
  BROKER_UNREACHABLE: "The broker responsible for the request cannot be reached.",
  NOT_ENOUGH_BROKERS: "The cluster has fewer brokers than the requested number of replicas.",
  FEATURE_LEVEL_UNSUPPORTED:
    "The client needs a higher [feature level](docs/operate/upgrades.md), a broker does not support the " +
    "cluster's level, or a broker is disconnected while the level is being raised.",
  WRITE_OUTCOME_UNKNOWN: "The write was not confirmed in time. It may still succeed.",
  DEADLINE: "The deadline passed before the response was ready.",
  CANCELLED: "The caller cancelled the call.",
  REQUEST_FAILED: "TypeScript client only: the handler of a [request](docs/build/request-reply.md) threw an error.",
  OUT_OF_ORDER_SEQUENCE: "A batch of this producer is missing before this one.",
  DUPLICATE_SEQUENCE: "The batch was written before, and its offset is no longer known.",
  CONFLICT: "Another change was made at the same time.",
  EARLIER_BATCH_REFUSED:
    "An earlier batch of the same run, or an earlier `Send` request with `stop_on_error`, has failed.",
  TRANSACTION_ABORTED: "No part of the transaction took effect. It can be repeated as a new transaction.",
  THROTTLED:
    "The broker has too many requests or bytes in progress, either in total or for the batch's priority. If " +
    "`quota` is set, the caller has exceeded that limit of its quota, and the call cannot wait.",
  QUOTA_EXCEEDED:
    "The cluster has reached a limit, for example for consumer groups or partitions. The clients retry only if the broker names a pause.",
  DISK_FULL: "The disks of too many replicas are nearly full.",
  QUEUE_FULL:
    "The topic is an AMQP queue that has reached its length limit. Nothing was written; `positions` lists the " +
    "ranges of records that do not fit.",
  TOO_MANY_STREAMS: "The broker has reached its stream limit, or the stream has reached its subscription limit.",
  BUFFER_FULL: "TypeScript client only: the send buffer is full.",
  TABLE_FULL: "TypeScript client only: a table would exceed its memory limit.",
  OFFSET_OUT_OF_RANGE: "The partition does not have this offset, or no longer has it.",
  TOPIC_NOT_FOUND: "The topic does not exist.",
  PARTITION_NOT_FOUND: "The topic has no partition with this number.",
  GROUP_NOT_FOUND: "The group does not exist.",
  PRODUCER_NOT_FOUND:
    "The producer is not registered for transactions, or was idle for an hour. Call `RegisterProducer`.",
  HALF_MESSAGE_NOT_FOUND: "The half message was never stored, or its outcome has been forgotten.",
  SCHEDULE_NOT_FOUND: "The schedule does not exist.",
  SCHEMA_NOT_FOUND: "TypeScript client only: the subject or its version does not exist.",
  BROKER_NOT_FOUND: "The cluster has no broker with this node id.",
  CONNECTION_NOT_FOUND: "No open connection has this id.",
  SESSION_NOT_FOUND: "No MQTT session has this client id.",
  VHOST_NOT_FOUND: "The AMQP virtual host does not exist.",
  EXCHANGE_NOT_FOUND: "The AMQP exchange does not exist.",
  POLICY_NOT_FOUND: "The AMQP policy does not exist.",
  BINDING_NOT_FOUND: "No AMQP binding has this source, destination, key and arguments.",
  QUEUE_NOT_FOUND: "The AMQP queue does not exist.",
  USER_NOT_FOUND: "The user does not exist.",
  TOKEN_NOT_FOUND: "The user has no token with this id.",
  USER_ALREADY_EXISTS: "A user with this name exists.",
  TOPIC_ALREADY_EXISTS: "The topic exists. `asRequested` is `true` if it has the requested settings.",
  JOB_ALREADY_EXISTS:
    "A job in a flow has an id that is already in use. `sequences` lists up to 200 such records in the batch. " +
    "Abort the transaction.",
  SUBSCRIPTION_ALREADY_EXISTS: "The stream already has a subscription with this id.",
  SUBSCRIPTION_NOT_FOUND: "The stream has no subscription with this id.",
  RECORD_TOO_LARGE: "A record is larger than the broker allows.",
  BATCH_TOO_LARGE: "A batch is larger than the broker or the topic allows.",
  TRANSACTION_TOO_LARGE: "TypeScript client only: a transaction has too many records, bytes or partitions.",
  CORRUPT_BATCH: "The records, the record count, the sizes or the checksum of the batch do not match.",
  INVALID_QUORUM: "The combination of replicas, write quorum and read quorum is not safe.",
  INVALID_NAME: "The name is too long, is empty, or has characters that are not allowed.",
  INVALID_FIELD: "A field has an invalid value.",
  INVALID_SETTING: "A setting has an invalid value.",
  INVALID_SCHEDULE: "The cron expression, time zone or interval is invalid, or never fires.",
  INVALID_SCHEMA: "TypeScript client only: the text is not a JSON Schema or a Protobuf file that the client can read.",
  SCHEMA_VIOLATION: "TypeScript client only: a value does not match its topic's schema.",
  INVALID_PAGE_TOKEN: "The page token is not from the previous response.",
  UNSUPPORTED: "The broker does not support a part of the request. It may be older than the client.",
  BACKUP_NOT_FOUND: "Command line only: the backup or its bucket does not exist.",
  BACKUP_IN_PROGRESS: "Command line only: another command is changing the destination.",
  REGISTRY_UNAVAILABLE: "Command line only: the schema registry of `quire consume` cannot be read.",
  BACKUP_STORE_FAILED: "Command line only: the folder or bucket cannot be read or written.",
  BACKUP_DAMAGED: "Command line only: a file of a backup is missing, or does not match its checksum.",
  STORE_UNAVAILABLE: "The records are in the object store, which the broker cannot reach.",
  STORE_DAMAGED: "An object in the store is missing or damaged.",
  LOG_CORRUPT: "Stored records are damaged.",
  REPLICA_FAILED: "The broker's replica has stopped because of an error. Another replica takes over.",
  DATA_FOLDER_IN_USE: "Only when a broker starts: another process uses the data folder.",
  DATA_FOLDER_MISMATCH: "Only when a broker starts: the data folder belongs to another broker.",
  INTERNAL: "A bug in Quire.",
};
