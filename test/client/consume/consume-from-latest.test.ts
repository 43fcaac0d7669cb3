import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { type Consumer, text } from "../../../src/client/index.ts";
import { connected, until } from "../harness.ts";

/** Creates a topic that has one record before its first consumer joins. */
async function setUp(context: TestContext) {
  const { cluster, quire } = await connected(context);
  cluster.createTopic("t");
  const topic = quire.topic<string>("t", { serializer: text });
  await topic.send("old");
  const handled: string[] = [];
  const consume = (): Promise<Consumer> =>
    topic.consume("g", ({ value }) => void handled.push(value), { from: "latest" });
  /** Adds a partition with a record before it is assigned. */
  const addPartition = async (value: string): Promise<void> => {
    const partition =
      cluster.topics.get("t")?.partitions.push({ leader: 1, term: 1, logStart: 0, nextOffset: 0, batches: [] }) ?? 0;
    await topic.send(value, { partition: partition - 1 });
    cluster.changed();
    cluster.groups.rebalance("g");
  };
  return { cluster, topic, handled, consume, addPartition };
}

test("a group from latest reads new partitions from their first record, also after a restart", async (context) => {
  const { topic, handled, consume, addPartition } = await setUp(context);
  const consumer = await consume();
  await addPartition("while it is connected");
  await until(() => handled.length === 1, "the new partition is read");
  await consumer.close();
  await addPartition("while it is closed");
  await using again = await consume();
  await until(() => handled.length === 2, "the next new partition is read");
  await topic.send("new", { partition: 0 });
  await until(() => handled.length === 3, "the first partition continues");
  assert.deepEqual(handled, ["while it is connected", "while it is closed", "new"]);
  assert.equal(again.assignment().length, 3);
});

test("if the coordinator has committed no start offsets, a group from latest begins at the end of each partition when it is first assigned", async (context) => {
  const { cluster, topic, handled, consume } = await setUp(context);
  cluster.groups.setsStartOffsets = false;
  await using _consumer = await consume();
  await until(() => cluster.groups.committed("g", "t/0") === 1, "the start offset is committed");
  await topic.send("new");
  await until(() => handled.length === 1, "the next record is read");
  assert.deepEqual(handled, ["new"]);
});
