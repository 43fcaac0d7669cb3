import assert from "node:assert/strict";
import { test } from "node:test";
import { startTestCluster } from "../../../src/testing/index.ts";

test("a plan is refused for a later topic of the same name", async (t) => {
  const cluster = await startTestCluster({ seed: 1 });
  t.after(() => cluster[Symbol.asyncDispose]());
  const quire = await cluster.connect();
  const orders = quire.topic("orders");
  await orders.create({ partitions: 3, replicas: 1 });
  await quire.admin.startMoves([0, 1, 2].map((partition) => ({ topic: "orders", partition, target: [1] })));
  await quire.admin.waitForMoves();
  const { moves } = await quire.admin.planRebalance();
  await quire.admin.startMoves(moves);
  await orders.delete();
  await orders.create({ partitions: 3, replicas: 1 });
  await assert.rejects(quire.admin.startMoves(moves), { reason: "TOPIC_NOT_FOUND", message: /make a new plan/ });
});
