import assert from "node:assert/strict";
import { test } from "node:test";
import { TableFeed } from "../../../src/client/table/table-feed.js";
import { connected } from "../harness.js";

test("a batch does not test the writes that wait for other partitions", async (context) => {
  const { cluster, quire } = await connected(context);
  cluster.createTopic("t", 2);
  const topic = quire.topic("t");
  const table = await topic.table();
  const { partition } = await topic.send(1, { key: "a" });
  const { mock } = context.mock.method(TableFeed.prototype, "until");
  await table.set("a", 2);
  const [write] = mock.calls;
  assert.ok(write?.this instanceof TableFeed);

  // The wait of that write is repeated with a condition that stays false for a while.
  const condition = context.mock.fn(() => table.get("a") === 3);
  const shown = write.this.until(condition, new AbortController().signal, write.arguments[2]);
  await topic.send(1, { key: "b", partition: 1 - partition });
  await table.sync();
  assert.equal(condition.mock.callCount(), 1);
  await Promise.all([shown, topic.send(3, { key: "a" })]);
});
