import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { startTestCluster } from "../../../../src/testing/start-test-cluster.ts";

const MINUTE_MS = 60_000;

async function clusterWith(t: TestContext, settings: Record<string, string> = {}) {
  const cluster = await startTestCluster({ seed: 1, brokers: 3, settings });
  t.after(() => cluster.stop());
  const quire = await cluster.connect();
  const topic = quire.topic<string>("orders");
  const kept = async () => {
    const values: string[] = [];
    for await (const record of topic.read({ to: "latest" })) values.push(record.value);
    return values;
  };
  return { cluster, quire, topic, kept };
}

test("an idle topic keeps its records for the retention time, and for less than three times as long", async (t) => {
  const { cluster, topic, kept } = await clusterWith(t);
  await topic.create({ partitions: 1, settings: { retentionMs: MINUTE_MS } });
  await topic.send("first");
  await cluster.clock.advance(MINUTE_MS / 2);
  await topic.send("second");
  await cluster.clock.advance(MINUTE_MS - 5_000);
  assert.deepEqual(await kept(), ["first", "second"]);
  await cluster.clock.advance(1.5 * MINUTE_MS);
  assert.deepEqual(await kept(), []);
});

test("a retention time of one second empties a topic, and the former time then keeps new records", async (t) => {
  const { cluster, topic, kept } = await clusterWith(t);
  await topic.create({ partitions: 1 });
  await topic.send("old");
  await topic.update({ settings: { retentionMs: 1_000 } });
  await cluster.clock.advance(10_000);
  assert.deepEqual(await kept(), []);

  await topic.update({ settings: { retentionMs: 60 * MINUTE_MS } });
  await topic.send("new");
  await cluster.clock.advance(10 * MINUTE_MS);
  assert.deepEqual(await kept(), ["new"]);
});
