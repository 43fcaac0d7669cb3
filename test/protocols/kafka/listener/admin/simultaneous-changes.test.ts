import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { Quire } from "../../../../../src/client/index.ts";
import { ConfigOperation } from "../../../../../src/protocols/kafka/listener/admin/configs/config-change.ts";
import { AlterClientQuotasClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/alter-client-quotas.ts";
import { AlterUserScramCredentialsClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/alter-user-scram-credentials.ts";
import { DescribeConfigsClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/describe-configs.ts";
import { DescribeUserScramCredentialsClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/describe-user-scram-credentials.ts";
import { IncrementalAlterConfigsClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/incremental-alter-configs.ts";
import { KafkaBrokers } from "../../../../../src/protocols/kafka/tools/wire-client/kafka-brokers.ts";
import { brokerConfigs, hostOf } from "../../../../../src/testing/broker-configs.ts";
import { MemoryCluster } from "../../../../../src/testing/memory-cluster.ts";

const [TOPIC, GROUP] = [2, 32];
const broker = (at: number): string => `${hostOf((at % 3) + 1)}:9092`;

let cluster: MemoryCluster;
let quire: Quire;
let kafka: KafkaBrokers;
before(async () => {
  cluster = new MemoryCluster({
    seed: 1,
    dateMs: 1_000_000,
    configs: brokerConfigs(3, { auth: { mode: "optional", allowPlaintext: true } }, ["kafka"]),
  });
  await cluster.start();
  quire = await cluster.connect();
  kafka = new KafkaBrokers({
    ...cluster.startClient(),
    brokers: [],
    tls: undefined,
    login: undefined,
    clientId: "test",
    timeoutMs: 60_000,
  });
});
after(() => cluster.stop());

/** Sends each edit to another broker at once, and returns the values afterwards. */
async function alter(
  resourceType: number,
  resourceName: string,
  edits: [string, string][],
  { configOperation = ConfigOperation.set as number, first = 0 } = {},
) {
  if (resourceType === TOPIC) await quire.topic(resourceName).create();
  await Promise.all(
    edits.map(async ([name, value], at) => {
      const resources = [{ resourceType, resourceName, configs: [{ name, value, configOperation }] }];
      assert.equal(
        (await kafka.send(broker(first + at), IncrementalAlterConfigsClient, { resources })).responses[0]?.errorCode,
        0,
      );
    }),
  );
  const { results } = await kafka.send(broker(0), DescribeConfigsClient, {
    resources: [{ resourceType, resourceName, configurationKeys: null }],
  });
  return edits.map(([name]) => results[0]?.configs.find((config) => config.name === name)?.value);
}

test("simultaneous changes to different keys of a quota both take effect, and so do removals", async () => {
  const entity = [{ entityType: "user", entityName: "ada" }];
  const limitsAfter = async (remove: boolean) => {
    const ops = ["producer_byte_rate", "consumer_byte_rate"].map((key, at) => ({ key, value: 100 + at, remove }));
    await Promise.all(
      ops.map((op, at) => kafka.send(broker(at), AlterClientQuotasClient, { entries: [{ entity, ops: [op] }] })),
    );
    return (await quire.security.quotas()).map((quota) => [quota.bytesInPerSecond, quota.bytesOutPerSecond]);
  };
  assert.deepEqual(await limitsAfter(false), [[100, 101]]);
  assert.deepEqual(await limitsAfter(true), []);
});

for (const [name, type, configs] of [
  ["independent", TOPIC, { "retention.ms": "7200000", "cleanup.policy": "compact" }],
  ["group", GROUP, { "share.auto.offset.reset": "earliest", "share.delivery.count.limit": "7" }],
] as const) {
  test(`simultaneous changes to ${Object.keys(configs).join(" and ")} both take effect`, async () => {
    assert.deepEqual(await alter(type, name, Object.entries(configs)), Object.values(configs));
  });
}

test("simultaneous changes to two configurations of one setting both take effect, at any brokers", async () => {
  const configs = { "max.compaction.lag.ms": "3600000", "segment.ms": "7200000" };
  for (let first = 0; first < 6; first++) {
    assert.deepEqual(await alter(TOPIC, `ages${first}`, Object.entries(configs), { first }), Object.values(configs));
  }
});

test("simultaneous appends to a list all take effect", async () => {
  const items = ["0:1", "0:2", "0:3"];
  const edits = items.map((item): [string, string] => ["leader.replication.throttled.replicas", item]);
  const [list] = await alter(TOPIC, "lists", edits, { configOperation: ConfigOperation.append });
  assert.deepEqual(list?.split(",").sort(), items);
});

test("simultaneous credentials for different SCRAM mechanisms both take effect", async () => {
  const credential = { name: "bob", iterations: 4_096, salt: Buffer.from("salt"), saltedPassword: Buffer.alloc(32, 1) };
  await Promise.all(
    [1, 2].map((mechanism, at) =>
      kafka.send(broker(at), AlterUserScramCredentialsClient, { upsertions: [{ ...credential, mechanism }] }),
    ),
  );
  const { results } = await kafka.send(broker(2), DescribeUserScramCredentialsClient, { users: [{ name: "bob" }] });
  assert.equal(results[0]?.credentialInfos.length, 2);
});
