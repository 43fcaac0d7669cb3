import assert from "node:assert/strict";
import { test } from "node:test";
import { startTestCluster } from "../../../../src/testing/index.ts";

test("retention writes nothing to a small queue whose messages wait, and deletes them once they have left", async (t) => {
  const cluster = await startTestCluster({ seed: 1, brokers: 1, settings: { "retention.checkMs": "10s" } });
  t.after(() => cluster.stop());
  const quire = await cluster.connect();
  const queue = { vhost: "/", name: "waiting" };
  await quire.amqp().declare("queue", { ...queue, arguments: { "x-queue-type": "quorum" } });
  const topic = (await quire.topics())[0]?.name ?? "";
  const after = async (ms: number) => {
    await cluster.clock.advance(ms);
    return (await quire.statistics().partitions(topic))[0];
  };
  await quire.topic(topic).send("a");
  const sent = await after(1_000);
  assert.equal(sent?.latest, 1);
  assert.equal((await after(60_000))?.logBytes, sent?.logBytes);

  assert.equal(await quire.amqp().purge(queue), 1);
  assert.equal((await after(90_000))?.earliest, 1);
});
