/** The public interface of the TypeScript client. Programs cannot import any other module of the package. */

export type { AccessRule, CredentialKind, Operation, Quota, Resource } from "../base/access/access.js";
export type { BrokenLink } from "../base/cluster/broken-links.js";
export type { BrokerStateName } from "../base/cluster/broker-state.js";
export type { DiskHealth } from "../base/cluster/disk-health.js";
export type { ReplicaCondition } from "../base/cluster/replica-condition.js";
export type {
  RequestedVerification,
  VerificationCycle,
  VerificationStatus,
} from "../base/cluster/verification-status.js";
export type {
  ConnectionDescription,
  ConnectionOrder,
  ConnectionRates,
  ConnectionSelection,
  ConnectionSubscription,
} from "../base/connections/connection-description.js";
export { QuireError, type Reason } from "../base/errors.js";
export type { Filter } from "../base/filters/filter.js";
export type { ClusterLoad, LoadClient, LoadSource } from "../base/load/load-source.js";
export type { OnChildFailure } from "../base/queues/flow-link.js";
export type { MissedOccurrences, ScheduleHolder, ScheduleOverlap } from "../base/queues/schedule-rules.js";
export type { AcksName, CompressionName } from "../base/records/record-batch.js";
export type { ChangedDefault, ClusterCompatibility } from "../base/settings/compatibility.js";
export type { DisplayName } from "../base/topics/display-name.js";
export type { Growth } from "../base/topics/growth.js";
export type { PartitionWait } from "../base/topics/partition-wait.js";
export type { PartyKind, TopicParty, TopicTraffic } from "../base/traffic/topic-traffic.js";
export type * from "../installed/client-types.js";
export type { ClientConnections, ConnectionPage, ListConnectionsOptions } from "./admin/client-connections.js";
export type {
  BrokerDescription,
  ClusterDescription,
  IncompleteReplica,
  ReplicaDescription,
} from "./admin/cluster-description.js";
export type {
  BrokerStatistics,
  ClusterStatistics,
  ClusterStatisticsOptions,
  Problem,
} from "./admin/cluster-statistics.js";
export type { ClusterStatus } from "./admin/cluster-status.js";
export type {
  GroupDescription,
  GroupMemberDescription,
  GroupPartitionDescription,
  GroupState,
  GroupSummary,
  KafkaGroupDetails,
} from "./admin/group-description.js";
export type { GroupStatistics, ListGroupStatisticsOptions, StalledPartition } from "./admin/group-statistics.js";
export type { GroupOptions, Groups, ResetGroupOptions, ResetPartition } from "./admin/groups.js";
export type { History, HistorySubject } from "./admin/history.js";
export type {
  BrokerLoad,
  BrokerProgress,
  MoveDescription,
  MoveList,
  MovePlan,
  MoveTotals,
  PartitionTarget,
  PlannedMove,
} from "./admin/move-description.js";
export type {
  BrokerVerification,
  MoveSelection,
  Operations,
  PlanOptions,
  RemovalOptions,
  SuccessorOption,
  WaitOptions,
} from "./admin/operations.js";
export type { ListQueueStatisticsOptions, QueueStatistics } from "./admin/queue-statistics.js";
export type {
  CreateTokenOptions,
  CreateUserOptions,
  RuleOptions,
  Security,
  UpdateUserOptions,
} from "./admin/security.js";
export type { Caller, CreatedToken, TokenDescription, UserDescription } from "./admin/security-description.js";
export type { Statistics } from "./admin/statistics.js";
export type { StatisticsPage } from "./admin/statistics-page.js";
export type { StoreStatistics, TierStatistics } from "./admin/tier-statistics.js";
export type {
  CreateTopicOptions,
  DescribeTopicOptions,
  ListTopicsOptions,
  PartitionDescription,
  TopicDescription,
  TopicSettings,
  UpdateTopicOptions,
} from "./admin/topic-description.js";
export type {
  ListTopicStatisticsOptions,
  PartitionStatistics,
  TopicStatistics,
  Traffic,
} from "./admin/topic-statistics.js";
export type { OpenTransaction, TransactionList, Transactions } from "./admin/transactions.js";
export type { CloseOnSignalOptions } from "./close-on-signal.js";
export type { CallLimits } from "./connection/calls.js";
export type { ThrottleEvent } from "./connection/throttle-dial.js";
export type {
  ConsumeEachOptions,
  ConsumeOptions,
  ConsumeSubscription,
  ConsumeTopicsOptions,
  OnFailure,
  RetryOptions,
  Strategy,
} from "./consume/consume-options.js";
export type { AssignedPartition, Consumer, PausedPartition } from "./consume/consumer.js";
export {
  type Handler,
  type HandlerContext,
  HandlerFailure,
  type TransactionalContext,
  type TransactionalHandler,
} from "./handlers/handler.js";
export { connect } from "./load-and-connect.js";
export type { ConnectOptions } from "./options/connect-options.js";
export type { Secret, SecurityOptions, TlsOptions } from "./options/security-options.js";
export type { SendAllOptions, SendAllResult } from "./produce/send-all.js";
export type { SendJobOptions } from "./produce/send-job-options.js";
export type { Headers, Key, SendOptions, SendResult, TombstoneOptions } from "./produce/send-options.js";
export type { BatchHandler } from "./queue/batch-call.js";
export type { WorkBatchesOptions } from "./queue/batch-options.js";
export type { ChildJob, FlowDescription, FlowJobState } from "./queue/flow-description.js";
export type { Job, JobHandler } from "./queue/job.js";
export type { JobEvents } from "./queue/job-events.js";
export type { ListJobsOptions, ListQueuesOptions, Queue } from "./queue/queue.js";
export type {
  DeadReason,
  JobDescription,
  JobDetails,
  JobEvent,
  JobOutcome,
  JobPlace,
  JobReference,
  JobState,
  QueueDescription,
  QueueSummary,
  QueueTotals,
} from "./queue/queue-description.js";
export type { ScheduleDescription, ScheduleOptions } from "./queue/schedules.js";
export type { JobVerdict } from "./queue/verdicts.js";
export type { KeepFinished, QueueLimits, QueueOptions, QueueRetries, WorkOptions } from "./queue/work-options.js";
export type { Worker } from "./queue/worker.js";
export type { ClientState, Quire, TopicOptions } from "./quire.js";
export type { Offsets, OffsetsOptions, ReadFrom, ReadOptions, ReadTo } from "./read/read-options.js";
export type { Reader } from "./read/reader.js";
export type { ReceivedBatch, ReceivedRecord, RecordHeader } from "./read/received-record.js";
export type {
  Compatibility,
  CompatibilityProblem,
  CompatibilityReport,
  SchemaSource,
  SchemaVersion,
  SubjectDescription,
} from "./registry/schema-description.js";
export {
  checkCompatibility,
  type RegisteredSchema,
  type SchemaChangeOptions,
  type Schemas,
  type SubjectReport,
} from "./registry/schemas.js";
export type { RequestContext, RequestHandler, RequestOptions, RespondOptions } from "./request/request-options.js";
export type { OnInvalid, SchemaTopicOptions } from "./schema/schema-options.js";
export type { StandardSchema } from "./schema/standard-schema.js";
export { bytes, json, type Serializer, text } from "./shared/serializers.js";
export type { Table, TableWriteOptions } from "./table/table.js";
export type { TableOptions } from "./table/table-options.js";
export type { TableChange } from "./table/table-rows.js";
export type { Topic } from "./topic.js";
export type { Flow, FlowResult } from "./transaction/flow-plan.js";
export type { Transaction, TransactionSendOptions } from "./transaction/transaction.js";
export type { TransactionOptions, TransactionResult } from "./transaction/transaction-runner.js";
