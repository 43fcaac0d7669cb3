import assert from "node:assert/strict";
import { test } from "node:test";
import { setUp } from "../../../tools/mirror/queue-mirror-scene.ts";

test("the mirror says that it copies a mapped topic without the state of MQTT", async (context) => {
  const { quire, round } = await setUp(context, "jobs");
  await quire.topic("jobs").create({ partitions: 1 });
  await quire.mqtt().map("jobs/#", "jobs");
  await quire.topic("jobs").send(1);
  assert.match(await round(), /^jobs: holds MQTT messages.* without mappings, retained messages and sessions[^\n]*$/);
});
