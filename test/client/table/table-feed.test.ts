import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../src/base/errors.ts";
import { TableFeed } from "../../../src/client/table/table-feed.ts";
import { connected } from "../harness.ts";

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

test("a table that never catches up with one partition still ends with the error of another", async (context) => {
  const { cluster, quire } = await connected(context);
  cluster.createTopic("t", 2);
  const write = () => quire.topic("t").send(1, { key: "a", partition: 0 });
  let validated = 0;
  const validate = async (value: unknown) => {
    if (++validated < 100) await write();
    return { value };
  };
  const table = await quire.topic("t", { schema: { "~standard": { version: 1, validate } } }).table();
  const ended = assert.rejects(table.done, { reason: "CORRUPT_BATCH" });
  await Promise.all([write(), write(), write(), write()].map((sent) => sent.then(write)));
  Object.defineProperty(cluster.partition("t", 1), "logStart", {
    get: () => assert.fail(new QuireError("CORRUPT_BATCH", "the log is damaged")),
  });
  cluster.elect("t", 1, 1);

  await ended;
  assert.ok(validated < 100, "the table ends during the backlog");
});
