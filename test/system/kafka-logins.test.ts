/** Kafka's clients on a cluster that requires TLS and logins. kafkajs is the independent implementation of SASL. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import kafkajs, { type SASLOptions } from "kafkajs";
import type { Quire } from "../../src/client/index.ts";
import { ErrorCode } from "../../src/protocols/kafka/protocol/error-codes.ts";
import { CreateAclsClient } from "../../src/protocols/kafka/tools/wire-client/generated/create-acls.ts";
import { CreatePartitionsClient } from "../../src/protocols/kafka/tools/wire-client/generated/create-partitions.ts";
import { CreateTopicsClient } from "../../src/protocols/kafka/tools/wire-client/generated/create-topics.ts";
import { DescribeClientQuotasClient } from "../../src/protocols/kafka/tools/wire-client/generated/describe-client-quotas.ts";
import { DescribeConfigsClient } from "../../src/protocols/kafka/tools/wire-client/generated/describe-configs.ts";
import { EndTxnClient } from "../../src/protocols/kafka/tools/wire-client/generated/end-txn.ts";
import { FetchClient } from "../../src/protocols/kafka/tools/wire-client/generated/fetch.ts";
import { IncrementalAlterConfigsClient } from "../../src/protocols/kafka/tools/wire-client/generated/incremental-alter-configs.ts";
import { InitProducerIdClient } from "../../src/protocols/kafka/tools/wire-client/generated/init-producer-id.ts";
import { ListOffsetsClient } from "../../src/protocols/kafka/tools/wire-client/generated/list-offsets.ts";
import { MetadataClient } from "../../src/protocols/kafka/tools/wire-client/generated/metadata.ts";
import { ProduceClient } from "../../src/protocols/kafka/tools/wire-client/generated/produce.ts";
import { SaslAuthenticateClient } from "../../src/protocols/kafka/tools/wire-client/generated/sasl-authenticate.ts";
import { SaslHandshakeClient } from "../../src/protocols/kafka/tools/wire-client/generated/sasl-handshake.ts";
import { KafkaConnection } from "../../src/protocols/kafka/tools/wire-client/kafka-connection.ts";
import { kafkaBatch, kafkaRecord } from "../support/kafka-records.ts";
import { NODE_IDS, SecuredCluster } from "../support/secured-cluster.ts";
import { until, WAIT_MS_MAX } from "../support/until.ts";

const PASSWORD = "a long password";
let cluster: SecuredCluster;
let admin: Quire;
let address: string;
let ca: Buffer;

before(async () => {
  cluster = await SecuredCluster.start(["--kafka-listen", "localhost:0", "--kafka-auto-create-topics=true"]);
  admin = await cluster.connect({ tls: cluster.adminTls });
  await cluster.untilComplete(admin);
  address = addressOf(2);
  ca = readFileSync(cluster.caFile);
  for (const name of ["orders", "salaries"]) await admin.topic(name).create({ partitions: 1 });
  await admin.security.changeRules({
    add: [{ principal: "user:*", deny: false, operation: "read", resource: "topic", name: "orders*" }],
  });
  for (const user of ["ada", "bob"]) await admin.security.createUser(user, { password: PASSWORD });
  await until(
    async () =>
      (await topicsFor({ mechanism: "plain", username: "ada", password: PASSWORD }).catch(() => [])).length > 0,
  );
});
after(() => cluster[Symbol.asyncDispose]());

const addressOf = (nodeId: number): string =>
  String(cluster.logOf(nodeId).find(({ msg }) => msg === "serving")?.["kafkaAddress"]);

async function topicsFor(sasl: SASLOptions): Promise<string[]> {
  const timeouts = { connectionTimeout: WAIT_MS_MAX, authenticationTimeout: WAIT_MS_MAX };
  const client = new kafkajs.Kafka({
    brokers: [address],
    ssl: { ca },
    sasl,
    ...timeouts,
    retry: { retries: 0 },
    logLevel: kafkajs.logLevel.NOTHING,
  }).admin();
  try {
    await client.connect();
    return await client.listTopics();
  } finally {
    await client.disconnect();
  }
}

const open = (tls = {}): Promise<KafkaConnection> =>
  KafkaConnection.open(address, { tls: { ca, ...tls }, timeoutMs: WAIT_MS_MAX });

async function logIn(connection: KafkaConnection, user: string, secret: string) {
  await connection.send(SaslHandshakeClient, 1, { mechanism: "PLAIN" });
  return await connection.send(SaslAuthenticateClient, 2, { authBytes: Buffer.from(`\0${user}\0${secret}`) });
}

const tokenOf = async (user: string, options = {}) => await admin.security.createToken({ user, ...options });

test("a user logs in with each mechanism, and sees only the topics that its rules allow", async () => {
  const { secret } = await tokenOf("ada");
  const ada = { username: "ada", password: PASSWORD };
  const mechanisms: SASLOptions[] = [
    { mechanism: "scram-sha-256", ...ada },
    { mechanism: "scram-sha-512", ...ada },
    { mechanism: "plain", username: "token", password: secret },
    { mechanism: "oauthbearer", oauthBearerProvider: async () => ({ value: secret }) },
  ];
  for (const sasl of mechanisms) assert.deepEqual(await topicsFor(sasl), ["orders"]);
});

test("a transactional id needs the permission to write on the producer of that name, and idempotence needs none", async () => {
  using connection = await open();
  await logIn(connection, "ada", PASSWORD);
  const init = async (transactionalId: string | null) =>
    (await connection.send(InitProducerIdClient, 4, { transactionalId, transactionTimeoutMs: 1_000 })).errorCode;
  const ended = await connection.send(EndTxnClient, 3, {
    transactionalId: "Payroll",
    producerId: 1,
    producerEpoch: 0,
    committed: true,
  });
  const denied = ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
  assert.deepEqual([await init("Payroll"), ended.errorCode], [denied, denied]);
  await until(async () => (await init(null)) === ErrorCode.NONE);
  await admin.security.changeRules({
    add: [{ principal: "user:ada", deny: false, operation: "write", resource: "producer", name: "Pay*" }],
  });
  await until(async () => (await init("Payroll")) !== denied);
});

test("both passwords of a rotation work with SCRAM", async () => {
  await admin.security.createUser("cyd", { password: PASSWORD });
  await admin.security.updateUser("cyd", { password: "another long password", keepOldPasswordMs: 600_000 });
  for (const password of [PASSWORD, "another long password"])
    await topicsFor({ mechanism: "scram-sha-512", username: "cyd", password });
});

test("a wrong password and an unknown user get the same answer, and are audited", async () => {
  await assert.rejects(
    topicsFor({ mechanism: "scram-sha-256", username: "bob", password: "wrong" }),
    /the user or the password is wrong/,
  );
  await assert.rejects(
    topicsFor({ mechanism: "scram-sha-256", username: "nobody", password: PASSWORD }),
    /the user or the password is wrong/,
  );
  await until(() => cluster.audited().some(({ event, user }) => event === "login-refused" && user === "bob"));
});

test("nothing is served without TLS, without a login, or in the middle of one", async () => {
  using plaintext = await KafkaConnection.open(address);
  using anonymous = await open();
  using halfway = await open();
  await halfway.send(SaslHandshakeClient, 1, { mechanism: "PLAIN" });
  for (const connection of [plaintext, anonymous, halfway])
    await assert.rejects(connection.send(MetadataClient, 12, { topics: null }), { reason: "BROKER_UNREACHABLE" });
});

test("a certificate is a login", async () => {
  using connection = await open({
    cert: readFileSync(cluster.adminTls.certFile),
    key: readFileSync(cluster.adminTls.keyFile),
  });
  assert.equal((await connection.send(MetadataClient, 12, { topics: null })).topics.length, 2);
});

test("a user can neither describe nor create a topic without a rule, whether it exists or not", async () => {
  using connection = await open();
  await logIn(connection, "ada", PASSWORD);
  const { topics } = await connection.send(MetadataClient, 12, {
    topics: ["salaries", "missing", "orders-new"].map((name) => ({ name })),
  });
  assert.deepEqual(new Set(topics.map(({ errorCode }) => errorCode)), new Set([ErrorCode.TOPIC_AUTHORIZATION_FAILED]));
  await until(() =>
    cluster
      .audited()
      .some(({ event, method, name }) => event === "denied" && method === "kafka/Metadata" && name === "orders-new"),
  );
});

test("a connection can renew its login but not change its user, and ends when its token is revoked", async () => {
  const [expiring, lasting] = [await tokenOf("ada", { lifetimeMs: 3_600_000 }), await tokenOf("ada")];
  using connection = await open();
  const { sessionLifetimeMs } = await logIn(connection, "", expiring.secret);
  assert.ok(sessionLifetimeMs > 0 && sessionLifetimeMs <= 3_700_000);
  assert.equal((await logIn(connection, "", lasting.secret)).sessionLifetimeMs, 0);
  await connection.send(MetadataClient, 12, { topics: null });
  await admin.security.deleteToken(lasting.id, { user: "ada" });
  assert.match((await connection.closed).message, /closed by the broker/);

  using other = await open();
  await logIn(other, "ada", PASSWORD);
  assert.match((await logIn(other, "bob", PASSWORD)).errorMessage ?? "", /user of a connection cannot change/);
});

test("Produce needs write on its topic, Fetch by name or by id needs read, and ListOffsets needs describe", async () => {
  // Each topic is named after the operation that the user may do on it.
  const operations = ["describe", "read", "write"] as const;
  const names = ["nothing", ...operations];
  const ids: string[] = [];
  for (const name of names) {
    ids.push((await admin.topic(name).create({ partitions: 1 })).topicId);
    await admin.topic(name).send("secret");
  }
  await admin.security.changeRules({
    add: operations.map((operation) => ({
      principal: "user:bob",
      deny: false,
      operation,
      resource: "topic",
      name: operation,
    })),
  });
  const partitionData = [{ index: 0, records: kafkaBatch([kafkaRecord(null, "1")]) }];
  const partitions = [{ partition: 0, partitionMaxBytes: 1_000 }];
  // Every broker checks the rules, and only the leader serves a partition.
  for (const nodeId of NODE_IDS) {
    using connection = await KafkaConnection.open(addressOf(nodeId), { tls: { ca }, timeoutMs: WAIT_MS_MAX });
    await logIn(connection, "bob", PASSWORD);
    await until(async () =>
      (await connection.send(MetadataClient, 12, { topics: null })).topics.some(({ name }) => name === "write"),
    );
    const allowed = (results: readonly { errorCode: number }[]): string[] =>
      names.filter((_, at) => results[at]?.errorCode !== ErrorCode.TOPIC_AUTHORIZATION_FAILED);

    const produced = await connection.send(ProduceClient, 11, {
      acks: -1,
      topicData: names.map((name) => ({ name, partitionData })),
    });
    assert.deepEqual(allowed(produced.responses.flatMap((topic) => topic.partitionResponses)), ["write"]);
    for (const version of [12, 13]) {
      const { responses } = await connection.send(FetchClient, version, {
        topics: names.map((topic, at) => ({ topic, topicId: ids[at], partitions })),
      });
      const fetched = responses.flatMap((topic) => topic.partitions);
      assert.deepEqual(allowed(fetched), ["read"]);
      assert.ok(fetched.every(({ records }, at) => names[at] === "read" || !records?.length));
    }
    const listed = await connection.send(ListOffsetsClient, 7, {
      topics: names.map((name) => ({ name, partitions: [{ partitionIndex: 0, timestamp: -1 }] })),
    });
    assert.deepEqual(allowed(listed.topics.flatMap((topic) => topic.partitions)), operations);
  }
  for (const name of ["nothing", "describe", "read"]) assert.equal((await admin.topic(name).send("second")).offset, 1);
});

test("quotas are not described to a user who may not describe the cluster", async () => {
  using connection = await open();
  await logIn(connection, "bob", PASSWORD);
  const { errorCode, entries } = await connection.send(DescribeClientQuotasClient, 1, {});
  assert.deepEqual([errorCode, entries], [ErrorCode.CLUSTER_AUTHORIZATION_FAILED, null]);
});

test("ACLs for a certificate's subject and a host read back, and decide at a broker that forwards", async () => {
  await cluster.succeed(["certs", "issue", "--user", "carla", "--folder", cluster.folder]);
  await admin.security.createUser("carla");
  const filesOf = (user: string) => ({
    cert: readFileSync(join(cluster.folder, `user-${user}`, "user.crt")),
    key: readFileSync(join(cluster.folder, `user-${user}`, "user.key")),
  });
  using operator = await open(filesOf("admin"));
  const [CREATE, ALTER, DESCRIBE_CONFIGS, ALTER_CONFIGS] = [5, 7, 10, 11];
  const acl = (operation: number, resourceName: string, principal = "User:CN=carla", host = "*") => {
    const resourceType = resourceName === "kafka-cluster" ? 4 : 2;
    return { resourceType, resourceName, resourcePatternType: 3, principal, host, operation, permissionType: 3 };
  };
  const creations = [
    acl(CREATE, "kafka-cluster"),
    acl(ALTER, "grown"),
    acl(ALTER_CONFIGS, "tuned", "User:carla", "127.0.0.0/8"),
    acl(ALTER_CONFIGS, "tuned", "User:carla", "0:0:0:0:0:0:0:1"),
    acl(ALTER_CONFIGS, "grown", "User:carla", "192.0.2.1"),
    acl(DESCRIBE_CONFIGS, "grown", "User:CN=carla,O=Other"),
  ];
  const { results } = await operator.send(CreateAclsClient, 3, { creations });
  assert.deepEqual(new Set(results.map(({ errorCode }) => errorCode)), new Set([ErrorCode.NONE]));
  assert.deepEqual((await admin.security.rules({ principal: "user:carla" })).length, creations.length);

  // At least one of two brokers is not the controller.
  for (const [at, nodeId] of [1, 2].entries()) {
    using carla = await KafkaConnection.open(addressOf(nodeId), {
      tls: { ca, ...filesOf("carla") },
      timeoutMs: WAIT_MS_MAX,
    });
    const names = ["grown", "tuned"];
    const topics = [names[at] as string, `more-${at}`].map((name) => ({
      name,
      numPartitions: 1,
      replicationFactor: 1,
    }));
    const created = await carla.send(CreateTopicsClient, 7, { topics });
    assert.deepEqual(
      created.topics.map(({ errorCode }) => errorCode),
      [ErrorCode.NONE, ErrorCode.NONE],
    );
  }
  for (const nodeId of [1, 2]) {
    using carla = await KafkaConnection.open(addressOf(nodeId), {
      tls: { ca, ...filesOf("carla") },
      timeoutMs: WAIT_MS_MAX,
    });
    const names = ["grown", "tuned"];
    const configs = [{ name: "retention.ms", configOperation: 0, value: `${nodeId}000000` }];
    const resources = names.map((resourceName) => ({
      resourceType: 2,
      resourceName,
      configs,
      configurationKeys: null,
    }));
    const topics = names.map((name) => ({ name, count: nodeId + 1, assignments: null }));
    const codes = [
      (await carla.send(CreatePartitionsClient, 3, { topics })).results,
      (await carla.send(IncrementalAlterConfigsClient, 1, { resources })).responses,
      (await carla.send(DescribeConfigsClient, 4, { resources })).results,
    ].map((each) => each.map(({ errorCode }) => errorCode));
    const { NONE, TOPIC_AUTHORIZATION_FAILED: DENIED } = ErrorCode;
    assert.deepEqual(codes, [
      [NONE, DENIED],
      [DENIED, NONE],
      [DENIED, NONE],
    ]);
  }
});
