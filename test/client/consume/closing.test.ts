import assert from "node:assert/strict";
import { test } from "node:test";
import { gate, until, withRecords } from "../harness.ts";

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

test("the time limit of a later close also applies to a consumer that is already closing", async (context) => {
  const { topic } = await withRecords(context, 1, 1);
  const [busy, barrier] = [gate(), gate()];
  const handler = (): Promise<void> => {
    busy.open();
    return barrier.opened;
  };
  const consumer = await topic.consume("g", handler, { drainTimeoutMs: 600_000 });
  await busy.opened;
  let isClosed = false;
  void consumer.close();
  void consumer.close({ timeoutMs: 10 }).then(() => {
    isClosed = true;
  });
  await until(() => isClosed, "the consumer is closed").finally(barrier.open);
});
