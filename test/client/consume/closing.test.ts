import assert from "node:assert/strict";
import { test } from "node:test";
import { gate, withRecords } from "../harness.js";

test("with commit before, close retries a failed record and processes the others that are committed", async (context) => {
  const { cluster, topic } = await withRecords(context, 1, 5);
  const [busy, barrier] = [gate(), gate()];
  const handled: number[] = [];
  const consumer = await topic.consume(
    "g",
    async ({ offset }, { attempt }) => {
      busy.open();
      await barrier.opened;
      if (offset === 0 && attempt === 1) throw new Error("the database is busy");
      handled.push(offset);
    },
    { commit: "before", retries: { delayMsMin: 1 } },
  );
  await busy.opened;
  const closed = consumer.close();
  barrier.open();
  await closed;
  assert.equal(cluster.groups.committed("g", "t/0"), 5);
  assert.deepEqual(handled, [0, 1, 2, 3, 4]);
});
