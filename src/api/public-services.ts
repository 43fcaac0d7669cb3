import type { ServiceDefinition, UntypedServiceImplementation } from "@grpc/grpc-js";
import type { CallContext } from "../base/call-context.js";
import * as amqp from "../protocols/amqp/service/amqp-service.js";
import { listMappings, setMappings } from "../protocols/mqtt/service/mappings/change-mappings.js";
import * as mqttBackup from "../protocols/mqtt/service/mqtt-backup-service.js";
import * as mqtt from "../protocols/mqtt/service/mqtt-service.js";
import { countHalfMessages, decideHalfMessage, listHalfMessages } from "../protocols/rocketmq/service/half-message-service.js";
import type { CallPipeline } from "../server/listener/grpc/call-pipeline.js";
import { awaitVersions } from "../server/routing/await-brokers.js";
import { answerAsController } from "../server/routing/operations/ask-controller.js";
import { ProducerIds } from "../server/routing/producer-ids.js";
import { answerPeer } from "../server/routing/queues/peer-requests.js";
import { StartOffsets } from "../server/routing/start-offsets.js";
import { answerTransactionPeer } from "../server/routing/transactions/peer-requests.js";
import { WholeTransactions } from "../server/routing/transactions/whole-transactions.js";
import { ProducerIdRate } from "../server/security/quotas/producer-id-rate.js";
import type { SessionCall } from "../server/security/session-call.js";
import type { Handlers } from "../wire/method.js";
import { loadedService } from "../wire/server/loaded-service.js";
import {
  accessPeerService,
  adminService,
  amqpService,
  backupService,
  clusterService,
  connectionService,
  copyService,
  fetchService,
  groupService,
  mqttService,
  operationsPeerService,
  operationsService,
  produceService,
  queuePeerService,
  queueService,
  securityService,
  statisticsService,
  transactionPeerService,
  transactionService,
} from "../wire/services.js";
import type { RpcServer } from "../wire/transport.js";
import * as admin from "./admin-service.js";
import { append } from "./append.js";
import * as backup from "./backup-service.js";
import { getClusterDescription, getMetadata, watchMetadata } from "./cluster-service.js";
import { closeConnection, listConnections } from "./connections/connection-service.js";
import { readCopy, writeCopy } from "./copy-service.js";
import { describeGroup } from "./describe-group.js";
import type { Edge } from "./edge.js";
import { FETCH_DEADLINE_MS, fetch, listOffsets } from "./fetch-service.js";
import { DecodedBatches } from "./follow/decoded-batches.js";
import { FollowStream } from "./follow/follow-stream.js";
import { deleteGroup, listGroups, resetOffsets } from "./group-admin.js";
import { commitOffsets, fetchOffsets } from "./group-offsets.js";
import { initProducer } from "./init-producer.js";
import { JoinStream } from "./join-stream.js";
import { MetadataFeed } from "./metadata-feed.js";
import * as operations from "./operations/operations-service.js";
import { planMoves } from "./operations/plan-moves.js";
import * as store from "./operations/store-calls.js";
import { ProduceStream } from "./produce-stream.js";
import { getChildren, getFlow } from "./queues/flow-calls.js";
import { cancelJob, listJobs, resolveDeadLetters } from "./queues/job-admin.js";
import { awaitJobs, getJob } from "./queues/job-lookup.js";
import { JobStream } from "./queues/job-stream.js";
import * as queues from "./queues/queue-admin.js";
import { rescheduleJob } from "./queues/reschedule-job.js";
import { deleteSchedule, listSchedules, setSchedule } from "./queues/schedule-admin.js";
import { listShareConfigs, restoreShareConfigs } from "./queues/share-configs.js";
import { settle, TAKE_DEADLINE_MS, take } from "./queues/take-and-settle.js";
import { watchJobs } from "./queues/watch-jobs.js";
import { WorkStream } from "./queues/work-stream.js";
import { listQuotas, listRules, listUsers } from "./security/access-lists.js";
import { getCaller } from "./security/get-caller.js";
import { changeRules, setQuota } from "./security/rule-admin.js";
import { createToken, deleteToken, deleteUser, setUser } from "./security/user-admin.js";
import { SendStream } from "./send-stream.js";
import {
  getClusterStatistics,
  getHistory,
  listGroupStatistics,
  listPartitionStatistics,
  listQueueStatistics,
  listTopicStatistics,
} from "./statistics-service.js";
import { type SubscribeMemory, SubscribeStream } from "./subscribe-stream.js";
import { EndStream } from "./transactions/end-stream.js";
import { transact } from "./transactions/transact.js";
import * as transactions from "./transactions/transaction-service.js";

/** The default deadlines, for calls without a deadline from the client. */
const LOOKUP_MS = 5_000;
const APPEND_MS = 10_000;
const ADMIN_MS = 30_000;

type Handle<Request, Answer> = (edge: Edge, request: Request, context: CallContext) => Promise<Answer>;

function registry(server: Pick<RpcServer, "addService">, edge: Edge, calls: CallPipeline) {
  const reads = <Request, Answer>(deadlineMs: number, handle: Handle<Request, Answer>) =>
    calls.unary<Request, Answer>({ deadlineMs, writes: false }, (request, context) => handle(edge, request, context));
  const writes = <Request, Answer>(deadlineMs: number, handle: Handle<Request, Answer>) =>
    calls.unary<Request, Answer>({ deadlineMs, writes: true }, (request, context) => handle(edge, request, context));
  const add = <Service extends ServiceDefinition>(service: Service, handlers: Handlers<Service>): void =>
    server.addService(loadedService(service), handlers as UntypedServiceImplementation);
  return { reads, writes, add };
}

/** Adds the services with which brokers ask each other about queue groups, transactions, moves and users. Clients must not reach them. */
export function addPeerServices(server: Pick<RpcServer, "addService">, edge: Edge, calls: CallPipeline): void {
  const { reads, writes, add } = registry(server, edge, calls);
  add(queuePeerService, {
    Ask: writes(ADMIN_MS, async (_edge, { json }, context) => ({ json: JSON.stringify(await answerPeer(edge, JSON.parse(json), context)) })),
  });
  add(transactionPeerService, {
    AskTransactions: writes(ADMIN_MS, async (_edge, { json }) => ({ json: JSON.stringify(await answerTransactionPeer(edge, JSON.parse(json))) })),
  });
  add(operationsPeerService, {
    Operate: writes(ADMIN_MS, async (_edge, { json }) => ({ json: JSON.stringify(await answerAsController(edge, JSON.parse(json))) })),
    AwaitVersions: reads(ADMIN_MS, (_edge, versions, context) => awaitVersions(edge, versions, context).then(() => ({}))),
  });
  add(accessPeerService, {
    ChangeAccess: writes(ADMIN_MS, async (_edge, { json }) => ({ json: JSON.stringify(await edge.accessAdmin.changeAccess(JSON.parse(json))) })),
    GetAccessVersion: reads(LOOKUP_MS, async () => ({ version: await edge.accessAdmin.newestAccessVersion() })),
  });
}

interface StreamParts {
  readonly subscribeMemory: SubscribeMemory;
  /** On the server for brokers: the edge for streams from a `Tunnel`. It has metrics, because the first broker counts nothing within such a stream. */
  readonly tunnelEdge?: Edge;
}

const edgeOf = ({ context }: { readonly context: CallContext }, edge: Edge, { tunnelEdge = edge }: StreamParts): Edge =>
  context.forwarded ? edge : tunnelEdge;

/** Adds the public services to a server. The calls to `add` list all RPCs. */
export function addPublicServices(server: Pick<RpcServer, "addService">, edge: Edge, calls: CallPipeline, parts: StreamParts): void {
  const { reads, writes, add } = registry(server, edge, calls);
  const producerIds = new ProducerIds(edge);
  const idRate = new ProducerIdRate(edge.clock);
  const startOffsets = new StartOffsets(edge);
  const wholeTransactions = new WholeTransactions(edge, producerIds);
  const feed = new MetadataFeed(edge.view, edge.clock);

  add(produceService, {
    Produce: calls.bidi((stream) => new ProduceStream(edgeOf(stream, edge, parts), stream)),
    Append: writes(APPEND_MS, append),
    Send: calls.bidi((stream) => new SendStream(edge, stream)),
    InitProducer: writes(LOOKUP_MS, (_edge, request, context) => initProducer(producerIds, idRate, request, context)),
  });
  addFetchService(server, edge, calls, parts);
  add(copyService, { ReadCopy: reads(FETCH_DEADLINE_MS, readCopy), WriteCopy: writes(APPEND_MS, writeCopy) });
  add(groupService, {
    Join: calls.bidi((stream) => new JoinStream(edge, startOffsets, stream)),
    CommitOffsets: writes(APPEND_MS, commitOffsets),
    // A request from the owner of a partition also stores the owner's generation. It still counts as a read, because it can be repeated without harm.
    FetchOffsets: reads(APPEND_MS, fetchOffsets),
    ListGroups: reads(LOOKUP_MS, listGroups),
    DescribeGroup: reads(ADMIN_MS, describeGroup),
    ResetOffsets: writes(ADMIN_MS, resetOffsets),
    DeleteGroup: writes(ADMIN_MS, deleteGroup),
  });
  add(transactionService, {
    Transact: writes(APPEND_MS, (_edge, request, context) => transact(edge, wholeTransactions, request, context)),
    RegisterProducer: reads(APPEND_MS, (_edge, request, context) => transactions.registerProducer(edge, { ids: producerIds, rate: idRate }, request, context)),
    AddProgress: writes(APPEND_MS, transactions.addProgress),
    EndTransaction: writes(APPEND_MS, transactions.endTransaction),
    EndTransactions: calls.bidi((stream) => new EndStream(edgeOf(stream, edge, parts), stream, { isTunnelled: parts.tunnelEdge !== undefined })),
    ListTransactions: reads(LOOKUP_MS, transactions.listTransactions),
    CountHalfMessages: reads(LOOKUP_MS, countHalfMessages),
    ListHalfMessages: reads(ADMIN_MS, listHalfMessages),
    DecideHalfMessage: writes(APPEND_MS, decideHalfMessage),
  });
  addQueueService(server, edge, calls, parts);
  add(clusterService, {
    GetMetadata: reads(LOOKUP_MS, getMetadata),
    WatchMetadata: calls.serverStream((stream, request) => watchMetadata(edge, feed, request, stream)),
    DescribeCluster: reads(LOOKUP_MS, getClusterDescription),
  });
  add(adminService, {
    CreateTopic: writes(ADMIN_MS, admin.createTopic),
    GetTopic: reads(LOOKUP_MS, admin.getTopic),
    ListTopics: reads(LOOKUP_MS, admin.listTopics),
    UpdateTopic: writes(ADMIN_MS, admin.updateTopic),
    DeleteTopic: writes(ADMIN_MS, admin.deleteTopic),
    TransferLeader: writes(ADMIN_MS, admin.transferLeader),
    TrimRecords: writes(ADMIN_MS, admin.trimRecords),
    RaiseFeatureLevel: writes(ADMIN_MS, admin.raiseFeatureLevel),
  });
  add(connectionService, { ListConnections: reads(LOOKUP_MS, listConnections), CloseConnection: writes(LOOKUP_MS, closeConnection) });
  add(statisticsService, {
    GetClusterStatistics: reads(LOOKUP_MS, getClusterStatistics),
    ListTopicStatistics: reads(LOOKUP_MS, listTopicStatistics),
    ListPartitionStatistics: reads(LOOKUP_MS, listPartitionStatistics),
    ListGroupStatistics: reads(LOOKUP_MS, listGroupStatistics),
    ListQueueStatistics: reads(LOOKUP_MS, listQueueStatistics),
    GetHistory: reads(LOOKUP_MS, getHistory),
  });
}

function addQueueService(server: Pick<RpcServer, "addService">, edge: Edge, calls: CallPipeline, parts: StreamParts): void {
  const { reads, writes, add } = registry(server, edge, calls);
  add(queueService, {
    Take: writes(TAKE_DEADLINE_MS, take),
    Settle: writes(APPEND_MS, settle),
    StreamJobs: calls.bidi((stream) => new JobStream(edge, stream)),
    Work: calls.bidi((stream) => new WorkStream(edgeOf(stream, edge, parts), stream)),
    RenewLeases: reads(LOOKUP_MS, queues.renewLeases),
    WatchJobs: calls.serverStream((stream, request) => watchJobs(edge, request, stream)),
    ConfigureQueue: writes(ADMIN_MS, queues.configureQueue),
    DescribeQueue: reads(LOOKUP_MS, queues.describeQueue),
    ListQueues: reads(LOOKUP_MS, queues.listQueues),
    DeleteQueue: writes(ADMIN_MS, queues.deleteQueue),
    DrainQueue: writes(ADMIN_MS, queues.drainQueue),
    GetJob: reads(ADMIN_MS, getJob),
    AwaitJobs: reads(TAKE_DEADLINE_MS, awaitJobs),
    ListJobs: reads(ADMIN_MS, listJobs),
    CancelJob: writes(APPEND_MS, cancelJob),
    RescheduleJob: writes(APPEND_MS, rescheduleJob),
    ResolveDeadLetters: writes(ADMIN_MS, resolveDeadLetters),
    GetChildren: reads(ADMIN_MS, getChildren),
    GetFlow: reads(ADMIN_MS, getFlow),
    SetSchedule: writes(ADMIN_MS, setSchedule),
    ListSchedules: reads(LOOKUP_MS, listSchedules),
    DeleteSchedule: writes(ADMIN_MS, deleteSchedule),
  });
}

function addFetchService(server: Pick<RpcServer, "addService">, edge: Edge, calls: CallPipeline, parts: StreamParts): void {
  const { reads, add } = registry(server, edge, calls);
  const decoded = new DecodedBatches(edge.clock);
  add(fetchService, {
    Follow: calls.serverStream((stream, request) => new FollowStream({ edge, memory: parts.subscribeMemory, decoded }, request, stream)),
    Fetch: reads(FETCH_DEADLINE_MS, fetch),
    Subscribe: calls.bidi((stream) => new SubscribeStream(edgeOf(stream, edge, parts), parts.subscribeMemory, stream)),
    ListOffsets: reads(LOOKUP_MS, listOffsets),
  });
}

/** Adds BackupService. Brokers forward its calls only through the `Tunnel`. */
export function addBackupService(server: Pick<RpcServer, "addService">, edge: Edge, calls: CallPipeline): void {
  const { reads, writes, add } = registry(server, edge, calls);
  add(backupService, {
    PauseCommits: reads(ADMIN_MS, backup.pauseCommits),
    ResumeCommits: reads(APPEND_MS, backup.resumeCommits),
    CapturePartitions: reads(APPEND_MS, backup.capturePartitions),
    CaptureJobs: reads(APPEND_MS, backup.captureJobs),
    ExportBatches: reads(ADMIN_MS, backup.exportBatches),
    RestoreJobs: writes(APPEND_MS, backup.restoreJobs),
    ExportJobDetails: reads(APPEND_MS, backup.exportJobDetails),
    ImportJobDetails: writes(APPEND_MS, backup.importJobDetails),
    ExportHalfMessages: reads(APPEND_MS, backup.exportHalfMessages),
    IndexAttachedJobs: writes(APPEND_MS, backup.indexAttachedJobs),
    RestoreHalfMessages: writes(APPEND_MS, backup.restoreHalfMessages),
    ListMqttSources: reads(ADMIN_MS, mqttBackup.listSources),
    ExportMqttRetained: reads(ADMIN_MS, mqttBackup.exportRetained),
    RestoreMqttRetained: writes(ADMIN_MS, mqttBackup.restoreRetained),
    ExportMqttSessions: reads(ADMIN_MS, mqttBackup.exportSessions),
    StageMqttSessions: writes(ADMIN_MS, mqttBackup.stageSessions),
    RestoreMqttSessions: writes(ADMIN_MS, mqttBackup.restoreSessions),
    ListShareConfigs: reads(ADMIN_MS, listShareConfigs),
    RestoreShareConfigs: writes(ADMIN_MS, restoreShareConfigs),
  });
}

/** Adds SecurityService, which only the server for clients has: brokers forward its changes as commands without secrets. */
export function addSecurityService(server: Pick<RpcServer, "addService">, edge: Edge, calls: CallPipeline): void {
  const { reads, writes, add } = registry(server, edge, calls);
  add(securityService, {
    GetCaller: reads(LOOKUP_MS, getCaller),
    SetUser: writes(ADMIN_MS, setUser),
    DeleteUser: writes(ADMIN_MS, deleteUser),
    ListUsers: reads(LOOKUP_MS, listUsers),
    CreateToken: writes(ADMIN_MS, createToken),
    DeleteToken: writes(ADMIN_MS, deleteToken),
    ChangeRules: writes(ADMIN_MS, changeRules),
    ListRules: reads(LOOKUP_MS, listRules),
    SetQuota: writes(ADMIN_MS, setQuota),
    ListQuotas: reads(LOOKUP_MS, listQuotas),
  });
}

/** Adds AmqpService, which only the server for clients has: brokers forward its changes as commands. */
export function addAmqpService(server: Pick<RpcServer, "addService">, edge: Edge, calls: CallPipeline): void {
  const { reads, add } = registry(server, edge, calls);
  const changes = <Request, Answer>(handle: (edge: Edge, request: Request, call: SessionCall) => Promise<Answer>) =>
    calls.unary<Request, Answer>({ deadlineMs: ADMIN_MS, writes: true }, (request, _context, call) => handle(edge, request, call.session));
  add(amqpService, {
    ListAmqpObjects: reads(ADMIN_MS, amqp.listAmqpObjects),
    DeclareAmqpObject: changes(amqp.declareAmqpObject),
    DeleteAmqpObject: changes(amqp.deleteAmqpObject),
    PurgeAmqpQueue: changes(amqp.purgeAmqpQueue),
    ImportDefinitions: changes(amqp.importDefinitions),
  });
}

/** Adds MqttService, which only the server for clients has. */
export function addMqttService(server: Pick<RpcServer, "addService">, edge: Edge, calls: CallPipeline): void {
  const { reads, writes, add } = registry(server, edge, calls);
  add(mqttService, {
    ListMqttMappings: reads(LOOKUP_MS, listMappings),
    SetMqttMappings: writes(ADMIN_MS, setMappings),
    GetMqttSummary: reads(ADMIN_MS, mqtt.getMqttSummary),
    ListMqttClients: reads(ADMIN_MS, mqtt.listMqttClients),
    GetMqttClient: reads(ADMIN_MS, mqtt.getMqttClient),
    DeleteMqttSession: writes(ADMIN_MS, mqtt.deleteMqttSession),
    ListMqttSharedGroups: reads(ADMIN_MS, mqtt.listMqttSharedGroups),
    GetMqttSharedGroup: reads(ADMIN_MS, mqtt.getMqttSharedGroup),
    ListMqttRetained: reads(ADMIN_MS, mqtt.listMqttRetained),
    DeleteMqttRetained: writes(ADMIN_MS, mqtt.deleteMqttRetained),
  });
}

/** Adds OperationsService, which only the server for clients has: brokers forward its requests through OperationsPeerService. */
export function addOperationsService(server: Pick<RpcServer, "addService">, edge: Edge, calls: CallPipeline): void {
  const { reads, writes, add } = registry(server, edge, calls);
  add(operationsService, {
    SetBrokerState: writes(ADMIN_MS, operations.setBrokerState),
    GetBrokerState: reads(ADMIN_MS, operations.getBrokerState),
    PlanMoves: reads(ADMIN_MS, planMoves),
    StartMoves: writes(ADMIN_MS, operations.startMoves),
    ListMoves: reads(ADMIN_MS, operations.listMoves),
    CancelMoves: writes(ADMIN_MS, operations.cancelMoves),
    ThrottleMoves: writes(ADMIN_MS, operations.throttleMoves),
    DescribeStore: reads(ADMIN_MS, store.describeStore),
    TakeOverStore: writes(ADMIN_MS, store.takeOverStore),
    AttachTopic: writes(ADMIN_MS, store.attachTopic),
  });
}
