import assert from "node:assert/strict";
import { test } from "node:test";
import { tableNames } from "../../../src/client/outbox/table-names.js";
import { start } from "./apply-scene.js";

test("an export shows the drift of settings that were never set before", async (t) => {
  const { quire, apply, exported } = await start(t);
  await apply("topics: [{ name: a }]");
  const file = await exported();
  assert.match(file, /tiered: false/);
  for (const settings of [{ timestampType: "append" }, { recordBytesMax: 2048 }] as const) {
    await quire.topic("a").update({ settings });
    assert.equal((await apply(file)).length, 1);
    assert.equal(await exported(), file);
  }
});

test("the topic of an outbox is neither exported nor pruned", async (t) => {
  const { quire, apply, exported } = await start(t);
  for (const name of [`${tableNames("shop.outbox").topicPrefix}0123456789ab`, "outbox.event.orders"])
    await quire.topic(name).create();
  assert.deepEqual(await apply("topics: []", { prunes: true }), ["delete topic outbox.event.orders"]);
  assert.doesNotMatch(await exported(), /outbox/);
});
