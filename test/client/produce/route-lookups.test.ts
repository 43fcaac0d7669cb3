import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { type ConnectOptions, text } from "../../../src/client/index.ts";
import { connected } from "../harness.ts";

/** Returns a topic with two partitions. The client knows only the first one. */
async function withUnknownPartition(context: TestContext, options: Partial<ConnectOptions> = {}) {
  const { cluster, quire, clock } = await connected(context, options);
  cluster.createTopic("t");
  const topic = quire.topic<string>("t", { serializer: text });
  await topic.send("known");
  cluster.topics.get("t")?.partitions.push({ leader: 2, term: 1, logStart: 0, nextOffset: 0, batches: [] });
  return { cluster, clock, topic };
}

test("records for a partition that another client has just added are written there, in order", async (context) => {
  const { topic } = await withUnknownPartition(context);
  const sent = await Promise.all(["a", "b", "c"].map((value) => topic.send(value, { partition: 1 })));
  assert.deepEqual(
    sent.map(({ partition, offset }) => [partition, offset]),
    [
      [1, 0],
      [1, 1],
      [1, 2],
    ],
  );
});

test("while an unknown partition is looked up, others accept records", async (context) => {
  const { clock, topic } = await withUnknownPartition(context);
  const refused = assert.rejects(topic.send("nowhere", { partition: 7 }), { reason: "PARTITION_NOT_FOUND" });
  assert.equal((await topic.send("known", { partition: 0 })).offset, 1);
  await clock.hurry(refused);
});

test("while a partition is looked up, sendAll creates no more records than fit into the buffer", async (context) => {
  const { topic } = await withUnknownPartition(context, { bufferBytesMax: 1_048_576, sendsWaitingMax: 1 });
  const { records } = await topic.sendAll(
    Array.from({ length: 40 }, () => "x".repeat(100_000)),
    { partition: 1 },
  );
  assert.equal(records, 40);
});

test("a closing client waits for a record that first waits for room and then for its partition", async (context) => {
  const { cluster, quire } = await connected(context, { bufferBytesMax: 1_048_576 });
  cluster.createTopic("t");
  const topic = quire.topic<string>("t", { serializer: text });
  await topic.send("known");
  const full = ["x", "y"].map((letter) => topic.send(letter.repeat(600_000)));
  const last = topic.send("new", { partition: 1 });
  const closed = quire.close();
  await Promise.all(full);
  cluster.topics.get("t")?.partitions.push({ leader: 2, term: 1, logStart: 0, nextOffset: 0, batches: [] });
  assert.equal((await last).offset, 0);
  await closed;
});

test("offsets include a partition that another client has just added", async (context) => {
  const { cluster, topic } = await withUnknownPartition(context);
  cluster.append("t", 1, cluster.partition("t", 0).batches[0] as never);
  assert.deepEqual(
    [...(await topic.offsets("latest"))],
    [
      [0, 1],
      [1, 1],
    ],
  );
});

for (const options of [{ to: "latest" }, { partitions: [1], to: "latest" }] as const)
  test(`a reading to latest includes a partition that another client has just added: ${JSON.stringify(options)}`, async (context) => {
    const { cluster, topic } = await withUnknownPartition(context);
    cluster.append("t", 1, cluster.partition("t", 0).batches[0] as never);
    const read: number[] = [];
    for await (const { partition } of topic.read(options)) read.push(partition);
    assert.ok(read.includes(1));
  });
