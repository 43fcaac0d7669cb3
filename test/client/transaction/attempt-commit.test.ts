import assert from "node:assert/strict";
import { test } from "node:test";
import { clusterWithTopic } from "../../testing/support.js";

test("a record without a key for a compacted topic fails only its own transaction", async (context) => {
  const { quire } = await clusterWithTopic(context, { brokers: 1 });
  const prices = quire.topic<number>("prices");
  await prices.create({ partitions: 1, settings: { cleanup: "compact" } });
  const outcomes = await Promise.allSettled(["tea", undefined, "coffee"].map((key, at) => quire.transaction((tx) => tx.send(prices, at, { key }))));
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
