import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../src/base/errors.ts";
import { text } from "../../../src/client/index.ts";
import type { FetchedBatch } from "../../../src/client/read/partition-subscription.ts";
import { StartTimeFilter } from "../../../src/client/read/start-time-filter.ts";
import { keyedBatch } from "../../core/broker/compaction/compacted-cluster.ts";
import { connected } from "../harness.ts";

for (const compression of ["none", "gzip"] as const)
  test(`a reading from a time begins at the first record of that time or later, also within a batch (${compression})`, async (context) => {
    const { cluster, quire } = await connected(context, { compression });
    cluster.createTopic("t");
    const topic = quire.topic<string>("t", { serializer: text });
    await Promise.all([100, 200, 150].map((timestampMs) => topic.send(`${timestampMs}`, { timestampMs })));
    const read: string[] = [];
    for await (const { value } of topic.read({ from: { timestampMs: 150 }, to: "latest" })) read.push(value);
    assert.deepEqual(read, ["200", "150"]);
  });

test("a reading from a future time skips all records until the first one of that time", async (context) => {
  const { cluster, quire } = await connected(context);
  cluster.createTopic("t");
  const topic = quire.topic<string>("t", { serializer: text });
  await topic.send("before", { timestampMs: 100 });
  const reader = topic.read({ from: new Date(1_000) });
  await reader.started();
  for (const timestampMs of [500, 999, 1_000, 400]) await topic.send(`${timestampMs}`, { timestampMs });
  const read: string[] = [];
  for await (const { value } of reader) {
    read.push(value);
    if (read.length === 2) break;
  }
  assert.deepEqual(read, ["1000", "400"]);
});

test("a batch is skipped by its records, and by its header only if it cannot be read", () => {
  const { batch, body } = keyedBatch(["a=1", "b=2", "c=3"], { timestampMs: 100 });
  const fetched = {
    partition: 0,
    from: 0,
    to: 3,
    batch: { ...batch, baseOffset: 0, maxTimestampMs: 100 },
  } as unknown as FetchedBatch;
  const damage = new QuireError("CORRUPT_BATCH", "damaged");
  assert.equal(new StartTimeFilter(101).firstOffset(fetched, body), 1);
  assert.deepEqual(
    [100, 101].map((timestampMs) => new StartTimeFilter(timestampMs).firstOffset(fetched, damage)),
    [0, 3],
  );
});
