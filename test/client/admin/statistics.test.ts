import assert from "node:assert/strict";
import { test } from "node:test";
import { connected } from "../harness.ts";

test("during an upgrade, statistics come from a broker that has them", async (context) => {
  const { cluster, quire } = await connected(context);
  cluster.statistics.cluster = { topics: 7 };
  cluster.broker(1).removeStatistics();
  cluster.broker(2).removeStatistics();
  assert.equal((await quire.statistics().cluster()).topics, 7);
  cluster.broker(3).removeStatistics();
  await assert.rejects(quire.statistics().cluster(), { reason: "UNSUPPORTED" });
});
