import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, before, test } from "node:test";
import { ErrorCode } from "../../src/protocols/kafka/protocol/error-codes.ts";
import { ApiVersionsClient } from "../../src/protocols/kafka/tools/wire-client/generated/api-versions.ts";
import { DescribeClusterClient } from "../../src/protocols/kafka/tools/wire-client/generated/describe-cluster.ts";
import { DescribeConfigsClient } from "../../src/protocols/kafka/tools/wire-client/generated/describe-configs.ts";
import { MetadataClient } from "../../src/protocols/kafka/tools/wire-client/generated/metadata.ts";
import { ALL_CODECS } from "../protocols/kafka/protocol/generated/all-codecs.ts";
import { KafkaCluster } from "../support/kafka-cluster.ts";
import { runQuire } from "../support/run-quire.ts";
import { until } from "../support/until.ts";
import type { TestCluster } from "./test-cluster.ts";

/** The `kafka.advertise` of broker 3. No test connects to it. */
const ADVERTISED = "kafka.invalid:19092";

let cluster: KafkaCluster<TestCluster>;
before(async () => {
  cluster = await KafkaCluster.startProcesses({
    flags: ["--kafka-auto-create-topics=true"],
    flagsOf: (nodeId) => (nodeId === 3 ? ["--kafka-advertise", ADVERTISED] : []),
  });
  await cluster.quire.topic("orders").create({ partitions: 3 });
});
after(() => cluster[Symbol.asyncDispose]());

test("a client that is newer than the broker learns the versions of ApiVersions", async () => {
  const connection = await cluster.connect();
  const tooNew = {
    ...ApiVersionsClient,
    flexibleFrom: Number.POSITIVE_INFINITY,
    readResponse: (reader: never) => ApiVersionsClient.readResponse(reader, 0),
  };
  const refused = await connection.send(tooNew, 99, {});
  assert.equal(refused.errorCode, ErrorCode.UNSUPPORTED_VERSION);
  assert.deepEqual(refused.apiKeys, [{ apiKey: 18, minVersion: 0, maxVersion: 4 }]);
});

test("a broker advertises exactly the requests and versions that the manual lists", async () => {
  const rows = readFileSync("docs/reference/kafka-requests.md", "utf8").matchAll(/^\| (\w+) \| (\d+) \| (\d+) \|$/gm);
  const documented = [...rows].map(([, name, min, max]) => `${name} ${min}–${max}`);
  const { apiKeys } = await (await cluster.connect()).send(ApiVersionsClient, 4, {});
  const nameOf = (key: number) => ALL_CODECS.find(({ client }) => client.key === key)?.client.name;
  assert.deepEqual(
    apiKeys.map(({ apiKey, minVersion, maxVersion }) => `${nameOf(apiKey)} ${minVersion}–${maxVersion}`).sort(),
    documented.sort(),
  );
});

test("each broker names all brokers with their advertised Kafka addresses, as does the command line", async () => {
  for (const nodeId of [2, 3]) {
    const connection = await cluster.connect(nodeId);
    for (const { brokers } of [
      await connection.send(DescribeClusterClient, 2, {}),
      await connection.send(MetadataClient, 12, { topics: [] }),
    ]) {
      assert.deepEqual(
        brokers.map(({ host, port }) => `${host}:${port}`),
        [cluster.address(1), cluster.address(2), ADVERTISED],
      );
    }
  }
  const { stdout } = await runQuire(["cluster", "status", "--brokers", cluster.brokers.addresses.join(",")]);
  assert.match(stdout, new RegExp(`KAFKA.*${cluster.address(2)}.*${ADVERTISED}`, "s"));
});

test("the description of the cluster and its statistics, which the console shows, name the listeners of each broker", async () => {
  const expected = [cluster.address(1), cluster.address(2), ADVERTISED].map((kafka) => ({ kafka }));
  for (const { brokers } of [await cluster.quire.cluster(), await cluster.quire.statistics().cluster()])
    assert.deepEqual(
      brokers.map(({ listeners }) => listeners),
      expected,
    );
});

test("a broker's configuration names its advertised address", async () => {
  const resources = [{ resourceType: 4, resourceName: "3", configurationKeys: ["advertised.listeners"] }];
  const { results } = await (await cluster.connect(3)).send(DescribeConfigsClient, 4, { resources });
  assert.equal(results[0]?.configs[0]?.value, `CLIENT://${ADVERTISED}`);
});

test("topics are found by name and by id, and missing ones are created only on request", async () => {
  const connection = await cluster.connect(3);
  const ask = async (topics: { name?: string | null; topicId?: string }[], allowAutoTopicCreation = false) =>
    (await connection.send(MetadataClient, 12, { topics, allowAutoTopicCreation })).topics;
  const [orders, missing, internal] = await ask([{ name: "orders" }, { name: "fresh" }, { name: "$transactions" }]);
  assert.equal(orders?.partitions.length, 3);
  assert.deepEqual(
    [missing?.errorCode, internal?.errorCode],
    [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.INVALID_TOPIC_EXCEPTION],
  );
  const [byId, unknown] = await ask(
    [orders?.topicId, "11111111-1111-1111-1111-111111111111"].map((topicId = "") => ({ name: null, topicId })),
  );
  assert.deepEqual([byId?.name, unknown?.errorCode], ["orders", ErrorCode.UNKNOWN_TOPIC_ID]);
  assert.equal((await ask([{ name: "fresh" }], true))[0]?.partitions.length, 1);
  for (const name of ["__consumer_offsets", "__transaction_state"])
    assert.equal((await ask([{ name }], true))[0]?.errorCode, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
  const all = await connection.send(MetadataClient, 0, { topics: [] });
  assert.deepEqual(
    all.topics.map(({ name }) => name),
    ["fresh", "orders"],
  );
});

test("after a leader is killed, its successor has a higher epoch, and no answer names an unlisted leader", async () => {
  const killed = await cluster.leaderOf("orders", 0);
  const connection = await cluster.connect((killed % 3) + 1);
  const look = async () => {
    const { brokers, topics } = await connection.send(MetadataClient, 12, { topics: [{ name: "orders" }] });
    const partitions = topics[0]?.partitions ?? [];
    for (const { leaderId } of partitions)
      assert.ok(leaderId === -1 || brokers.some(({ nodeId }) => nodeId === leaderId));
    return partitions[0] ?? assert.fail();
  };
  await until(async () => (await look()).leaderId === killed);
  const { leaderEpoch } = await look();
  await cluster.kill(killed);
  await until(async () => ![killed, -1].includes((await look()).leaderId));
  assert.ok((await look()).leaderEpoch > leaderEpoch);
  await until(async () => (await look()).offlineReplicas.includes(killed));
});
