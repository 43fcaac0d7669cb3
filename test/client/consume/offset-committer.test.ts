import assert from "node:assert/strict";
import { test } from "node:test";
import { gate, until, withRecords } from "../harness.ts";

test("a leader gets one commit request at a time, which covers all records processed until then", async (context) => {
  const { cluster, topic } = await withRecords(context, 1, 500);
  const allHandled = gate();
  let running = 0;
  let runningMax = 0;
  let commits = 0;
  cluster.groups.onCommit = async () => {
    commits += 1;
    runningMax = Math.max(runningMax, ++running);
    await allHandled.opened;
    running -= 1;
    return undefined;
  };
  let handled = 0;
  const consumer = await topic.consume(
    "g",
    () => {
      handled += 1;
      if (handled === 500) allHandled.open();
    },
    { commitIntervalMs: 0 },
  );
  await until(() => cluster.groups.committed("g", "t/0") === 500, "all records are committed");
  await consumer.close();
  assert.equal(runningMax, 1);
  // The first request has the first records, and the second all that were handled until then. A third one may have the
  // last record.
  assert.ok(commits <= 3, `${commits} commits`);
});
