import assert from "node:assert/strict";
import { test } from "node:test";
import { clusterWithTopic, leaderOf } from "../../testing/support.ts";

test("a record without a key for a compacted topic fails only its own transaction", async (context) => {
  const { quire } = await clusterWithTopic(context, { brokers: 1 });
  const prices = quire.topic<number>("prices");
  await prices.create({ partitions: 1, settings: { cleanup: "compact" } });
  const outcomes = await Promise.allSettled(
    ["tea", undefined, "coffee"].map((key, at) => quire.transaction((tx) => tx.send(prices, at, { key }))),
  );
  assert.deepEqual(
    outcomes.map((outcome) => (outcome.status === "rejected" ? outcome.reason.reason : "committed")),
    ["committed", "INVALID_FIELD", "committed"],
  );
  const values: number[] = [];
  for await (const { value } of prices.read({ to: "latest" })) values.push(value);
  assert.deepEqual(values, [0, 2]);
});

test("a transaction accepts the topic of another client, but not that of another cluster", async (context) => {
  const { cluster, topic } = await clusterWithTopic(context, { brokers: 1 });
  const other = await clusterWithTopic(context, { brokers: 1, seed: 2 });
  const quire = await cluster.connect();
  await assert.rejects(
    quire.transaction((tx) => tx.send(other.topic, 1)),
    { reason: "INVALID_TRANSACTION" },
  );
  await quire.transaction((tx) => tx.send(topic, 2));
  const values: number[] = [];
  for await (const { value } of topic.read({ to: "latest" })) values.push(value);
  assert.deepEqual(values, [2]);
});

test("a promise in place of a topic is named as such", async (context) => {
  const { quire, topic } = await clusterWithTopic(context, { brokers: 1 });
  await assert.rejects(
    quire.transaction((tx) => tx.send(Promise.resolve(topic) as unknown as typeof topic, 1)),
    { reason: "INVALID_SETTING", message: /is a promise; await it/ },
  );
});

test("a late acknowledgement of an aborted attempt does not change the positions of the committed records", async (context) => {
  const { cluster, quire, topic } = await clusterWithTopic(context);
  const slow = await leaderOf(topic);
  const spread = Array.from({ length: 6 }, (_, at) => quire.topic<number>(`spread-${at}`));
  for (const each of spread) await each.create({ partitions: 3 });
  const prices = quire.topic<number>("prices");
  await prices.create({ partitions: 3, settings: { cleanup: "compact" } });
  const partition = (await prices.partitions()).findIndex(({ leader }) => leader !== slow);
  // Each partition of a topic has another next offset.
  await quire.transaction((tx) => {
    for (const each of spread) for (const partition of [1, 2, 2]) tx.send(each, 0, { partition });
  });
  await prices.send(0, { key: "tea", partition });

  cluster.pause(slow);
  const repeated = quire.transaction((tx) => {
    for (const each of [...spread, topic]) tx.send(each, 1);
  });
  await assert.rejects(
    quire.transaction((tx) => tx.send(prices, 1, { partition })),
    { reason: "INVALID_FIELD" },
  );
  for (let turn = 0; turn < 3; turn++) await prices.send(0, { key: "tea", partition });
  cluster.resume(slow);
  const { records } = await repeated;

  for (const [at, each] of spread.entries()) {
    const found: number[][] = [];
    for await (const { value, partition, offset } of each.read({ to: "latest" }))
      if (value === 1) found.push([partition, offset]);
    assert.deepEqual([[records[at]?.partition, records[at]?.offset]], found);
  }
});

test("a transaction learns of a leader that was missing when its client changed the topic", async (context) => {
  const { cluster, quire } = await clusterWithTopic(context);
  await quire.topic("single").create({ partitions: 1, replicas: 1 });
  const leader = await leaderOf(quire.topic("single"));
  cluster.kill(leader);
  await cluster.clock.advance("10s");
  const other = await cluster.connect();
  const topic = other.topic<number>("single");
  const { partitionStates } = await topic.update({ settings: { retentionMs: 3_600_000 } });
  assert.equal(partitionStates[0]?.leader, undefined);
  cluster.restart(leader);
  await other.transaction((tx) => tx.send(topic, 7));
  for await (const { value } of topic.read({ to: "latest" })) return assert.equal(value, 7);
  assert.fail("the record is missing");
});
