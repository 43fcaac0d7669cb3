import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import type { Consumer } from "../../../src/client/index.ts";
import { until, withRecords } from "../harness.ts";

test("a synchronous handler that pauses or closes its consumer gets no further record of the batch", async (context) => {
  const { cluster, topic } = await withRecords(context, 1, 0);
  const offsets: number[] = [];
  const consumer: Consumer = await topic.consume("g", ({ offset }) => {
    offsets.push(offset);
    if (offset === 2) consumer.pause();
    if (offset === 5) void consumer.close();
  });
  await topic.sendAll(Array<string>(20).fill("value"));
  await until(() => offsets.length >= 3, "the handler has paused the consumer");
  await sleep(30);
  assert.deepEqual(offsets, [0, 1, 2]);
  consumer.resume();
  await consumer.done;
  assert.deepEqual(offsets, [0, 1, 2, 3, 4, 5]);
  assert.equal(cluster.groups.committed("g", "t/0"), 6);
});
