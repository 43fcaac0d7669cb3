import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { TopicSettings } from "../../../src/client/index.ts";
import { stateKinds } from "../../../src/installed/state-kinds.ts";
import { createBackup } from "../../../src/tools/backup/create-backup.ts";
import { Destination } from "../../../src/tools/backup/destination.ts";
import { planRestore } from "../../../src/tools/backup/restore-plan.ts";
import { pointAt } from "../../../src/tools/backup/restore-point.ts";
import { runRestore } from "../../../src/tools/backup/run-restore.ts";
import { MemoryStore } from "../../core/object-store/memory-store.ts";
import { grow } from "../../support/growth.ts";
import { keyOf, valuesIn } from "../../support/keyed-values.ts";
import { FENCES, KEY, side } from "./grown-scene.ts";

const { signal } = new AbortController();
const HOUR_MS = 3_600_000;

async function setUp(context: TestContext, settings: TopicSettings = {}) {
  const [source, target] = [await side(context, 1), await side(context, 2)];
  await source.create(settings);
  const destination = new Destination(new MemoryStore());
  return {
    ...{ source, target, destination },
    backUp: () => createBackup(source.quire, destination, { topics: [], full: false, stateKinds, signal }),
    /** Returns the warnings. */
    async restore({ timeMs = Number.POSITIVE_INFINITY, name = "orders" } = {}): Promise<string> {
      const renames = new Map(name === "orders" ? [] : [["orders", name]]);
      const choices = { topics: [], renames, stateKinds, replicasMax: 1, groups: true, access: false };
      const plan = await planRestore(target.quire, destination, await pointAt(destination, timeMs), choices);
      await runRestore(target.quire, destination, plan, { signal });
      return String(plan.warnings);
    },
    async compact(ms = 0): Promise<void> {
      for (const step of [ms, ...Array<number>(4).fill(4_000)]) await source.cluster.clock.advance(step);
    },
  };
}

test("incremental backups across two growths restore the fences, also under a new name", async (context) => {
  const { source, target, destination, backUp, restore } = await setUp(context);
  await source.growTwice(backUp);
  const { manifest } = await backUp();
  assert.match(String(await destination.store.get(`backups/${manifest.id}.jsonl`)), /^\{"format":6,/);
  assert.equal(await restore({ name: "again" }), "");
  assert.deepEqual(await target.fences("again"), FENCES);
  assert.equal(await target.consumed("again"), "1 2 3 4 5 6");
});

test("a restore to a time has the growths until then, and no fence beyond its records", async (context) => {
  const { source, target, backUp, restore } = await setUp(context);
  await backUp();
  const times: number[] = [];
  for (const value of ["1", "2", "3", "4", "5"]) {
    await source.send(value);
    if (value === "2" || value === "4") await grow(source.topic, Number(value));
    await source.cluster.clock.advance(60_000);
    times.push(source.cluster.clock.now() - 30_000);
  }
  await backUp();
  await restore({ timeMs: times[0] as number, name: "early" });
  await restore({ timeMs: times[2] as number, name: "late" });
  assert.deepEqual([await target.fences("early"), await target.fences("late")], [undefined, [[2], [2, 1]]]);
  assert.equal(await target.consumed("late"), "1 2 3");
});

test("a restore that is interrupted after each growth continues, and finished jobs of children stay finished", async (context) => {
  const { source, target, backUp, restore } = await setUp(context);
  await source.topic.queue("run").create({ order: "key" });
  await source.growTwice();
  assert.equal(await source.worked(), "1 2 3 4 5 6");
  await source.send("7");
  await backUp();
  const restoreJobs = target.calls.restoreJobs.bind(target.calls);
  const failing = new Set([1, 3]);
  context.mock.method(target.calls, "restoreJobs", async (...given: Parameters<typeof restoreJobs>) =>
    failing.delete(given[1]) ? assert.fail("interrupted") : await restoreJobs(...given),
  );
  for (let run = 0; run < 2; run++) await assert.rejects(restore(), /interrupted/);
  assert.equal(await restore(), "");
  assert.deepEqual([await target.fences(), await target.worked()], [FENCES, "7"]);
});

test("a restored ordered group runs the jobs of a key in order across both fences", async (context) => {
  const { source, target, backUp, restore } = await setUp(context);
  await source.topic.queue("run").create({ order: "key" });
  await source.growTwice();
  await backUp();
  await restore();
  assert.equal(await target.worked(), "1 2 3 4 5 6");
});

test("a restored topic keeps job ids and replacements across its fence, also for a new group", async (context) => {
  const { source, target, backUp, restore } = await setUp(context);
  await source.replaceAcrossFence();
  await backUp();
  await restore();
  assert.deepEqual(await target.workedAfterRepeat(), ["original", "replacement"]);
  assert.deepEqual((await target.worked()).split(" ").sort(), ["original", "replacement"]);
});

test("a backup waits for the fences of a growth in progress", async (context) => {
  const { source, target, backUp, restore } = await setUp(context);
  await source.growTwice();
  const topics = source.calls.topics.bind(source.calls);
  const listed = context.mock.method(source.calls, "topics");
  const halfDone = [
    { from: 1, to: 2, fences: [2] },
    { from: 2, to: 4, fences: [2, null] },
  ];
  // The third list is the one that the manifest gets.
  listed.mock.mockImplementationOnce(async () => (await topics()).map((topic) => ({ ...topic, growths: halfDone })), 2);
  await backUp();
  await restore();
  assert.deepEqual(await target.fences(), FENCES);
});

test("a restore refuses a topic that has the children already", async (context) => {
  const { source, target, backUp, restore } = await setUp(context);
  await source.growTwice();
  await backUp();
  await target.topic.create({ partitions: 4 });
  await assert.rejects(restore(), /orders exists and lacks the fences of the backup.*create it with 1 partition/);
  await target.quire.topic("prepared").create({ partitions: 1 });
  assert.deepEqual([await restore({ name: "prepared" }), await target.fences("prepared")], ["", FENCES]);
});

test("an incremental backup does not bring back a key whose tombstone the child has lost", async (context) => {
  const { source, target, backUp, restore, compact } = await setUp(context, {
    cleanup: "compact",
    tombstoneRetentionMs: 1_000,
  });
  await source.send("old");
  await grow(source.topic, 2);
  await backUp();
  await source.topic.sendTombstone(KEY);
  for (const ms of [0, HOUR_MS]) await compact(ms);
  await backUp();
  await restore();
  assert.deepEqual(await valuesIn(target.topic), ["", ""]);
});

test("an incremental backup does not bring back a value whose successor has expired", async (context) => {
  const { source, target, backUp, restore, compact } = await setUp(context, { cleanup: "compact-delete" });
  await source.send("old");
  await source.topic.send("stays", { key: keyOf(0, 2) });
  await grow(source.topic, 2);
  await source.send("new");
  await source.topic.send("later", { key: keyOf(1, 2, "other") });
  await backUp();
  await compact();
  await source.topic.trim(1, 1);
  await backUp();
  await restore();
  assert.doesNotMatch(String(await valuesIn(target.topic)), /old/);
});

for (const when of ["before", "after"]) {
  test(`a backup is repeated if a successor has replaced a value in a parent that grew ${when} the capture`, async (context) => {
    const { source, target, backUp, restore, compact } = await setUp(context, { cleanup: "compact" });
    await source.send("old");
    if (when === "before") await grow(source.topic, 2);
    await compact();
    const exported = source.calls.export.bind(source.calls);
    context.mock.method(source.calls, "export").mock.mockImplementationOnce(async (...given) => {
      if (when === "after") await grow(source.topic, 2);
      await source.send("new");
      await compact();
      return await exported(...given);
    });
    await backUp();
    await restore();
    assert.deepEqual(await valuesIn(target.topic), ["", "new"]);
  });
}
