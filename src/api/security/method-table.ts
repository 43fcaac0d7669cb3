/**
 * The permissions that each method and each step of a stream needs, and the calls that the audit log records as changes. docs/security.md has the same facts
 * for users. A test compares the table with the `.proto` files.
 */

import type { Permission } from "../../base/access/access.js";
import type { ConnectionDescription } from "../../base/connections/connection-description.js";
import { shortened } from "../../base/shown.js";
import { mappingLimits } from "../../protocols/mqtt/model/mapping.js";
import { mqttLimits } from "../../protocols/mqtt/model/mqtt-limits.js";
import { type ControllerRequest, isRead } from "../../server/routing/operations/controller-request.js";
import { isTokenId } from "../../server/security/logins/api-token.js";
import type { JoinEnter } from "../../wire/messages/group-messages.js";
import type { ProduceBatch } from "../../wire/messages/messages.js";
import type { WorkOpen } from "../../wire/messages/queue-messages.js";
import type { GetHistoryRequest } from "../../wire/messages/statistics-messages.js";
import type * as services from "../../wire/services.js";
import { parseJobToken } from "../queues/job-token.js";
import { settingsIn } from "../queues/settings-in.js";
import { bySession, type CallRow, type ServiceRows, type StreamRow } from "./method-row.js";
import {
  asProducer,
  type Lookup,
  onCluster,
  onGroup,
  onJobs,
  onProducer,
  onQueue,
  onTopic,
  queueOf,
  toConfigureQueue,
  toCreateToken,
  toDeleteToken,
  toFinishJobs,
  toListJobs,
  toProgress,
  toSetUser,
  toWriteCopy,
} from "./needs.js";
import { toAskQueues, toAskTransactions, toChangeAccess } from "./peer-needs.js";

/** Every user may call the method. */
const anyUser = { needs: () => [] };
/** Every user may call the method, and its handler leaves out what the user may not see. */
const filtered = anyUser;
const describesCluster = { needs: () => [onCluster("describe")] };
const altersCluster = { needs: () => [onCluster("alter")] };
/** A step that only continues what an earlier step of the stream has begun. The permissions of that step apply for as long as the stream is open. */
const follows = "follows";
/** For a request that contains neither secrets nor records. */
const whole = (request: object): object => request;

/** A line of the audit log stays short. */
const AUDITED_MOVES_MAX = 10;
/** Users who change the replicas of their topic may follow its moves. */
const toListMoves = (topic: string | undefined): Permission => (topic ? onTopic("describe", topic) : onCluster("describe"));

const ProduceService = {
  Produce: {
    steps: { batches: ({ topic, batch }: ProduceBatch, lookup: Lookup) => [onTopic("write", topic), ...asProducer(lookup, batch?.producerId ?? 0)] },
  },
  Append: { needs: ({ topic, producerId }, lookup) => [onTopic("write", topic), ...asProducer(lookup, producerId)] },
  Send: { steps: { topic: bySession.needs, partition: follows, records: follows, stopOnError: follows } },
  InitProducer: { needs: ({ name }) => (name === "" ? [] : [onProducer(name)]) },
} satisfies ServiceRows<services.ProduceService>;

const FetchService = {
  Follow: bySession,
  Fetch: { needs: ({ topic }) => [onTopic("read", topic)], waits: true },
  Subscribe: {
    steps: { add: ({ topic }: { readonly topic: string }) => [onTopic("read", topic)], seek: follows, remove: follows, credit: follows, grant: follows },
  },
  ListOffsets: { needs: ({ queries }) => queries.map(({ topic }) => onTopic("describe", topic)) },
} satisfies ServiceRows<services.FetchService>;

const CopyService = {
  ReadCopy: { needs: ({ topic }) => [onTopic("read", topic)], waits: true },
  // Unlike a producer, the caller chooses offsets and can leave any number of them unused.
  WriteCopy: {
    needs: ({ topic, queuePositions }, lookup) =>
      toWriteCopy(
        topic,
        queuePositions.map(({ group }) => group),
        lookup,
      ),
  },
} satisfies ServiceRows<services.CopyService>;

const GroupService = {
  Join: { steps: { enter: toEnter, heartbeat: follows, holding: follows, leave: follows } },
  CommitOffsets: { needs: ({ group, commits }) => [onGroup("read", group), ...commits.map(({ topic }) => onTopic("read", topic))] },
  FetchOffsets: {
    // The request of a member stores its generation, which fences the former owner of the partition.
    needs: ({ group, memberId, fetches }) => fetches.flatMap(({ topic }) => onQueue(memberId === "" ? "describe" : "read", { topic, group })),
  },
  ListGroups: filtered,
  DescribeGroup: { needs: ({ group, kafkaGroup }) => [onGroup("describe", kafkaGroup ?? group)] },
  ResetOffsets: {
    needs: ({ group, kafkaGroup, topics }) => [onGroup("read", kafkaGroup ?? group), ...topics.map(({ topic }) => onTopic("read", topic))],
    change: (request) => (request.validateOnly ? undefined : { ...request, topics: request.topics.map(({ kafkaMetadata: _, ...topic }) => topic) }),
  },
  DeleteGroup: { needs: ({ group, kafkaGroup }) => [onGroup("delete", kafkaGroup ?? group)], change: whole },
} satisfies ServiceRows<services.GroupService>;

const TransactionService = {
  Transact: { needs: ({ topics, progress }, lookup) => [...topics.map(({ topic }) => onTopic("write", topic)), ...toProgress(progress, lookup)] },
  RegisterProducer: { needs: ({ namedProducerId }, lookup) => asProducer(lookup, namedProducerId) },
  AddProgress: { needs: ({ progress }, lookup) => toProgress(progress, lookup) },
  // The coordinator lets only the user who registered a producer end its transactions, and users who may alter the cluster. Only they name no participants.
  EndTransaction: { ...anyUser, change: (request) => (request.commit || request.participants.length > 0 ? undefined : request) },
  EndTransactions: { steps: { correlationId: follows, request: anyUser.needs, abortAfterStream: follows, clientLost: follows } },
  ListTransactions: describesCluster,
  CountHalfMessages: filtered,
  ListHalfMessages: { needs: ({ topic }) => [onTopic("read", topic)] },
  DecideHalfMessage: { needs: ({ topic }) => [onTopic("alter", topic)], change: whole },
} satisfies ServiceRows<services.TransactionService>;

const QueueService = {
  Take: { needs: (queue, lookup) => onJobs("read", queue, lookup), waits: true },
  Settle: {
    needs: ({ results }, lookup) => {
      const queueIds = results.map(({ token }, i) => parseJobToken(token, `results[${i}].token`).group);
      return toFinishJobs(queueIds, lookup);
    },
  },
  StreamJobs: { steps: { open: bySession.needs, maxJobs: follows, results: follows, leave: follows } },
  Work: {
    steps: {
      open: ({ queueId }: Pick<WorkOpen, "queueId">, lookup: Lookup) => onJobs("read", queueOf(lookup, queueId), lookup),
      creditTotal: follows,
      settlements: follows,
      ping: follows,
      leave: follows,
    },
  },
  // One call renews the leases of all workers of a process. It skips those that may no longer open a Work stream.
  RenewLeases: filtered,
  WatchJobs: { needs: ({ queueId }, lookup) => toListJobs(queueOf(lookup, queueId)), waits: true },
  ConfigureQueue: {
    needs: ({ topic, group, mustExist, settings }, lookup) =>
      toConfigureQueue({ topic, name: group, create: mustExist ? undefined : "earliest", settings: settingsIn(settings) }, lookup),
    change: whole,
  },
  DescribeQueue: { needs: (queue) => onQueue("describe", queue) },
  ListQueues: filtered,
  DeleteQueue: { needs: (queue) => onQueue("delete", queue), change: whole },
  DrainQueue: { needs: (queue, lookup) => onJobs("delete", queue, lookup), change: whole },
  GetJob: { needs: toListJobs },
  AwaitJobs: { needs: toListJobs, waits: true },
  ListJobs: { needs: toListJobs },
  CancelJob: { needs: (queue, lookup) => onJobs("alter", queue, lookup), change: whole },
  RescheduleJob: { needs: (queue, lookup) => onJobs("alter", queue, lookup), change: whole },
  ResolveDeadLetters: { needs: (queue, lookup) => onJobs("alter", queue, lookup), change: whole },
  // The handler also checks the topics of the children whose results it shows.
  GetChildren: { needs: ({ topic }) => [onTopic("read", topic)] },
  // The handler leaves out the jobs that the user may not list.
  GetFlow: { needs: ({ topic }) => [onTopic("read", topic)] },
  SetSchedule: {
    needs: ({ schedule }) => [onTopic("write", schedule?.topic ?? "")],
    change: ({ schedule }) => ({ topic: schedule?.topic, name: schedule?.name, cron: schedule?.cron, everyMs: schedule?.everyMs }),
  },
  ListSchedules: filtered,
  DeleteSchedule: { needs: ({ topic }) => [onTopic("write", topic)], change: whole },
} satisfies ServiceRows<services.QueueService>;

const ClusterService = {
  GetMetadata: { needs: ({ topics }) => topics.map((name) => onTopic("describe", name)) },
  WatchMetadata: filtered,
  DescribeCluster: describesCluster,
} satisfies ServiceRows<services.ClusterService>;

const AdminService = {
  CreateTopic: { needs: ({ topic }) => [onTopic("create", topic?.name ?? "")], change: (request) => (request.validateOnly ? undefined : request) },
  GetTopic: { needs: ({ name }) => [onTopic("describe", name)] },
  ListTopics: filtered,
  UpdateTopic: { needs: ({ topic }) => [onTopic("alter", topic?.name ?? "")], change: whole },
  DeleteTopic: { needs: ({ name }) => [onTopic("delete", name)], change: whole },
  TransferLeader: { ...altersCluster, change: whole },
  TrimRecords: { needs: ({ topic }) => [onTopic("delete", topic)], change: whole },
  RaiseFeatureLevel: { ...altersCluster, change: whole },
} satisfies ServiceRows<services.AdminService>;

const OperationsService = {
  SetBrokerState: { ...altersCluster, change: whole },
  GetBrokerState: describesCluster,
  // A plan to rebalance names the partitions of all topics.
  PlanMoves: { needs: (request) => [request.goal === "replicaCount" ? onTopic("describe", request.replicaCount.topic) : onCluster("alter")] },
  StartMoves: { ...altersCluster, change: ({ moves, pin }) => ({ count: moves.length, first: moves.slice(0, AUDITED_MOVES_MAX), pin }) },
  ListMoves: { needs: ({ topic }) => [toListMoves(topic)] },
  CancelMoves: { ...altersCluster, change: whole },
  ThrottleMoves: { ...altersCluster, change: whole },
  // It changes nothing, but shows the topics of other clusters.
  DescribeStore: { ...altersCluster, change: whole },
  TakeOverStore: { ...altersCluster, change: whole },
  AttachTopic: { ...altersCluster, change: whole },
} satisfies ServiceRows<services.OperationsService>;

const BackupService = {
  PauseCommits: { ...altersCluster, change: whole },
  ResumeCommits: { ...altersCluster, change: () => ({}) },
  // The handler leaves out the groups that the user may not see.
  CapturePartitions: { needs: ({ partitions, withHalfMessages }) => partitions.map(({ topic }) => onTopic(withHalfMessages ? "read" : "describe", topic)) },
  CaptureJobs: { needs: ({ queueId }, lookup) => toListJobs(queueOf(lookup, queueId)) },
  ExportBatches: { needs: ({ partition }) => [onTopic("read", partition?.topic ?? "")] },
  ExportJobDetails: { needs: ({ partition, groups }) => [onTopic("read", partition?.topic ?? ""), ...groups.map((group) => onGroup("describe", group))] },
  ImportJobDetails: { needs: ({ partition: at, groups }, lookup) => toWriteCopy(at?.topic ?? "", groups, lookup) },
  ExportHalfMessages: { needs: ({ partition }) => [onTopic("read", partition?.topic ?? "")] },
  IndexAttachedJobs: { needs: ({ partition: at }) => [onTopic("write", at?.topic ?? ""), onTopic("alter", at?.topic ?? "")] },
  RestoreHalfMessages: { needs: ({ partition: at }) => [onTopic("write", at?.topic ?? ""), onTopic("alter", at?.topic ?? "")] },
  RestoreJobs: {
    needs: ({ queueId }, lookup) => onJobs("delete", queueOf(lookup, queueId), lookup),
    change: ({ queueId, partition }) => ({ queueId, partition }),
  },
  // The handler leaves out the topics that the user may not see.
  ListMqttSources: { needs: ({ withCoordinators }) => (withCoordinators ? [onCluster("describe")] : []) },
  ExportMqttRetained: { needs: ({ topic }) => [onTopic("read", topic)] },
  RestoreMqttRetained: { needs: ({ topic }) => [onTopic("write", topic), onTopic("alter", topic)] },
  // The pages contain no payloads.
  ExportMqttSessions: describesCluster,
  StageMqttSessions: { ...altersCluster, change: ({ coordinator, number }) => ({ coordinator, number }) },
  RestoreMqttSessions: { ...altersCluster, change: ({ coordinator }) => ({ coordinator }) },
  ListShareConfigs: filtered,
  RestoreShareConfigs: { needs: ({ group }) => [onGroup("alter", group)], change: whole },
} satisfies ServiceRows<services.BackupService>;

const StatisticsService = {
  GetClusterStatistics: describesCluster,
  ListTopicStatistics: filtered,
  ListPartitionStatistics: { needs: ({ topic }) => [onTopic("describe", topic)] },
  ListGroupStatistics: { needs: ({ topic }) => (topic === "" ? [] : [onTopic("describe", topic)]) },
  ListQueueStatistics: filtered,
  GetHistory: { needs: toGetHistory },
} satisfies ServiceRows<services.StatisticsService>;

const SecurityService = {
  GetCaller: anyUser,
  SetUser: {
    carriesSecret: ({ password }) => Boolean(password),
    needs: ({ name, roles }, _lookup, caller) => toSetUser({ user: name, setsRoles: roles !== null }, caller),
    change: ({ name, password, keepOldPasswordMs, roles }) => ({ name, setsPassword: password !== undefined, keepOldPasswordMs, roles: roles?.names }),
  },
  DeleteUser: { ...altersCluster, change: whole },
  ListUsers: filtered,
  CreateToken: { needs: ({ user }, _lookup, caller) => toCreateToken(user, caller), carriesSecret: () => true, change: whole },
  DeleteToken: {
    needs: ({ user }, _lookup, caller) => toDeleteToken(user, caller),
    // A caller may send the token itself in place of its id.
    change: ({ user, id }) => ({ user, id: isTokenId(id) ? id : undefined }),
  },
  ChangeRules: { ...altersCluster, change: whole },
  ListRules: describesCluster,
  SetQuota: { ...altersCluster, change: whole },
  ListQuotas: describesCluster,
} satisfies ServiceRows<services.SecurityService>;

const ConnectionService = {
  ListConnections: describesCluster,
  CloseConnection: {
    ...altersCluster,
    change: ({ id }) => ({ id: shortened(id) }),
    // The id alone would say nothing to a later reader, because the connection is gone.
    changed: ({ connection: { protocol, address, user, clientId } }: { readonly connection: ConnectionDescription }) => ({ protocol, address, user, clientId }),
  },
} satisfies ServiceRows<services.ConnectionService>;

/** The handlers check the same permissions as the AMQP listener, and record each change. */
const changesAmqp = { ...bySession, usesSession: true };

const AmqpService = {
  ListAmqpObjects: filtered,
  DeclareAmqpObject: changesAmqp,
  DeleteAmqpObject: changesAmqp,
  PurgeAmqpQueue: { ...changesAmqp, change: ({ vhost, name }) => ({ vhost: shortened(vhost), name: shortened(name) }) },
  // The definitions may contain passwords. The handler records each change.
  ImportDefinitions: {
    ...altersCluster,
    usesSession: true,
    change: ({ vhost, dryRun }) => (dryRun ? undefined : { vhost: shortened(vhost) }),
    carriesSecret: ({ json }) => /"password(_hash)?"\s*:\s*"[^"]/.test(json),
  },
} satisfies ServiceRows<services.AmqpService>;

const MqttService = {
  ListMqttMappings: describesCluster,
  // A mapping decides who can read and write the messages of devices, so it needs the same permission as a rule.
  SetMqttMappings: {
    ...altersCluster,
    change: ({ mappings, defaultPartitions }) => ({
      mappings: mappings
        .slice(0, mappingLimits.mappings)
        .map(({ filter, topic, partitions }) => ({ filter: shortened(filter), topic: shortened(topic), partitions })),
      defaultPartitions,
    }),
  },
  GetMqttSummary: describesCluster,
  ListMqttClients: describesCluster,
  ListMqttSharedGroups: describesCluster,
  GetMqttSharedGroup: describesCluster,
  // These two handlers leave out the content of a will or a message whose name the user may not read.
  GetMqttClient: describesCluster,
  ListMqttRetained: describesCluster,
  DeleteMqttSession: { ...altersCluster, change: ({ clientId }) => ({ clientId: clientId.slice(0, mqttLimits.clientIdBytes) }) },
  DeleteMqttRetained: { ...altersCluster, change: ({ filter }) => ({ filter: shortened(filter) }), changed: whole },
} satisfies ServiceRows<services.MqttService>;

const QueuePeerService = {
  Ask: { needs: ({ json }, lookup) => toAskQueues(JSON.parse(json), lookup) },
} satisfies ServiceRows<services.QueuePeerService>;

const TransactionPeerService = {
  AskTransactions: { needs: ({ json }, lookup) => toAskTransactions(JSON.parse(json), lookup) },
} satisfies ServiceRows<services.TransactionPeerService>;

const AccessPeerService = {
  ChangeAccess: { needs: ({ json }, _lookup, caller) => toChangeAccess(JSON.parse(json), caller) },
  GetAccessVersion: anyUser,
} satisfies ServiceRows<services.AccessPeerService>;

const OperationsPeerService = {
  Operate: { needs: ({ json }) => toOperate(JSON.parse(json)) },
  AwaitVersions: anyUser,
} satisfies ServiceRows<services.OperationsPeerService>;

function toOperate(request: ControllerRequest): Permission[] {
  // The asking broker only compares the version with its cluster view. The caller never sees it.
  if (request.kind === "group-version" || request.kind === "topic-version" || request.kind === "issued-ids") return [];
  if (request.kind === "edit-topic") return [onTopic("alter", request.name)];
  if (request.kind === "check-removal" || request.kind === "describe-store") return [onCluster("alter")];
  return [request.kind === "list-moves" ? toListMoves(request.topic) : onCluster(isRead(request) ? "describe" : "alter")];
}

/** A pattern also matches topics that are created later, so it needs the permission for all names that begin like it. */
function toEnter({ group, topics, pattern }: JoinEnter): Permission[] {
  const names = pattern === "" ? topics : [pattern.replace(/\*.*/s, "*")];
  return [onGroup("read", group), ...names.map((name) => onTopic("read", name))];
}

function toGetHistory(request: GetHistoryRequest): Permission[] {
  if (request.subject === "topic") return [onTopic("describe", request.topic)];
  if (request.subject === "group") return [onGroup("describe", request.group)];
  if (request.subject === "kafkaGroup") return [onGroup("describe", request.kafkaGroup)];
  return request.subject === "queue" ? onQueue("describe", request.queue) : [onCluster("describe")];
}

/** The steps of the bidirectional streams, for their handlers. */
export const streamSteps = {
  Produce: ProduceService.Produce.steps,
  Subscribe: FetchService.Subscribe.steps,
  Join: GroupService.Join.steps,
  Work: QueueService.Work.steps,
};

const byPath = (prefix: string, services: Record<string, Record<string, CallRow<never> | StreamRow>>) =>
  Object.entries(services).flatMap(([service, rows]) => Object.entries(rows).map(([method, row]) => [`/${prefix}.${service}/${method}`, row] as const));

/** The rows by the path of their method. */
export const methodTable: ReadonlyMap<string, CallRow<never> | StreamRow> = new Map([
  ...byPath("quire.v1", { ProduceService, FetchService, CopyService, GroupService, TransactionService, QueueService, AmqpService, MqttService }),
  ...byPath("quire.v1", { ClusterService, AdminService, OperationsService, BackupService, StatisticsService, SecurityService, ConnectionService }),
  ...byPath("quire.internal.v1", { QueuePeerService, TransactionPeerService, AccessPeerService, OperationsPeerService }),
]);
