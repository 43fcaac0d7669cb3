import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { Level } from "level";
import { logIndex, nodeId, offset, replicaId, replicaSetId, term } from "../../../../src/base/ids.ts";
import type { Configuration } from "../../../../src/core/consensus/types.ts";
import { levelCalls } from "../../../../src/core/storage/database/level/level-calls.ts";
import { LevelProcess } from "../../../../src/core/storage/database/level/level-process.ts";
import { openLevelStore } from "../../../../src/core/storage/database/level-store.ts";
import type { Snapshot } from "../../../../src/core/storage/replica-store.ts";

const folder = await mkdtemp(join(tmpdir(), "quire-store-"));
after(() => rm(folder, { recursive: true }));
let count = 0;
const fresh = (): string => join(folder, String(count++));

const configuration: Configuration = {
  voters: [{ replicaId: replicaId(7), nodeId: nodeId(1) }],
  w: 1,
  r: 1,
  learners: [],
};
const snapshot = (index: number, state = `state ${index}`): Snapshot => ({
  index: logIndex(index),
  term: term(2),
  configuration,
  nextOffset: offset(index * 10),
  state: Buffer.from(state),
});
const [one, two, eleven] = [replicaSetId(1), replicaSetId(2), replicaSetId(11)];

const namesOf = (calls: readonly { arguments: readonly unknown[] }[]): unknown[] =>
  calls.map((call) => call.arguments[0]);

test("the size of a large snapshot is known before it is read, also after a restart, until it is removed", async () => {
  const path = fresh();
  const store = await openLevelStore(path);
  const kilobytesIn = (open: typeof store) => [one, two].map((id) => Math.floor(open.largestSnapshotBytes(id) / 1_000));
  await store.saveSnapshot(one, snapshot(1, "x".repeat(200_000)), []);
  await store.saveSnapshot(one, snapshot(2, "x".repeat(100_000)), [logIndex(1)]);
  await store.saveSnapshot(two, snapshot(1), []);
  assert.deepEqual(kilobytesIn(store), [200, 0]);
  await store.close();

  const again = await openLevelStore(path);
  assert.deepEqual(kilobytesIn(again), [200, 0]);
  await again.saveSnapshot(one, snapshot(3), [logIndex(2)]);
  assert.deepEqual(kilobytesIn(again), [100, 0]);
  await again.close();
});

test("replicas, hard states, snapshots and values survive a restart", async () => {
  const path = fresh();
  const store = await openLevelStore(path);
  await store.createReplica({ replicaSetId: one, replicaId: replicaId(7) }, snapshot(0));
  await store.createReplica({ replicaSetId: eleven, replicaId: replicaId(9) }, snapshot(0));
  await store.saveHardState(one, { term: term(4), votedFor: replicaId(7) });
  await store.saveSnapshot(one, snapshot(100), [logIndex(0)]);
  await store.put("cluster", Buffer.from([0, 255]));
  await store.close();
  const again = await openLevelStore(path);
  assert.deepEqual(await again.replicas(), [
    { replicaSetId: 1, replicaId: 7 },
    { replicaSetId: 11, replicaId: 9 },
  ]);
  assert.deepEqual(
    [await again.hardState(one), await again.hardState(eleven)],
    [
      { term: 4, votedFor: 7 },
      { term: 0, votedFor: null },
    ],
  );
  assert.deepEqual(await again.snapshots(one), [snapshot(100), snapshot(0)]);
  assert.deepEqual(await again.snapshots(eleven), [snapshot(0)]);
  assert.deepEqual([await again.get("cluster"), await again.get("other")], [Buffer.from([0, 255]), undefined]);
  await again.close();
});

test("a new snapshot removes all but the given ones and replaces one with the same log index; the newest is the first", async () => {
  const store = await openLevelStore(fresh());
  await store.createReplica({ replicaSetId: one, replicaId: replicaId(7) }, snapshot(0));
  for (const index of [9, 10, 200])
    await store.saveSnapshot(one, snapshot(index), [logIndex(0), logIndex(9), logIndex(10)]);
  assert.deepEqual(
    (await store.snapshots(one)).map((kept) => kept.index),
    [200, 10, 9, 0],
  );
  await store.saveSnapshot(one, snapshot(200, "newer"), [logIndex(10)]);
  assert.deepEqual(await store.snapshots(one), [snapshot(200, "newer"), snapshot(10)]);
  await store.close();
});

test("only the newest wanted snapshot keeps its state in memory", async () => {
  const store = await openLevelStore(fresh());
  await store.createReplica({ replicaSetId: one, replicaId: replicaId(7) }, snapshot(0));
  for (const index of [9, 10]) await store.saveSnapshot(one, snapshot(index), [logIndex(0), logIndex(9)]);
  assert.deepEqual(await store.snapshots(one, ({ index }) => index < 10), [
    snapshot(10, ""),
    snapshot(9),
    snapshot(0, ""),
  ]);
  await store.close();
});

test("removing a replica removes all of its data and none of others", async () => {
  const store = await openLevelStore(fresh());
  for (const id of [one, two, eleven]) {
    await store.createReplica({ replicaSetId: id, replicaId: replicaId(7) }, snapshot(5));
    await store.saveHardState(id, { term: term(3), votedFor: null });
  }
  await store.removeReplica(one);
  assert.deepEqual([await store.snapshots(one), (await store.hardState(one)).term], [[], 0]);
  assert.deepEqual(
    [(await store.snapshots(eleven)).length, (await store.hardState(two)).term, (await store.replicas()).length],
    [1, 3, 2],
  );
  await store.close();
});

test("changes during a sync share the next one, in order", async () => {
  const store = await openLevelStore(fresh());
  const before = store.syncs;
  const saves = Array.from({ length: 200 }, (_, i) =>
    store.saveHardState(replicaSetId(i % 10), { term: term(i), votedFor: null }),
  );
  await Promise.all(saves);
  assert.ok(store.syncs - before <= 3, `${store.syncs - before} syncs`);
  assert.equal((await store.hardState(replicaSetId(3))).term, 193);
  await store.close();
});

test("every batch is written to both copies before it is answered", async (context) => {
  const store = await openLevelStore(fresh());
  const call = context.mock.method(LevelProcess.prototype, "call");
  await store.saveHardState(one, { term: term(1), votedFor: null });
  await store.saveSnapshot(one, snapshot(1), []);
  assert.deepEqual(namesOf(call.mock.calls), Array(4).fill("batch"));
  assert.equal(new Set(call.mock.calls.map((each) => each.this)).size, 2);
  await store.close();
});

test("LevelDB syncs every batch", async (context) => {
  await levelCalls.open(fresh());
  const batch = context.mock.method(Level.prototype, "batch");
  await levelCalls.batch([{ type: "del", key: "a" }]);
  await levelCalls.close();
  const [, options]: readonly unknown[] = batch.mock.calls[0]?.arguments ?? [];
  assert.equal((options as { sync?: boolean }).sync, true);
});

test("closing the store waits for the changes under way", async () => {
  const path = fresh();
  const store = await openLevelStore(path);
  const saves = Promise.all([
    store.put("a", Buffer.from("1")),
    store.saveHardState(one, { term: term(9), votedFor: null }),
  ]);
  await store.close();
  await saves;
  const again = await openLevelStore(path);
  assert.equal((await again.hardState(one)).term, 9);
  await again.close();
});

test("after a failed write nothing is written again", async (context) => {
  const store = await openLevelStore(fresh());
  await store.put("a", Buffer.from("1"));
  const call = context.mock.method(LevelProcess.prototype, "call", () => Promise.reject(new Error("EIO")));
  await assert.rejects(store.put("b", Buffer.from("2")), { message: "EIO" });
  call.mock.restore();
  await assert.rejects(store.put("c", Buffer.from("3")), { reason: "REPLICA_FAILED" });
  assert.equal(await store.get("c"), undefined);
  await store.close();
});

test("the pages of small logs survive a restart, in order and apart from those of other logs", async () => {
  const path = fresh();
  const store = await openLevelStore(path);
  const pages = Array.from({ length: 13 }, (_, page) => ({ page, bytes: Buffer.from([page]) }));
  await Promise.all(["1-1", "1-11"].map((key) => store.saveLogPages(key, pages)));
  assert.equal(store.syncs, 1);
  await store.saveLogPages("1-1", [{ page: 12, bytes: undefined }]);
  await store.close();
  const again = await openLevelStore(path);
  const all = pages.map(({ bytes }) => bytes);
  assert.deepEqual(Object.fromEntries(await again.logPages()), { "1-1": all.slice(0, 12), "1-11": all });
  await again.close();
});

test("the reads of 64 replicas that open together take three calls, and no scan", async (context) => {
  const store = await openLevelStore(fresh());
  const ids = Array.from({ length: 64 }, (_, at) => replicaSetId(at + 1));
  await Promise.all(ids.map((id) => store.saveHardState(id, { term: term(id), votedFor: null })));
  for (const index of [9, 10])
    await Promise.all(ids.map((id) => store.saveSnapshot(id, snapshot(index, `${id}@${index}`), [logIndex(9)])));
  const call = context.mock.method(LevelProcess.prototype, "call");
  const read = await Promise.all(
    ids.map(async (id) => [
      (await store.hardState(id)).term,
      ...(await store.snapshots(id)).map(({ state }) => String(state)),
    ]),
  );
  assert.deepEqual(
    read,
    ids.map((id) => [id, `${id}@10`, `${id}@9`]),
  );
  assert.deepEqual(namesOf(call.mock.calls), Array(3).fill("getMany"));
  await store.close();
});

test("a read that fails does not fail those that share its call", async (context) => {
  const damaged: string[] = [];
  const store = await openLevelStore(fresh(), (what) => damaged.push(what));
  await store.put("a", Buffer.from("1"));
  context.mock.method(LevelProcess.prototype, "call", () => Promise.reject(new Error("another key is damaged")), {
    times: 1,
  });
  assert.deepEqual([String(await store.get("a")), damaged], ["1", []]);
  await store.close();
});
