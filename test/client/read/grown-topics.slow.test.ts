import assert from "node:assert/strict";
import { after, test } from "node:test";
import { KIB } from "../../../src/base/limits.ts";
import type { ReadOptions } from "../../../src/client/index.ts";
import { serveApi } from "../../console/api/harness.ts";
import { growOnce, growWithBacklog, KEYS, keyIn, type Numbered, overtaken } from "../../support/grown-topic.ts";
import { startMemoryCluster } from "../../support/memory-cluster.ts";

const { cluster, quire } = await startMemoryCluster();
after(() => cluster.stop());

// The backlog of a parent is larger than the window, which a waiting child would fill.
const total = await growWithBacklog(quire.topic<Numbered>("backlog"), { rounds: 3, padding: "x".repeat(2 * KIB) });
const backlog = (await cluster.connect({ readAheadBytes: 64 * KIB })).topic<Numbered>("backlog");

async function read(options: ReadOptions, count = Number.POSITIVE_INFINITY): Promise<Numbered[]> {
  const values: Numbered[] = [];
  for await (const { value } of backlog.read(options)) if (values.push(value) === count) break;
  assert.deepEqual(overtaken(values), []);
  return values;
}

test("a reader gets the records of each key in order across two growths, with an end, a filter or neither", async () => {
  assert.equal((await read({ to: "latest" })).length, total);
  assert.equal((await read({}, total)).length, total);
  assert.equal((await read({ to: "latest", filter: { where: "round IN ('0', '4', '8')" } })).length, total / 3);
});

test("a child waits only for the ancestors that the reader reads, and only up to their end offsets", async () => {
  const ends = await backlog.offsets("latest");
  const sum = (...partitions: number[]): number => partitions.reduce((all, each) => all + (ends.get(each) ?? 0), 0);
  assert.equal((await read({ partitions: [7], to: "latest" })).length, sum(7));
  assert.equal((await read({ partitions: [7, 1], to: "latest" })).length, sum(7, 1));
  assert.equal((await read({ partitions: [3, 1], to: { offset: 1 } })).length, 2);
});

test("a reader from the end follows a growth, and one that begins later does not wait for an idle parent", async () => {
  const topic = quire.topic("latest");
  await topic.create({ partitions: 1 });
  await topic.send("old");
  const valuesOf = async (count: number, then: () => Promise<unknown>): Promise<unknown[]> => {
    const reader = topic.read({ from: "latest" });
    await reader.started();
    await then();
    const values: unknown[] = [];
    for await (const { value } of reader) if (values.push(value) === count) break;
    return values;
  };
  const grow = async (): Promise<void> => {
    await topic.send("a");
    await topic.update({ partitions: 2, keepOrder: true });
    await topic.send("b", { partition: 1 });
  };
  assert.deepEqual(await valuesOf(2, grow), ["a", "b"]);
  assert.deepEqual(await valuesOf(1, () => topic.send("c", { partition: 1 })), ["c"]);
});

test("a reader passes a fence that deleted records precede", async () => {
  const topic = quire.topic("deleted");
  await growOnce(topic, ["a", "b"]);
  await topic.trim(0, 2);
  for await (const { value } of topic.read()) return assert.equal(value, "child");
});

test("a child's value or tombstone replaces the value before the fence, whatever the timestamps are", async () => {
  const topic = quire.topic<string>("table");
  await topic.create({ partitions: 1, settings: { cleanup: "compact" } });
  const [set, deleted] = [keyIn(1, 4), keyIn(3, 4)];
  const timestampMs = cluster.clock.now() + 60_000;
  for (const key of [set, deleted]) await topic.send("old", { key, timestampMs });
  const live = await topic.table();
  const changes: unknown[] = [];
  live.onChange(({ value }) => changes.push(value));
  for (const partitions of [2, 4]) await topic.update({ partitions, keepOrder: true });
  await topic.send("new", { key: set, partition: 1 });
  await topic.sendTombstone(deleted, { partition: 3 });
  await live.sync();
  const opened = await topic.table();
  for (const table of [live, opened]) assert.deepEqual(Object.fromEntries(table), { [set]: "new" });
  assert.deepEqual(changes.sort(), ["new", undefined]);
  await Promise.all([live.close(), opened.close()]);
});

test("a table writes no tombstone behind the fence for a key that has moved", async () => {
  const topic = quire.topic<string>("moved");
  await topic.create({ partitions: 1, settings: { cleanup: "compact" } });
  await using table = await topic.table();
  await table.set(keyIn(1, 2), "old");
  await topic.update({ partitions: 2, keepOrder: true });
  await cluster.clock.advance(500);
  await table.set(keyIn(1, 2), "new");
  assert.deepEqual([table.get(keyIn(1, 2)), [...(await topic.offsets("latest")).values()]], ["new", [1, 1]]);
});

test("the console finds the records of a key in all its partitions", async (context) => {
  const api = await serveApi(context, quire);
  const { records } = await api.search(`/topics/backlog/records?from=earliest&key=${keyIn(7, 12)}`);
  assert.equal(records.length, total / KEYS.length);
  assert.deepEqual(new Set(records.map(({ partition }) => partition)), new Set([1, 3, 7]));
});
