import assert from "node:assert/strict";
import { test } from "node:test";
import { clusterWithTopic } from "../../testing/support.js";

test("a partition number beyond 32 bits cancels no job of another partition", async (t) => {
  const { topic } = await clusterWithTopic(t);
  const queue = topic.queue("group");
  await queue.create();
  const { offset } = await topic.send(1);

  await assert.rejects(queue.cancel({ partition: 2 ** 32, offset }), { reason: "INVALID_SETTING" });
});
