import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { Admin } from "../../../src/client/admin/admin.ts";
import { bytes, type QuireError, type Table, type TableChange, text } from "../../../src/client/index.ts";
import { OffsetLookup } from "../../../src/client/read/offset-lookup.ts";
import { PartitionProgress } from "../../../src/client/table/partition-progress.ts";
import { connected, connectTo, until } from "../harness.ts";

const DAY_MS = 86_400_000;

/**
 * A topic, and the same topic at a second client whose wall clock can jump, like that of a machine that was suspended.
 */
async function setUp(context: TestContext, partitions = 1) {
  const { cluster, quire } = await connected(context);
  cluster.createTopic("t", partitions);
  const time = { aheadMs: 0 };
  const { quire: other, clock } = await connectTo(context, { brokers: cluster.addresses });
  clock.wallMs = () => Date.now() + time.aheadMs;
  /** Runs `change` while no broker sends records. */
  const whileAway = async (change: () => Promise<unknown>): Promise<void> => {
    for (const broker of cluster.brokers) broker.isSilent = true;
    await change();
    for (const broker of cluster.brokers) broker.isSilent = false;
    cluster.changed();
  };
  const starts = (): number => cluster.brokers.reduce((sum, { subscriptionsStarted }) => sum + subscriptionsStarted, 0);
  return {
    cluster,
    quire,
    other,
    time,
    whileAway,
    starts,
    writer: quire.topic("t", { serializer: text }),
    topic: other.topic("t", { serializer: text }),
  };
}

function changesOf(table: Table<string>, options = {}): string[] {
  const changes: string[] = [];
  table.onChange(
    ({ kind, key, value, previous }: TableChange<string>) => changes.push(`${kind} ${key}: ${previous} to ${value}`),
    options,
  );
  return changes;
}

test("a table begins with the newest value of each key, and is read like a map", async (context) => {
  const { writer, topic } = await setUp(context, 3);
  for (const [key, value] of Object.entries({ a: "old", b: "gone", c: "" })) await writer.send(value, { key });
  await Promise.all([writer.send("new", { key: "a" }), writer.sendTombstone("b"), writer.send("no key")]);
  const table: ReadonlyMap<string, string> = await topic.table();
  assert.deepEqual(Object.fromEntries(table), { a: "new", c: "" });
  assert.deepEqual([table.size, table.get("a"), table.has("b"), table.has("c")], [2, "new", false, true]);
  assert.deepEqual([...table.keys(), ...table.values()].sort(), ["", "a", "c", "new"]);
});

test("a table shows its own writes when they resolve, those of others after sync, and reports each change", async (context) => {
  const { cluster, writer, topic } = await setUp(context);
  await writer.send("1", { key: "a" });
  const table = await topic.table();
  const changes = changesOf(table, { existing: true });
  table.onChange(() => assert.fail("a listener that throws stops nothing"));
  await table.set("a", "2");
  assert.equal(table.get("a"), "2");
  cluster.elect("t", 0, 2);
  await writer.send("3", { key: "b" });
  await table.sync();
  assert.equal(table.get("b"), "3");
  await table.delete("a");
  await table.delete("never set");
  assert.deepEqual(changes, [
    "set a: undefined to 1",
    "set a: 1 to 2",
    "set b: undefined to 3",
    "delete a: 2 to undefined",
  ]);
  await assert.rejects(table.set(7 as never, "x"), { reason: "INVALID_FIELD" });
  await assert.rejects(writer.sendTombstone(undefined as never), { reason: "INVALID_FIELD" });
});

test("a write that the table does not show in time fails, and says that the record is written", async (context) => {
  const { topic, whileAway } = await setUp(context);
  const table = await topic.table();
  await whileAway(() =>
    assert.rejects(table.set("a", "1", { timeoutMs: 20 }), {
      reason: "DEADLINE",
      message: /^the record is written, but the table/,
    }),
  );
  await until(() => table.has("a"));
});

test("a table that was away for longer than tombstones stay loses the deleted keys, and no other key changes", async (context) => {
  const { cluster, writer, topic, time, whileAway } = await setUp(context);
  for (const [key, value] of ["a1", "a2", "b1", "c1", "d1"]) await writer.send(value as string, { key });
  await writer.sendTombstone("d");
  const table = await topic.table();
  const changes = changesOf(table);
  await whileAway(async () => {
    await writer.send("2", { key: "c" });
    await writer.sendTombstone("b");
    cluster.removeBatches("t", 0, [2, 3, 7]);
    time.aheadMs = 2 * DAY_MS;
  });
  await until(() => !table.has("b"));
  await table.sync();
  assert.deepEqual(changes, ["set c: 1 to 2", "delete b: 1 to undefined"]);
  assert.deepEqual(Object.fromEntries(table), { a: "2", c: "2" });
});

test("a table loses a key whose tombstone was removed before the time for tombstones was raised", async (context) => {
  const { cluster, writer, topic, time, whileAway } = await setUp(context);
  const settings = { tombstoneRetentionMs: 60_000 };
  const { getTopic } = Admin.prototype;
  context.mock.method(Admin.prototype, "getTopic", async function (this: Admin, name: string) {
    return { ...(await getTopic.call(this, name, {})), settings };
  });
  await writer.send("1", { key: "a" });
  const table = await topic.table();
  await whileAway(async () => {
    await writer.sendTombstone("a");
    await writer.send("1", { key: "b" });
    cluster.removeBatches("t", 0, [0, 1]);
    time.aheadMs = 120_000;
    settings.tombstoneRetentionMs = DAY_MS;
  });
  await table.sync();
  assert.deepEqual(Object.fromEntries(table), { b: "1" });
});

test("a gap that cannot have had a tombstone does not make the table read again", async (context) => {
  const { cluster, writer, topic, whileAway, starts } = await setUp(context);
  await writer.send("1", { key: "a" });
  const table = await topic.table();
  await whileAway(async () => {
    for (const value of ["2", "3"]) await writer.send(value, { key: "a" });
    cluster.removeBatches("t", 0, [0, 1]);
  });
  await table.sync();
  assert.deepEqual([table.get("a"), starts()], ["3", 1]);
});

test("a table whose next records were trimmed keeps only what the partition still has", async (context) => {
  const { cluster, writer, topic, whileAway } = await setUp(context);
  await writer.send("1", { key: "a" });
  const table = await topic.table();
  await whileAway(async () => {
    await writer.sendTombstone("a");
    await writer.send("1", { key: "b" });
    cluster.partition("t", 0).logStart = 2;
    cluster.elect("t", 0, 2, true);
  });
  await table.sync();
  assert.deepEqual(Object.fromEntries(table), { b: "1" });
  cluster.partition("t", 0).logStart = 3;
  assert.equal((await topic.table()).size, 0);
});

test("after partitions are added, the latest record of a key counts, and writes through a table remove the former one", async (context) => {
  const { cluster, writer, topic } = await setUp(context);
  const table = await topic.table();
  await writer.send("old", { key: "moved", timestampMs: 5 });
  await writer.update({ partitions: 3 });
  await writer.send("newer", { key: "moved", partition: 2, timestampMs: 7 });
  await writer.send("older", { key: "moved", partition: 1, timestampMs: 6 });
  await until(() => table.get("moved") === "newer");
  assert.equal((await topic.table()).get("moved"), "newer");
  await table.sync();
  await table.delete("moved");
  assert.deepEqual([table.size, table.bytes], [0, 0]);
  for (const partition of [0, 1, 2]) assert.equal(cluster.records("t", partition).at(-1)?.value, undefined);
});

/** Partition 0 has the keys `a` and `b`. `grow` puts a fence behind them, and adds the child 1. */
async function setUpParent(context: TestContext) {
  const scene = await setUp(context);
  for (const key of ["a", "b"]) await scene.writer.send("old", { key, partition: 0 });
  const grow = (): void => {
    const topic = scene.cluster.topics.get("t") ?? assert.fail();
    topic.partitions.push({ ...scene.cluster.partition("t", 0), batches: [], nextOffset: 0 });
    topic.growths = [{ from: 1, to: 2, fences: [2] }];
    scene.cluster.changed();
  };
  const deleteInChild = async (): Promise<void> => {
    await scene.writer.sendTombstone("a", { partition: 1 });
    await scene.writer.send("new", { key: "c", partition: 1 });
  };
  /** Runs `change` when the table has asked for its end offsets for the first time. */
  const afterFirstLookup = (change: () => Promise<void>): void => {
    const { offsets } = OffsetLookup.prototype;
    async function first(this: OffsetLookup, ...args: Parameters<typeof offsets>) {
      const ends = await offsets.apply(this, args);
      await change();
      return ends;
    }
    context.mock.method(OffsetLookup.prototype, "offsets", first, { times: 1 });
  };
  return { ...scene, grow, deleteInChild, afterFirstLookup };
}

async function setUpGrown(context: TestContext) {
  const scene = await setUpParent(context);
  scene.grow();
  return scene;
}

for (const cause of ["compaction", "retention"]) {
  test(`a table loses a key before a fence whose tombstone ${cause} has removed from the child`, async (context) => {
    const { cluster, topic, time, whileAway, deleteInChild } = await setUpGrown(context);
    const table = await topic.table();
    await whileAway(async () => {
      await deleteInChild();
      for (const partition of [0, 1]) cluster.removeBatches("t", partition, [0]);
      if (cause === "compaction") time.aheadMs = 2 * DAY_MS;
      else {
        cluster.partition("t", 1).logStart = 1;
        cluster.elect("t", 1, 3, true);
      }
    });
    await table.sync();
    assert.deepEqual(Object.fromEntries(table), { b: "old", c: "new" });
  });

  test(`a table that was away during a growth loses a key whose tombstone ${cause} has removed`, async (context) => {
    const { cluster, writer, topic, time, grow } = await setUpParent(context);
    const table = await topic.table();
    time.aheadMs = 2 * DAY_MS;
    grow();
    // The child is as if its first record had been the tombstone of `a`.
    Object.assign(cluster.partition("t", 1), { nextOffset: 1, logStart: cause === "retention" ? 1 : 0 });
    cluster.removeBatches("t", 0, [0]);
    await writer.send("new", { key: "c", partition: 1 });
    await table.sync();
    assert.deepEqual(Object.fromEntries(table), { b: "old", c: "new" });
  });
}

for (const when of ["before", "while"]) {
  test(`a table has a key that was compacted for a later record in a child, added ${when} it opens`, async (context) => {
    const { cluster, writer, topic, grow, afterFirstLookup } = await setUpParent(context);
    if (when === "before") grow();
    for (const broker of cluster.brokers) broker.isSilent = true;
    afterFirstLookup(async () => {
      if (when === "while") grow();
      await writer.send("new", { key: "a", partition: 1 });
      await topic.send("new", { key: "c", partition: 1 });
      cluster.removeBatches("t", 0, [0]);
      for (const broker of cluster.brokers) broker.isSilent = false;
      cluster.changed();
    });
    assert.deepEqual(Object.fromEntries(await topic.table()), { a: "new", b: "old", c: "new" });
  });
}

test("a table does not keep a deleted key that a former leader of the parent has sent", async (context) => {
  const { cluster, topic, starts, deleteInChild, afterFirstLookup } = await setUpGrown(context);
  await deleteInChild();
  cluster.removeBatches("t", 1, [0]);
  afterFirstLookup(async () => {
    await until(() => starts() === 2);
    cluster.removeBatches("t", 0, [0]);
    cluster.elect("t", 0, 3);
  });
  const table = await topic.table();
  await until(() => !table.has("a"));
});

test("an invalid value removes its key and is reported, like a key that is not text", async (context) => {
  const { other, writer } = await setUp(context);
  const serializer = {
    serialize: (value: number) => String(value),
    deserialize: (read: Buffer | undefined) => JSON.parse(String(read)) as number,
  };
  for (const [key, value] of ["a1", "b2", "a?"]) await writer.send(value as string, { key });
  await writer.send("3", { key: Buffer.of(0xff) });
  const invalid: unknown[] = [];
  const table = await other
    .topic("t", { serializer })
    .table({ onInvalid: ({ reason }, { offset }) => invalid.push(`${reason} ${offset}`) });
  assert.deepEqual([Object.fromEntries(table), invalid], [{ b: 2 }, ["CORRUPT_BATCH 2", "INVALID_FIELD 3"]]);
});

test("a value of bytes does not keep the records around it in memory", async (context) => {
  const { other, writer } = await setUp(context);
  await Promise.all(["a", "b"].map((key) => writer.send("12345", { key })));
  assert.equal((await other.topic("t", { serializer: bytes }).table()).get("a")?.buffer.byteLength, 5);
});

test("a table that outgrows its limit ends with an error that names the limit", async (context) => {
  const { writer, topic } = await setUp(context);
  const table = await topic.table({ bytesMax: 1_024 });
  for (let round = 0; round < 3; round++) await table.set("a", "x".repeat(600));
  const isFull = (error: QuireError): boolean =>
    error.reason === "TABLE_FULL" && /1602 bytes; the limit is 1024 \(bytesMax\)/.test(error.message);
  await Promise.all([assert.rejects(table.done, isFull), writer.send("x".repeat(600), { key: "b" })]);
  assert.deepEqual([...table.keys()], ["a"]);
  await assert.rejects(table.sync(), isFull);
  await assert.rejects(topic.table({ bytesMax: 1_024 }), isFull);
});

test("a table ends with an error when its topic is deleted or replaced", async (context) => {
  const { cluster, other, topic } = await setUp(context);
  cluster.createTopic("replaced");
  const [deleted, replaced] = [await topic.table(), await other.topic("replaced").table()];
  cluster.createTopic("replaced");
  await assert.rejects(replaced.done, { reason: "TOPIC_NOT_FOUND", message: /another one has its name/ });
  cluster.topics.delete("t");
  cluster.changed();
  await assert.rejects(deleted.done, { reason: "TOPIC_NOT_FOUND" });
});

test("a table closes with its client, and keeps its content", async (context) => {
  const { other, topic } = await setUp(context);
  const table = await topic.table();
  await table.set("a", "1");
  await other.close();
  await table.done;
  assert.equal(table.get("a"), "1");
  await assert.rejects(table.set("a", "2"), { reason: "CANCELLED" });
  await assert.rejects(topic.table(), { reason: "CANCELLED" });
});

test("a table that loads does not visit every partition after each batch", async (context) => {
  const { writer, topic } = await setUp(context, 50);
  for (let key = 0; key < 50; key++) await writer.send("value", { key: `${key}`, partition: 49 });
  const { mock } = context.mock.method(PartitionProgress.prototype, "hasReached");
  assert.equal((await topic.table()).size, 50);
  assert.ok(mock.callCount() < 500, `${mock.callCount()} visits`);
});

test("a time limit that a timer cannot keep is refused, and nothing is written", async (context) => {
  const { topic } = await setUp(context);
  const table = await topic.table();
  for (const timeoutMs of [Number.POSITIVE_INFINITY, 2 ** 31]) {
    await assert.rejects(table.sync({ timeoutMs }), { reason: "INVALID_SETTING" });
    await assert.rejects(table.set("a", "1", { timeoutMs }), { reason: "INVALID_SETTING" });
  }
  await table.sync();
  assert.equal(table.size, 0);
});
