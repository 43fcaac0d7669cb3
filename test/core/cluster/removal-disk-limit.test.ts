import assert from "node:assert/strict";
import { test } from "node:test";
import { startTestCluster } from "../../../src/testing/index.ts";

test("a removal passes over the broker with the fewest replicas if its disk would exceed the limit", async (t) => {
  const cluster = await startTestCluster({ seed: 1, settings: { "disk.reserveBytes": "1004MiB" } });
  t.after(() => cluster[Symbol.asyncDispose]());
  const quire = await cluster.connect();
  for (const [topic, nodeId] of Object.entries({ a: 1, b: 1, large: 2, orders: 3 })) {
    await quire.topic(topic).create({ partitions: 1, replicas: 1 });
    await quire.admin.startMoves([{ topic, partition: 0, target: [nodeId] }], { pin: true });
  }
  await quire.admin.waitForMoves();
  const value = "x".repeat(900_000);
  for (let sent = 0; sent < 4; sent++) await quire.topic("orders").send(value);
  while ((await quire.admin.planMove({ topic: "orders", partition: 0, target: [2] })).notes.length === 0) {
    await quire.topic("large").send(value);
    await cluster.clock.advance(3_000);
  }
  await quire.admin.removeBroker(3);
  await quire.admin.waitForBroker(3);
  assert.deepEqual((await quire.topic("orders").describe()).partitionStates[0]?.replicas, [1]);
});
