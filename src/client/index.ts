/** The public interface of the TypeScript client. Programs cannot import any other module of the package. */

export type { AccessRule, CredentialKind, Operation, Quota, Resource } from "../base/access/access.ts";
export type { BrokenLink } from "../base/cluster/broken-links.ts";
export type { BrokerStateName } from "../base/cluster/broker-state.ts";
export type { DiskHealth } from "../base/cluster/disk-health.ts";
export type { ReplicaCondition } from "../base/cluster/replica-condition.ts";
export type {
  RequestedVerification,
  VerificationCycle,
  VerificationStatus,
} from "../base/cluster/verification-status.ts";
export type {
  ConnectionDescription,
  ConnectionOrder,
  ConnectionRates,
  ConnectionSelection,
  ConnectionSubscription,
} from "../base/connections/connection-description.ts";
export { QuireError, type Reason } from "../base/errors.ts";
export type { Filter } from "../base/filters/filter.ts";
export type { ClusterLoad, LoadClient, LoadSource } from "../base/load/load-source.ts";
export type { OnChildFailure } from "../base/queues/flow-link.ts";
export type { MissedOccurrences, ScheduleHolder, ScheduleOverlap } from "../base/queues/schedule-rules.ts";
export type { AcksName, CompressionName } from "../base/records/record-batch.ts";
export type { DisplayName } from "../base/topics/display-name.ts";
export type { Growth } from "../base/topics/growth.ts";
export type { PartitionWait } from "../base/topics/partition-wait.ts";
export type { PartyKind, TopicParty, TopicTraffic } from "../base/traffic/topic-traffic.ts";
export type * from "../installed/client-types.ts";
export type { ClientConnections, ConnectionPage, ListConnectionsOptions } from "./admin/client-connections.ts";
export type {
  BrokerDescription,
  ClusterDescription,
  IncompleteReplica,
  ReplicaDescription,
} from "./admin/cluster-description.ts";
export type {
  BrokerStatistics,
  ClusterStatistics,
  ClusterStatisticsOptions,
  Problem,
} from "./admin/cluster-statistics.ts";
export type { ClusterStatus } from "./admin/cluster-status.ts";
export type {
  GroupDescription,
  GroupMemberDescription,
  GroupPartitionDescription,
  GroupState,
  GroupSummary,
  KafkaGroupDetails,
} from "./admin/group-description.ts";
export type { GroupStatistics, ListGroupStatisticsOptions, StalledPartition } from "./admin/group-statistics.ts";
export type { GroupOptions, Groups, ResetGroupOptions, ResetPartition } from "./admin/groups.ts";
export type { History, HistorySubject } from "./admin/history.ts";
export type {
  BrokerLoad,
  BrokerProgress,
  MoveDescription,
  MoveList,
  MovePlan,
  MoveTotals,
  PartitionTarget,
  PlannedMove,
} from "./admin/move-description.ts";
export type {
  BrokerVerification,
  MoveSelection,
  Operations,
  PlanOptions,
  RemovalOptions,
  SuccessorOption,
  WaitOptions,
} from "./admin/operations.ts";
export type { ListQueueStatisticsOptions, QueueStatistics } from "./admin/queue-statistics.ts";
export type {
  CreateTokenOptions,
  CreateUserOptions,
  RuleOptions,
  Security,
  UpdateUserOptions,
} from "./admin/security.ts";
export type { Caller, CreatedToken, TokenDescription, UserDescription } from "./admin/security-description.ts";
export type { Statistics } from "./admin/statistics.ts";
export type { StatisticsPage } from "./admin/statistics-page.ts";
export type { StoreStatistics, TierStatistics } from "./admin/tier-statistics.ts";
export type {
  CreateTopicOptions,
  DescribeTopicOptions,
  ListTopicsOptions,
  PartitionDescription,
  TopicDescription,
  TopicSettings,
  UpdateTopicOptions,
} from "./admin/topic-description.ts";
export type {
  ListTopicStatisticsOptions,
  PartitionStatistics,
  TopicStatistics,
  Traffic,
} from "./admin/topic-statistics.ts";
export type { OpenTransaction, TransactionList, Transactions } from "./admin/transactions.ts";
export type { CloseOnSignalOptions } from "./close-on-signal.ts";
export type { CallLimits } from "./connection/calls.ts";
export type { ThrottleEvent } from "./connection/throttle-dial.ts";
export type {
  ConsumeEachOptions,
  ConsumeOptions,
  ConsumeSubscription,
  ConsumeTopicsOptions,
  OnFailure,
  RetryOptions,
  Strategy,
} from "./consume/consume-options.ts";
export type { AssignedPartition, Consumer, PausedPartition } from "./consume/consumer.ts";
export {
  type Handler,
  type HandlerContext,
  HandlerFailure,
  type TransactionalContext,
  type TransactionalHandler,
} from "./handlers/handler.ts";
export { connect } from "./load-and-connect.ts";
export type { ConnectOptions } from "./options/connect-options.ts";
export type { Secret, SecurityOptions, TlsOptions } from "./options/security-options.ts";
export type { SendAllOptions, SendAllResult } from "./produce/send-all.ts";
export type { SendJobOptions } from "./produce/send-job-options.ts";
export type { Headers, Key, SendOptions, SendResult, TombstoneOptions } from "./produce/send-options.ts";
export type { BatchHandler } from "./queue/batch-call.ts";
export type { WorkBatchesOptions } from "./queue/batch-options.ts";
export type { ChildJob, FlowDescription, FlowJobState } from "./queue/flow-description.ts";
export type { Job, JobHandler } from "./queue/job.ts";
export type { JobEvents } from "./queue/job-events.ts";
export type { ListJobsOptions, ListQueuesOptions, Queue } from "./queue/queue.ts";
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
} from "./queue/queue-description.ts";
export type { ScheduleDescription, ScheduleOptions } from "./queue/schedules.ts";
export type { JobVerdict } from "./queue/verdicts.ts";
export type { KeepFinished, QueueLimits, QueueOptions, QueueRetries, WorkOptions } from "./queue/work-options.ts";
export type { Worker } from "./queue/worker.ts";
export type { ClientState, Quire, TopicOptions } from "./quire.ts";
export type { Offsets, OffsetsOptions, ReadFrom, ReadOptions, ReadTo } from "./read/read-options.ts";
export type { Reader } from "./read/reader.ts";
export type { ReceivedBatch, ReceivedRecord, RecordHeader } from "./read/received-record.ts";
export type {
  Compatibility,
  CompatibilityProblem,
  CompatibilityReport,
  SchemaSource,
  SchemaVersion,
  SubjectDescription,
} from "./registry/schema-description.ts";
export {
  checkCompatibility,
  type RegisteredSchema,
  type SchemaChangeOptions,
  type Schemas,
  type SubjectReport,
} from "./registry/schemas.ts";
export type { RequestContext, RequestHandler, RequestOptions, RespondOptions } from "./request/request-options.ts";
export type { OnInvalid, SchemaTopicOptions } from "./schema/schema-options.ts";
export type { StandardSchema } from "./schema/standard-schema.ts";
export { bytes, json, type Serializer, text } from "./shared/serializers.ts";
export type { Table, TableWriteOptions } from "./table/table.ts";
export type { TableOptions } from "./table/table-options.ts";
export type { TableChange } from "./table/table-rows.ts";
export type { Topic } from "./topic.ts";
export type { Flow, FlowResult } from "./transaction/flow-plan.ts";
export type { Transaction, TransactionSendOptions } from "./transaction/transaction.ts";
export type { TransactionOptions, TransactionResult } from "./transaction/transaction-runner.ts";
