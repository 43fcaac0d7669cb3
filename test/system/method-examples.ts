/**
 * One request for each unary method, with the permissions that docs/reference/security.md promises to be necessary and
 * enough.
 */

type Example = [method: string, request: object, needs: string[]];

const topic = "shop";
const group = "billing";
const queue = { topic, group: "mailer" };
const records = [{ value: Buffer.from("1") }];
const partitions = [0, 1, 2];
const earliest = { named: 1 };
const READS = ["read topic shop", "read group billing"];
const WORKS = ["read topic shop", "read group mailer"];
const onQueue = (operation: string): string[] => [`${operation} group mailer`, "describe topic shop"];

/**
 * The cluster has the topic `shop` with three partitions, the consumer group `billing`, the queue group `mailer` with
 * the id 1, and a named producer.
 */
export const methodExamples = (namedId: number): Example[] => [...dataExamples(namedId), ...adminExamples];

const dataExamples = (namedId: number): Example[] => [
  ["ProduceService.Append", { topic, partition: 1, records }, ["write topic shop"]],
  [
    "ProduceService.Append",
    { topic, partition: 2, records, producerId: namedId },
    ["write topic shop", "write producer till"],
  ],
  ["ProduceService.InitProducer", {}, []],
  ["ProduceService.InitProducer", { name: "scanner" }, ["write producer scanner"]],
  ["FetchService.Fetch", { topic }, ["read topic shop"]],
  [
    "FetchService.ListOffsets",
    { queries: partitions.map((partition) => ({ topic, partition, position: earliest })) },
    ["describe topic shop"],
  ],
  ["BackupService.PauseCommits", { pauseMs: 1 }, ["alter cluster"]],
  ["BackupService.ResumeCommits", {}, ["alter cluster"]],
  ["BackupService.CapturePartitions", { partitions: [{ topic }] }, ["describe topic shop"]],
  ["BackupService.CaptureJobs", { queueId: 1 }, ["describe group mailer", "read topic shop"]],
  ["BackupService.ExportBatches", { partition: { topic } }, ["read topic shop"]],
  ["BackupService.RestoreJobs", { queueId: 1 }, onQueue("delete")],
  ["BackupService.ExportHalfMessages", { partition: { topic } }, ["read topic shop"]],
  ["BackupService.RestoreHalfMessages", { partition: { topic } }, ["write topic shop", "alter topic shop"]],
  [
    "BackupService.ExportJobDetails",
    { partition: { topic }, groups: ["mailer"] },
    ["read topic shop", "describe group mailer"],
  ],
  [
    "BackupService.ImportJobDetails",
    { partition: { topic }, groups: ["mailer"] },
    ["write topic shop", "alter topic shop", "alter group mailer"],
  ],
  ["BackupService.ListMqttSources", {}, []],
  ["BackupService.ListMqttSources", { withCoordinators: true }, ["describe cluster"]],
  ["BackupService.ExportMqttRetained", { topic }, ["read topic shop"]],
  ["BackupService.RestoreMqttRetained", { topic }, ["write topic shop", "alter topic shop"]],
  ["BackupService.ExportMqttSessions", {}, ["describe cluster"]],
  ["BackupService.StageMqttSessions", { origin: "none", number: 1, page: "[]" }, ["alter cluster"]],
  ["BackupService.RestoreMqttSessions", { origin: "none" }, ["alter cluster"]],
  ["BackupService.ListShareConfigs", {}, []],
  ["BackupService.RestoreShareConfigs", { group: "mailer" }, ["alter group mailer"]],
  ["CopyService.ReadCopy", { topic }, ["read topic shop"]],
  ["CopyService.WriteCopy", { topic }, ["write topic shop", "alter topic shop"]],
  [
    "CopyService.WriteCopy",
    { topic, queuePositions: [{ group: "mailer" }] },
    ["write topic shop", "alter topic shop", "alter group mailer"],
  ],
  ["GroupService.CommitOffsets", { group, memberId: "m", commits: [{ topic, generation: 1 }] }, READS],
  ["GroupService.FetchOffsets", { group, fetches: [{ topic }] }, ["describe topic shop", "describe group billing"]],
  ["GroupService.FetchOffsets", { group, memberId: "m", fetches: [{ topic, generation: 1 }] }, READS],
  ["GroupService.ListGroups", {}, []],
  ["GroupService.DescribeGroup", { group }, ["describe group billing"]],
  ["GroupService.ResetOffsets", { group, topics: [{ topic }], position: earliest }, READS],
  ["GroupService.DeleteGroup", { group: "old" }, ["delete group old"]],
  ["TransactionService.Transact", { topics: [{ topic, records }] }, ["write topic shop"]],
  [
    "TransactionService.Transact",
    { progress: { offsets: [{ group: "sums", topic }] } },
    ["read topic shop", "read group sums"],
  ],
  ["TransactionService.RegisterProducer", { namedProducerId: namedId }, ["write producer till"]],
  ["TransactionService.AddProgress", { producerId: 99_999, progress: { jobTokens: ["1.0.1.0"] } }, WORKS],
  [
    "TransactionService.AddProgress",
    { producerId: 99_999, progress: { jobs: [{ queueId: 1, leaseId: 1, offsets: [0] }] } },
    WORKS,
  ],
  ["TransactionService.EndTransaction", { producerId: 99_998 }, []],
  ["TransactionService.ListTransactions", {}, ["describe cluster"]],
  ["TransactionService.CountHalfMessages", {}, []],
  ["TransactionService.ListHalfMessages", { topic }, ["read topic shop"]],
  [
    "TransactionService.DecideHalfMessage",
    { topic, transactionId: `0-${"0".repeat(32)}`, outcome: "committed" },
    ["alter topic shop"],
  ],
  ["QueueService.Take", queue, WORKS],
  ["QueueService.Settle", { results: [{ token: "1.0.1.0" }] }, WORKS],
  ["QueueService.RenewLeases", { workers: [{ queueId: 999, workerId: "w" }] }, []],
  ["QueueService.ConfigureQueue", { topic, group: "new" }, ["read topic shop", "read group new"]],
  ["QueueService.ConfigureQueue", { ...queue, settings: { failuresMax: 7 } }, onQueue("alter")],
  [
    "QueueService.ConfigureQueue",
    { ...queue, settings: { deadLetterTopic: "grave" } },
    ["alter group mailer", "read topic shop", "write topic grave", "create topic grave"],
  ],
  ["QueueService.DescribeQueue", queue, onQueue("describe")],
  ["QueueService.ListQueues", {}, []],
  ["QueueService.DeleteQueue", { topic, group: "old" }, ["delete group old", "describe topic shop"]],
  ["QueueService.DrainQueue", queue, onQueue("delete")],
  ["QueueService.GetJob", { ...queue, job: { jobId: "j" } }, ["describe group mailer", "read topic shop"]],
  ["QueueService.AwaitJobs", { ...queue, jobs: [{ jobId: "j" }] }, ["describe group mailer", "read topic shop"]],
  ["QueueService.ListJobs", queue, ["describe group mailer", "read topic shop"]],
  ["QueueService.CancelJob", { ...queue, jobId: "j" }, onQueue("alter")],
  ["QueueService.RescheduleJob", { ...queue, jobId: "j" }, onQueue("alter")],
  ["QueueService.ResolveDeadLetters", { ...queue, all: true }, onQueue("alter")],
  ["QueueService.GetChildren", { topic, offsets: [0] }, ["read topic shop"]],
  ["QueueService.GetFlow", { topic }, ["read topic shop"]],
  [
    "QueueService.SetSchedule",
    { schedule: { topic, name: "daily", everyMs: 86_400_000, value: Buffer.from("a record") } },
    ["write topic shop"],
  ],
  ["QueueService.ListSchedules", {}, []],
  ["QueueService.DeleteSchedule", { topic, name: "old" }, ["write topic shop"]],
];

const adminExamples: Example[] = [
  ["BackupService.IndexAttachedJobs", { partition: { topic } }, ["write topic shop", "alter topic shop"]],
  ["ClusterService.GetMetadata", { topics: [topic] }, ["describe topic shop"]],
  ["ClusterService.DescribeCluster", {}, ["describe cluster"]],
  ["AdminService.CreateTopic", { topic: { name: "fresh", partitions: 1 } }, ["create topic fresh"]],
  ["AdminService.GetTopic", { name: topic, replicaStates: true }, ["describe topic shop"]],
  ["AdminService.ListTopics", {}, []],
  [
    "AdminService.UpdateTopic",
    { topic: { name: topic, settings: { retentionMs: 86_400_000 } }, updateMask: { paths: ["settings.retention_ms"] } },
    ["alter topic shop"],
  ],
  ["AdminService.DeleteTopic", { name: "old" }, ["delete topic old"]],
  ["AdminService.TransferLeader", { topic: "fresh", nodeId: 1 }, ["alter cluster"]],
  ["AdminService.TrimRecords", { topic }, ["delete topic shop"]],
  ["AdminService.RaiseFeatureLevel", {}, ["alter cluster"]],
  ["OperationsService.SetBrokerState", { nodeId: 1, state: 1 }, ["alter cluster"]],
  ["OperationsService.GetBrokerState", { nodeId: 1 }, ["describe cluster"]],
  ["OperationsService.PlanMoves", { rebalance: {} }, ["alter cluster"]],
  ["OperationsService.PlanMoves", { replicaCount: { topic, replicas: 2 } }, ["describe topic shop"]],
  ["OperationsService.StartMoves", { moves: [{ topic: "fresh", targetNodeIds: [1, 2, 3] }] }, ["alter cluster"]],
  ["OperationsService.ListMoves", {}, ["describe cluster"]],
  ["OperationsService.ListMoves", { topic }, ["describe topic shop"]],
  ["OperationsService.CancelMoves", { all: true }, ["alter cluster"]],
  ["OperationsService.ThrottleMoves", {}, ["alter cluster"]],
  ["OperationsService.StartVerification", { nodeIds: [99] }, ["alter cluster"]],
  ["OperationsService.DescribeStore", {}, ["alter cluster"]],
  ["OperationsService.TakeOverStore", {}, ["alter cluster"]],
  ["OperationsService.AttachTopic", { topicId: "id" }, ["alter cluster"]],
  ["ConnectionService.ListConnections", {}, ["describe cluster"]],
  ["ConnectionService.CloseConnection", { id: "1-000000-999999" }, ["alter cluster"]],
  ["MqttService.ListMqttMappings", {}, ["describe cluster"]],
  ["MqttService.SetMqttMappings", { expectedVersion: 9, mappings: [{ filter: "shop/#", topic }] }, ["alter cluster"]],
  ["MqttService.GetMqttSummary", {}, ["describe cluster"]],
  ["MqttService.ListMqttClients", {}, ["describe cluster"]],
  ["MqttService.GetMqttClient", { clientId: "none" }, ["describe cluster"]],
  ["MqttService.DeleteMqttSession", { clientId: "none" }, ["alter cluster"]],
  ["MqttService.ListMqttSharedGroups", {}, ["describe cluster"]],
  ["MqttService.GetMqttSharedGroup", { filter: "$share/none/a" }, ["describe cluster"]],
  ["MqttService.ListMqttRetained", {}, ["describe cluster"]],
  ["MqttService.DeleteMqttRetained", { filter: "none/#" }, ["alter cluster"]],
  ["MqttService.ImportMqttUsers", { users: [] }, ["alter cluster"]],
  ["AmqpService.ListAmqpObjects", { kind: "queue" }, []],
  [
    "AmqpService.DeclareAmqpObject",
    { object: { exchange: { vhost: "/", name: "events", type: "topic" } } },
    ["create exchange /:events"],
  ],
  [
    "AmqpService.DeleteAmqpObject",
    { object: { exchange: { vhost: "/", name: "events" } } },
    ["delete exchange /:events"],
  ],
  ["AmqpService.PurgeAmqpQueue", { vhost: "/", name: "jobs" }, ["read queue /:jobs"]],
  [
    "AmqpService.DescribeAmqpObject",
    { kind: "queue", vhost: "/", name: "jobs" },
    ["describe vhost /", "describe queue /:jobs"],
  ],
  [
    "AmqpService.PublishAmqpMessage",
    { vhost: "/", message: { exchange: "amq.topic" } },
    ["describe vhost /", "write exchange /:amq.topic"],
  ],
  ["AmqpService.GetAmqpMessages", { vhost: "/", name: "jobs", count: 1 }, ["describe vhost /", "read queue /:jobs"]],
  [
    "AmqpService.MoveAmqpMessages",
    { vhost: "/", name: "jobs", destination: "later", count: 1 },
    ["describe vhost /", "read queue /:jobs", "write queue /:later", "write exchange /:amq.default"],
  ],
  ["AmqpService.ImportDefinitions", { json: '{"queues": []}' }, ["alter cluster"]],
  ["StatisticsService.GetClusterStatistics", {}, ["describe cluster"]],
  ["StatisticsService.ListTopicStatistics", {}, []],
  ["StatisticsService.ListPartitionStatistics", { topic }, ["describe topic shop"]],
  ["StatisticsService.ListGroupStatistics", { topic }, ["describe topic shop"]],
  ["StatisticsService.ListQueueStatistics", {}, []],
  ["StatisticsService.GetTopicTraffic", { topic }, ["describe topic shop"]],
  ["StatisticsService.GetLoad", {}, ["describe cluster"]],
  ["StatisticsService.GetHistory", { cluster: true }, ["describe cluster"]],
  ["StatisticsService.GetHistory", { nodeId: 1 }, ["describe cluster"]],
  ["StatisticsService.GetHistory", { topic }, ["describe topic shop"]],
  ["StatisticsService.GetHistory", { group }, ["describe group billing"]],
  ["StatisticsService.GetHistory", { queue }, onQueue("describe")],
  ["SecurityService.GetCaller", {}, []],
  ["SecurityService.SetUser", { name: "new", password: "a long password" }, ["alter cluster"]],
  ["SecurityService.CreateToken", { user: "new" }, ["alter cluster"]],
  // The callers of these examples log in with tokens.
  ["SecurityService.CreateToken", {}, ["alter cluster"]],
  ["SecurityService.DeleteToken", { user: "new", id: "0123456789abcdef" }, ["alter cluster"]],
  ["SecurityService.DeleteToken", { id: "0123456789abcdef" }, []],
  ["SecurityService.DeleteUser", { name: "new" }, ["alter cluster"]],
  ["SecurityService.ListUsers", {}, []],
  [
    "SecurityService.ChangeRules",
    { remove: [{ principal: "user:*", operation: "alter", resource: "cluster" }] },
    ["alter cluster"],
  ],
  ["SecurityService.ListRules", {}, ["describe cluster"]],
  ["SecurityService.SetQuota", { quota: { user: "*" } }, ["alter cluster"]],
  ["SecurityService.ListQuotas", {}, ["describe cluster"]],
];
