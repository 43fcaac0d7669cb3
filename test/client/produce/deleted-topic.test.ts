import assert from "node:assert/strict";
import { test } from "node:test";
import { connected } from "../harness.js";

test("records that wait for a deleted topic are rejected with TOPIC_NOT_FOUND", async (context) => {
  const { cluster, quire } = await connected(context, { batchBytes: 1_024, stallMs: 100, deliveryTimeoutMs: 6_000 }, 1);
  cluster.createTopic("t");
  cluster.onBatch = () => void cluster.topics.delete("t");
  const topic = quire.topic<string>("t");
  await Promise.all([..."abc"].map((letter) => assert.rejects(topic.send(letter.repeat(1_100)), { reason: "TOPIC_NOT_FOUND" })));
});
