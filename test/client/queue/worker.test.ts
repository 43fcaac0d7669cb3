import assert from "node:assert/strict";
import { test } from "node:test";
import type { QuireError } from "../../../src/client/index.js";
import { clusterWithTopic, leaderOf } from "../../testing/support.js";

test("a worker ends if its topic is deleted while it has no stream to a leader", async (t) => {
  const { cluster, quire } = await clusterWithTopic(t);
  const topic = quire.topic<number>("unreplicated");
  await topic.create({ partitions: 1, replicas: 1 });
  const worker = await topic.work("group", () => {});
  const reasons: string[] = [];
  worker.done.catch(({ reason }: QuireError) => reasons.push(reason));

  cluster.kill(await leaderOf(topic));
  await topic.delete();
  await cluster.clock.advance("10 seconds");

  assert.deepEqual(reasons, ["GROUP_NOT_FOUND"]);
});
