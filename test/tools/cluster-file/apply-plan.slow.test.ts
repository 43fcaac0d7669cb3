import assert from "node:assert/strict";
import { test } from "node:test";
import { tableNames } from "../../../src/client/outbox/table-names.ts";
import { start } from "./apply-scene.ts";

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

test("with keepOrder, a topic grows by a whole factor without a loss, and its export says so", async (t) => {
  const { quire, apply, exported } = await start(t);
  const file = (partitions: number) => `topics: [{ name: a, partitions: ${partitions}, keepOrder: true }]`;
  await apply(file(2));
  assert.deepEqual(await apply(file(2)), []);
  await assert.rejects(apply(file(5)), /keepOrder needs a multiple of 2; write 6/);
  await assert.rejects(apply("topics: [{ name: a, partitions: 6 }]"), /allow-loss/);
  await apply(file(6));
  assert.deepEqual((await quire.topic("a").describe()).growths, [{ from: 2, to: 6, fences: [0, 0] }]);
  assert.match(await exported(), /keepOrder: true/);
  assert.deepEqual(await apply(await exported()), []);
});
