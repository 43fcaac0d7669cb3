import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import kafkajs, { type Admin, type SASLOptions } from "kafkajs";
import { COORDINATOR_TOPIC } from "../../src/base/topics/coordinator-topic.ts";
import { ErrorCode } from "../../src/protocols/kafka/protocol/error-codes.ts";
import { AlterUserScramCredentialsClient } from "../../src/protocols/kafka/tools/wire-client/generated/alter-user-scram-credentials.ts";
import { CreateAclsClient } from "../../src/protocols/kafka/tools/wire-client/generated/create-acls.ts";
import { CreatePartitionsClient } from "../../src/protocols/kafka/tools/wire-client/generated/create-partitions.ts";
import { CreateTopicsClient } from "../../src/protocols/kafka/tools/wire-client/generated/create-topics.ts";
import { DeleteRecordsClient } from "../../src/protocols/kafka/tools/wire-client/generated/delete-records.ts";
import { DeleteTopicsClient } from "../../src/protocols/kafka/tools/wire-client/generated/delete-topics.ts";
import { DescribeConfigsClient } from "../../src/protocols/kafka/tools/wire-client/generated/describe-configs.ts";
import { DescribeLogDirsClient } from "../../src/protocols/kafka/tools/wire-client/generated/describe-log-dirs.ts";
import { DescribeUserScramCredentialsClient } from "../../src/protocols/kafka/tools/wire-client/generated/describe-user-scram-credentials.ts";
import { IncrementalAlterConfigsClient } from "../../src/protocols/kafka/tools/wire-client/generated/incremental-alter-configs.ts";
import { MetadataClient } from "../../src/protocols/kafka/tools/wire-client/generated/metadata.ts";
import type { KafkaConnection } from "../../src/protocols/kafka/tools/wire-client/kafka-connection.ts";
import { upsertion } from "../protocols/kafka/listener/admin/upsertion.ts";
import { STEADY_LEADERS } from "../support/in-process-cluster.ts";
import { KafkaCluster } from "../support/kafka-cluster.ts";
import { until } from "../support/until.ts";

const [TOPIC, BROKER] = [2, 4];

let cluster: KafkaCluster;
let admin: Admin;
let controller: KafkaConnection;
/** A broker that is not the controller, and so forwards changes. */
let other: KafkaConnection;
const admins: Admin[] = [];

async function connectAdmin(sasl?: SASLOptions): Promise<Admin> {
  const options = {
    brokers: cluster.addresses,
    logLevel: kafkajs.logLevel.NOTHING,
    connectionTimeout: 30_000,
    retry: { retries: 0 },
    ...(sasl && { sasl }),
  };
  const connected = new kafkajs.Kafka(options).admin();
  admins.push(connected);
  await connected.connect();
  return connected;
}

before(async () => {
  cluster = await KafkaCluster.start({
    flags: [
      ...STEADY_LEADERS,
      "--auth-mode",
      "optional",
      "--auth-allow-plaintext=true",
      "--auth-administrators",
      "root",
    ],
  });
  const { controllerId } = await (await cluster.connect()).send(MetadataClient, 12, { topics: [] });
  [controller, other, admin] = await Promise.all([
    cluster.connect(controllerId),
    cluster.connect((controllerId % 3) + 1),
    connectAdmin(),
  ]);
});

after(async () => {
  await Promise.all(admins.map((each) => each.disconnect()));
  await cluster[Symbol.asyncDispose]();
});

const newTopic = (name: string, fields: object = {}) => ({ name, numPartitions: -1, replicationFactor: -1, ...fields });
const codesOf = (results: readonly { readonly errorCode: number }[]) => results.map(({ errorCode }) => errorCode);
const metadataOf = async (connection: KafkaConnection, name: string) =>
  (await connection.send(MetadataClient, 12, { topics: [{ name }] })).topics[0];
const auditLines = (event: string, method: string) =>
  [1, 2, 3]
    .flatMap((nodeId) => cluster.brokers.logOf(nodeId))
    .filter((line) => line["event"] === event && line["method"] === `kafka/${method}`);

test("kafkajs creates, changes, grows and deletes a topic, which Quire's client sees with its own names", async () => {
  const name = "app-KSTREAM-changelog";
  const configEntries = Object.entries({
    "cleanup.policy": "compact",
    "message.timestamp.type": "CreateTime",
    "min.insync.replicas": "1",
  });
  const topics = [
    {
      topic: name,
      numPartitions: 2,
      replicationFactor: 2,
      configEntries: configEntries.map(([name, value]) => ({ name, value })),
    },
  ];
  assert.deepEqual([await admin.createTopics({ topics }), await admin.createTopics({ topics })], [true, false]);
  const topic = cluster.quire.topic(name);
  const created = await topic.describe();
  assert.deepEqual([created.replicas, created.writeQuorum, created.settings.cleanup], [2, 2, "compact"]);

  await admin.alterConfigs({
    validateOnly: false,
    resources: [{ type: TOPIC, name, configEntries: [{ name: "retention.ms", value: "-1" }] }],
  });
  await admin.createPartitions({ topicPartitions: [{ topic: name, count: 3 }] });
  const { resources } = await admin.describeConfigs({ includeSynonyms: true, resources: [{ type: TOPIC, name }] });
  const own = resources[0]?.configEntries
    .filter(({ isDefault }) => !isDefault)
    .map(({ configName, configValue }) => `${configName}=${configValue}`);
  assert.deepEqual(own, ["retention.ms=-1"]);
  assert.equal((await metadataOf(controller, name))?.partitions.length, 3);

  await admin.deleteTopics({ topics: [name] });
  assert.equal((await metadataOf(controller, name))?.errorCode, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
});

test("each topic of a request has its own outcome, and one that is only validated does not exist", async () => {
  const cases: [object, number][] = [
    [newTopic("valid", { configs: [{ name: "min.insync.replicas", value: "3" }] }), ErrorCode.NONE],
    [newTopic(COORDINATOR_TOPIC), ErrorCode.INVALID_TOPIC_EXCEPTION],
    [newTopic("a", { numPartitions: 0 }), ErrorCode.INVALID_PARTITIONS],
    [newTopic("b", { replicationFactor: 4 }), ErrorCode.INVALID_REPLICATION_FACTOR],
    [newTopic("c", { configs: [{ name: "unclean.leader.election.enable", value: "true" }] }), ErrorCode.INVALID_CONFIG],
    [newTopic("d", { assignments: [{ partitionIndex: 0, brokerIds: [9] }] }), ErrorCode.INVALID_REPLICA_ASSIGNMENT],
    [newTopic("e", { assignments: [{ partitionIndex: 1, brokerIds: [1] }] }), ErrorCode.INVALID_REPLICA_ASSIGNMENT],
    [newTopic("twice"), ErrorCode.INVALID_REQUEST],
  ];
  const { topics } = await controller.send(CreateTopicsClient, 7, {
    validateOnly: true,
    topics: [...cases.map(([topic]) => topic), newTopic("twice")],
  });
  assert.deepEqual(
    codesOf(topics),
    cases.map(([, code]) => code),
  );
  const quorum = topics[0]?.configs?.find(({ name }) => name === "min.insync.replicas");
  assert.deepEqual([topics[0]?.numPartitions, topics[0]?.replicationFactor, quorum?.value], [1, 3, "3"]);
  assert.equal((await metadataOf(controller, "valid"))?.errorCode, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
});

test("the log explains a refused configuration, because kafkajs does not show the broker's text", async () => {
  await admin.createTopics({ topics: [{ topic: "misspelled" }] });
  await assert.rejects(
    admin.createTopics({
      topics: [{ topic: "large", configEntries: [{ name: "max.message.bytes", value: "10 MiB" }] }],
    }),
  );
  const resources = [{ type: TOPIC, name: "misspelled", configEntries: [{ name: "retention.mss", value: "1" }] }];
  await assert.rejects(admin.alterConfigs({ validateOnly: false, resources }));
  const isLogged = (why: RegExp) =>
    [1, 2, 3].some((nodeId) => cluster.brokers.logOf(nodeId).some((line) => why.test(String(line["why"]))));
  await until(
    () =>
      isLogged(/^topic "large": max.message.bytes/) && isLogged(/^topic "misspelled": .* did you mean retention.ms\?/),
  );
});

test("the controller places replicas as assigned and deletes by id, and other brokers refer to it", async () => {
  const request = { topics: [newTopic("placed", { assignments: [{ partitionIndex: 0, brokerIds: [3, 1] }] })] };
  assert.deepEqual(codesOf((await other.send(CreateTopicsClient, 7, request)).topics), [ErrorCode.NOT_CONTROLLER]);
  const topicId = (await controller.send(CreateTopicsClient, 7, request)).topics[0]?.topicId ?? "";
  await controller.send(CreatePartitionsClient, 3, {
    topics: [{ name: "placed", count: 2, assignments: [{ brokerIds: [2, 3] }] }],
  });
  const replicas = (await metadataOf(controller, "placed"))?.partitions.map(({ replicaNodes }) => replicaNodes.join());
  assert.deepEqual(replicas, ["3,1", "2,3"]);

  const deleteById = async (connection: KafkaConnection) =>
    (await connection.send(DeleteTopicsClient, 6, { topics: [{ name: null, topicId }] })).responses;
  assert.deepEqual(codesOf(await deleteById(other)), [ErrorCode.NOT_CONTROLLER]);
  assert.deepEqual(await deleteById(controller), [
    { name: "placed", topicId, errorCode: ErrorCode.NONE, errorMessage: null },
  ]);
  assert.deepEqual(codesOf(await deleteById(controller)), [ErrorCode.UNKNOWN_TOPIC_ID]);
});

test("a broker that forwards a change shows it at once", async () => {
  await other.send(CreateTopicsClient, 2, { topics: [newTopic("edited", { replicationFactor: 1 })] });
  const resource = { resourceType: TOPIC, resourceName: "edited" };
  const append = { ...resource, configs: [{ name: "cleanup.policy", value: "compact", configOperation: 2 }] };
  const policy = async () =>
    (
      await other.send(DescribeConfigsClient, 4, {
        resources: [{ ...resource, configurationKeys: ["cleanup.policy"] }],
      })
    ).results[0];
  await other.send(IncrementalAlterConfigsClient, 1, { resources: [append], validateOnly: true });
  assert.equal((await policy())?.configs[0]?.value, "delete");
  const throttle = (resourceName: string, configOperation: number) => ({
    resourceType: BROKER,
    resourceName,
    configs: [{ name: "leader.replication.throttled.rate", value: "1", configOperation }],
  });
  const { responses } = await other.send(IncrementalAlterConfigsClient, 1, {
    resources: [append, throttle("", 0), throttle("1", 1)],
  });
  assert.deepEqual(codesOf(responses), [ErrorCode.NONE, ErrorCode.INVALID_REQUEST, ErrorCode.NONE]);
  assert.equal((await policy())?.configs[0]?.value, "delete,compact");
});

test("configurations that are set and deleted through different brokers at once all read back", async () => {
  const configs = [
    { name: "preallocate", value: "true" },
    { name: "message.timestamp.type", value: "LogAppendTime" },
  ];
  await other.send(CreateTopicsClient, 7, { topics: [newTopic("kept", { replicationFactor: 1, configs })] });
  const resource = { resourceType: TOPIC, resourceName: "kept" };
  const edit = (through: KafkaConnection, name: string, value: string | null) =>
    through.send(IncrementalAlterConfigsClient, 1, {
      resources: [{ ...resource, configs: [{ name, value, configOperation: value === null ? 1 : 0 }] }],
    });
  await Promise.all([
    edit(other, "segment.bytes", "100"),
    edit(controller, "compression.type", "lz4"),
    edit(other, "preallocate", null),
  ]);
  const { results } = await controller.send(DescribeConfigsClient, 4, { resources: [resource] });
  const own = results[0]?.configs
    .filter(({ configSource }) => configSource === 1)
    .map(({ name, value }) => `${name}=${value}`);
  assert.deepEqual(own, ["segment.bytes=100", "message.timestamp.type=LogAppendTime", "compression.type=lz4"]);
});

test("records are deleted up to an offset or to the end, and a broker reports the sizes of its replicas", async () => {
  await other.send(CreateTopicsClient, 7, { topics: [newTopic("trimmed", { assignments: [] })] });
  for (const value of ["a", "b", "c"]) await cluster.quire.topic("trimmed").send(value);
  const leader = await cluster.connect(await cluster.leaderOf("trimmed"));
  const { results } = await leader.send(DescribeLogDirsClient, 4, { topics: [{ topic: "trimmed", partitions: [0] }] });
  assert.deepEqual([results.length, results[0]?.topics.length], [1, 1]);
  assert.ok((results[0]?.topics[0]?.partitions[0]?.partitionSize ?? 0) > 0);

  const outcomes: string[] = [];
  for (const offset of [1, 4, -1]) {
    const { topics } = await other.send(DeleteRecordsClient, 2, {
      topics: [{ name: "trimmed", partitions: [{ partitionIndex: 0, offset }] }],
    });
    outcomes.push(`${topics[0]?.partitions[0]?.errorCode} ${topics[0]?.partitions[0]?.lowWatermark}`);
  }
  assert.deepEqual(outcomes, ["0 1", `${ErrorCode.OFFSET_OUT_OF_RANGE} -1`, "0 3"]);
});

test("a user that Kafka's requests have created may do what its ACLs allow, and the audit log has its changes and refusals", async () => {
  await other.send(AlterUserScramCredentialsClient, 0, { upsertions: [upsertion("ann", 2, "ann's secret")] });
  const described = await other.send(DescribeUserScramCredentialsClient, 0, { users: null });
  assert.deepEqual(described.results[0]?.credentialInfos, [{ mechanism: 2, iterations: 4_096 }]);
  const acl = {
    resourceType: TOPIC,
    resourceName: "Ann.",
    resourcePatternType: 4,
    principal: "User:ann",
    host: "*",
    operation: 5,
    permissionType: 3,
  };
  const refused = await other.send(CreateAclsClient, 3, {
    creations: [acl, { ...acl, permissionType: 2, host: "no address" }],
  });
  assert.deepEqual(codesOf(refused.results), [ErrorCode.INVALID_REQUEST, ErrorCode.INVALID_REQUEST]);
  await admin.createAcls({ acl: [acl] });
  assert.deepEqual(await cluster.quire.security.rules(), [
    { principal: "user:ann", deny: false, operation: "create", resource: "topic", name: "Ann.*" },
  ]);

  await assert.rejects(connectAdmin({ mechanism: "scram-sha-256", username: "ann", password: "ann's secret" }), /SASL/);
  await connectAdmin({ mechanism: "plain", username: "ann", password: "ann's secret" });
  const ann = await connectAdmin({ mechanism: "scram-sha-512", username: "ann", password: "ann's secret" });
  const create = (topic: string) => ann.createTopics({ topics: [{ topic, replicationFactor: 1 }] });
  assert.ok(await create("Ann.own"));
  const isDenied = (type: string) => (error: { type?: string; errors?: { type: string }[] }) =>
    (error.errors?.[0] ?? error).type === type;
  const configs = { validateOnly: false, resources: [{ type: TOPIC, name: "Ann.own", configEntries: [] }] };
  for (const ask of [
    () => create("foreign"),
    () => ann.deleteTopics({ topics: ["Ann.own"] }),
    () => ann.alterConfigs(configs),
    () => ann.createPartitions({ topicPartitions: [{ topic: "Ann.own", count: 2 }] }),
    () => ann.describeConfigs({ includeSynonyms: false, resources: [{ type: TOPIC, name: "edited" }] }),
  ]) {
    await assert.rejects(ask(), isDenied("TOPIC_AUTHORIZATION_FAILED"));
  }
  for (const ask of [
    () => ann.createAcls({ acl: [acl] }),
    () => ann.describeAcls(acl),
    () => ann.deleteAcls({ filters: [acl] }),
  ]) {
    await assert.rejects(ask(), isDenied("CLUSTER_AUTHORIZATION_FAILED"));
  }
  const has = (event: string) => auditLines(event, "CreateTopics").some((line) => line["user"] === "ann");
  await until(() => has("change") && has("denied"), "the audit log has both lines");

  assert.equal((await admin.describeAcls(acl)).resources.length, 1);
  assert.equal((await admin.deleteAcls({ filters: [acl] })).filterResponses[0]?.matchingAcls.length, 1);
  assert.deepEqual(await cluster.quire.security.rules(), []);
});
