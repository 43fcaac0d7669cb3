/** Journals after several faults in a row. */
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { logIndex } from "../../../../src/base/ids.ts";
import { JOURNAL_FOLDER } from "../../../support/journal-disk.ts";
import { until } from "../../../support/until.ts";
import { add, addSynced, openLog, sceneOf, termsOf, turns } from "./scene.ts";

const alive = setInterval(() => undefined, 1_000);
after(() => clearInterval(alive));

test("after the loss of a journal file, no new entry counts as void", async () => {
  const scene = sceneOf(2);
  const first = await scene.openJournal({ fileBytes: 1e6 });
  let [one, two] = [await openLog(scene, first, 1), await openLog(scene, first, 2)];
  await addSynced(two, 1, 40);
  await addSynced(one, 1, 5);
  one.log.truncate(logIndex(4));
  await addSynced(one, 2, 1);
  scene.kill();
  for (const path of scene.journalPaths()) scene.files.lose(path);
  const second = await scene.openJournal();
  [one, two] = [await openLog(scene, second, 1), await openLog(scene, second, 2)];
  assert.equal(one.log.doubt?.kind, "damaged");
  const kept = one.log.lastIndex;
  await one.log.clearDoubt();
  await addSynced(one, 3, 3);
  scene.kill();
  const third = await scene.openJournal();
  one = await openLog(scene, third, 1);
  assert.deepEqual({ last: one.log.lastIndex, doubt: one.log.doubt }, { last: kept + 3, doubt: undefined });
});

test("a journal file that becomes readable again brings no old entry back", async () => {
  const scene = sceneOf(2);
  const first = await scene.openJournal({ fileBytes: 1e6 });
  let [one, two] = [await openLog(scene, first, 1), await openLog(scene, first, 2)];
  await addSynced(two, 1, 10);
  await addSynced(one, 1, 5);
  scene.kill();
  scene.files.fault = (operation, path) =>
    operation === "read" && path.startsWith(JOURNAL_FOLDER) ? { code: "EIO" } : undefined;
  const second = await scene.openJournal();
  one = await openLog(scene, second, 1);
  assert.deepEqual(one.log.doubt, { kind: "damaged", from: 1 });
  await one.log.clearDoubt();
  await addSynced(one, 3, 5);
  scene.kill();
  const third = await scene.openJournal();
  one = await openLog(scene, third, 1);
  assert.ok(
    one.log.doubt !== undefined || termsOf(one).join() === "3,3,3,3,3",
    `terms ${termsOf(one)}, doubt ${JSON.stringify(one.log.doubt)}`,
  );
});

test("a kill during a sync, followed by a power cut while the next process opens its logs, is not damage", async () => {
  const scene = sceneOf(3);
  const first = await scene.openJournal({ fileBytes: 1e6 });
  let [one, two, three] = [
    await openLog(scene, first, 1),
    await openLog(scene, first, 2),
    await openLog(scene, first, 3),
  ];
  for (const each of [one, two, three]) await addSynced(each, 1, 2);
  add(two, 1, 600);
  // The entry is written, but not synced.
  const { files } = scene;
  let isDead = false;
  files.fault = (operation, path) => {
    if (operation === "sync" && path.startsWith(JOURNAL_FOLDER)) {
      isDead = true;
      files.diesAfter = files.calls - 1;
      return { code: "EIO" };
    }
    return undefined;
  };
  while (!isDead) await turns(1);
  scene.kill();
  const second = await scene.openJournal();
  one = await openLog(scene, second, 1);
  await addSynced(one, 2, 2);
  // The lengths of files are kept, and sectors are lost.
  scene.cutPower((bound) => (bound === 3 || bound === 4 ? 1 : 0));
  const third = await scene.openJournal();
  [one, two, three] = [await openLog(scene, third, 1), await openLog(scene, third, 2), await openLog(scene, third, 3)];
  assert.deepEqual(
    [one, two, three].map(({ log }) => [log.lastIndex, log.doubt?.kind]),
    [
      [4, "torn"],
      [2, "torn"],
      [2, "torn"],
    ],
    "the table of the group is lost as well",
  );
});

test("a checkpoint that is written while a truncation waits for the journal leaves no doubt", async () => {
  const scene = sceneOf(1);
  const first = await scene.openJournal({ fileBytes: 1e6 });
  let one = await openLog(scene, first, 1);
  await addSynced(one, 1, 8, 2_000);
  await addSynced(one, 1, 3);
  const { files } = scene;
  let isWriting = false;
  files.fault = (operation, path) => {
    isWriting ||= operation === "write" && path.startsWith(JOURNAL_FOLDER);
    return undefined;
  };
  add(one, 1);
  while (!isWriting) await turns(1);
  let isWritten = false;
  files.fault = (operation, path) => {
    if (operation === "sync-folder" && path === "/data/log1") {
      isWritten = true;
      files.diesAfter = files.calls;
    }
    return undefined;
  };
  one.log.truncate(logIndex(6));
  // This writes a checkpoint; another reason would do as well.
  one.log.dropThrough(logIndex(2)).catch(() => undefined);
  while (!isWritten) await turns(1);
  scene.kill();
  const second = await scene.openJournal();
  one = await openLog(scene, second, 1);
  assert.equal(one.log.doubt, undefined);
});

test("logs that fail during their appends to the journal do not block others", async () => {
  const scene = sceneOf(10);
  const journal = await scene.openJournal({ fileBytes: 1e6, bytesMax: 1e6, ageMsMax: 1 });
  const logs = await Promise.all(scene.records.map((_, i) => openLog(scene, journal, i + 1)));
  // Two segments each, so that one can be dropped.
  await Promise.all(logs.slice(0, 8).map((each) => addSynced(each, 1, 6, 1_900)));
  await Promise.all(logs.slice(8).map((each) => addSynced(each, 1)));
  const { files } = scene;
  let isWriting = false;
  files.fault = (operation, path) => {
    if (operation === "write" && path.startsWith(JOURNAL_FOLDER) && !isWriting) {
      isWriting = true;
      queueMicrotask(() => {
        for (const each of logs.slice(0, 8)) each.log.dropThrough(logIndex(4)).catch(() => undefined);
      });
    }
    return operation === "open" && /log[1-8]\/checkpoint/.test(path) ? { code: "EIO" } : undefined;
  };
  for (const each of logs.slice(0, 8)) add(each, 1);
  await turns(50);
  assert.equal(logs.filter(({ failures }) => failures.length > 0).length, 8);
  const last = logs.at(-1);
  assert.ok(last);
  await new Promise((resolve) => setTimeout(resolve, 1_500));
  let isBrought = false;
  files.fault = (operation, path) => {
    isBrought ||= operation === "write" && path.startsWith("/data/log10/");
    return undefined;
  };
  await addSynced(last, 1);
  await until(() => isBrought, "the entry is written from the journal to the log's segment");
});

test("a failed log is not opened again without its entries in the journal", async () => {
  const scene = sceneOf(2);
  const journal = await scene.openJournal({ fileBytes: 1e6 });
  let one = await openLog(scene, journal, 1);
  await addSynced(one, 1, 3);
  scene.files.fault = (operation, path) =>
    operation === "sync" && path.startsWith("/data/log1/") ? { code: "EIO" } : undefined;
  add(one, 1, 2_000);
  await one.settled();
  assert.equal(one.failures.length, 1);
  assert.equal(one.synced.at(-1)?.index, 3);
  await one.log.close();
  scene.files.fault = () => undefined;
  await assert.rejects(openLog(scene, journal, 1), { reason: "REPLICA_FAILED" });
  await journal.close();
  one = await openLog(scene, await scene.openJournal(), 1);
  assert.ok(one.log.lastIndex >= 3 || one.log.doubt !== undefined, `last ${one.log.lastIndex}, no doubt`);
});

test("the entries of a failed journal group do not return in a log that was opened again and has continued without them", async () => {
  const scene = sceneOf(1);
  const journal = await scene.openJournal({ fileBytes: 1e6 });
  let one = await openLog(scene, journal, 1);
  await addSynced(one, 1, 1, 2_000);
  // The first sync is that of the file's header.
  let syncs = 0;
  scene.files.fault = (operation, path) =>
    operation === "sync" && path.endsWith(".journal") && ++syncs > 1 ? { code: "EIO" } : undefined;
  await addSynced(one, 1);
  assert.equal(one.failures.length, 1);
  await one.log.close();
  one = await openLog(scene, journal, 1);
  await addSynced(one, 2);
  scene.kill();
  one = await openLog(scene, await scene.openJournal(), 1);
  assert.deepEqual([termsOf(one), one.log.doubt], [[1, 2], undefined]);
});

test("a group that was not written whole leaves no doubt in logs that were closed", async () => {
  const scene = sceneOf(2);
  const journal = await scene.openJournal({ fileBytes: 1e6 });
  let [one, two] = [await openLog(scene, journal, 1), await openLog(scene, journal, 2)];
  await addSynced(one, 1, 2);
  await addSynced(two, 1, 2);
  let short = 40;
  scene.files.fault = (operation, path) => {
    if (operation !== "write" || !path.startsWith(JOURNAL_FOLDER)) return undefined;
    const fault = { code: "ENOSPC" as const, writtenBytes: short };
    short = 0;
    return fault;
  };
  add(two, 1);
  await two.settled();
  assert.equal(two.failures.length, 1);
  await addSynced(one, 1, 2);
  await one.log.close();
  await two.log.close();
  await journal.close();
  scene.files.fault = () => undefined;
  const second = await scene.openJournal();
  [one, two] = [await openLog(scene, second, 1), await openLog(scene, second, 2)];
  assert.deepEqual([one.log.doubt, one.log.lastIndex], [undefined, 4]);
  assert.equal(two.log.lastIndex, 2);
});

test("while a truncation is not on disk, no journal file is removed before an older one", async () => {
  const scene = sceneOf(1);
  let one = await openLog(scene, await scene.openJournal({ fileBytes: 300 }), 1);
  await addSynced(one, 1, 2, 1_600);
  // Entries 3 and 4 are in one file, entry 5 is in the next.
  await addSynced(one, 1, 3);
  assert.equal(scene.journalPaths().length >= 2, true);
  const { files } = scene;
  let isDead = false;
  files.fault = (operation, path) => {
    if (operation === "sync" && path === "/data/log1/checkpoint.tmp") {
      files.diesAfter = files.calls;
      isDead = true;
    }
    return undefined;
  };
  one.log.truncate(logIndex(4));
  while (!isDead) await turns(1);
  scene.kill();
  one = await openLog(scene, await scene.openJournal(), 1);
  assert.equal(one.log.doubt, undefined);
  assert.ok(one.log.lastIndex >= 3);
});

test("the journal's folder survives a power cut, even if the process that created it died at once", async () => {
  const scene = sceneOf(1);
  const { files } = scene;
  let isDead = false;
  files.fault = (operation, path) => {
    if (operation !== "make-folder" || path !== JOURNAL_FOLDER) return undefined;
    files.diesAfter = files.calls;
    isDead = true;
    return undefined;
  };
  void scene.openJournal();
  while (!isDead) await turns(1);
  scene.kill();
  let one = await openLog(scene, await scene.openJournal(), 1);
  await addSynced(one, 1, 3);
  // The names that were not synced are lost.
  scene.cutPower((bound) => (bound === 2 ? 1 : 0));
  one = await openLog(scene, await scene.openJournal(), 1);
  assert.deepEqual([one.log.lastIndex, one.log.doubt], [3, undefined]);
});

test("a log drops the segments that it is asked to, even if their entries are only in the journal", async () => {
  const scene = sceneOf(1);
  const one = await openLog(scene, await scene.openJournal({ fileBytes: 1e6, bytesMax: 1e6 }), 1);
  for (let count = 0; count < 200; count++) await addSynced(one, 1, 1, 100);
  const end = one.log.segments().at(-2)?.last.index;
  assert.ok(end !== undefined);

  assert.equal((await one.log.dropThrough(end)).index, end);
});

for (const flush of ["batch", "interval"] as const) {
  test(`with flush: ${flush}, a drop does not end at an earlier segment if a truncation makes its last segment the newest`, async () => {
    const scene = sceneOf(1);
    const one = await openLog(scene, await scene.openJournal(), 1, {
      flush,
      flushIntervalMs: 60_000,
      segmentBytes: 500,
    });
    await addSynced(one, 1, 6, 100);
    assert.deepEqual(
      one.log.segments().map(({ last }) => last.index),
      [2, 4],
    );
    const dropping = one.log.dropThrough(logIndex(4));
    one.log.truncate(logIndex(5));
    const start = await dropping;
    await one.log.close();
    assert.equal(start.index, 0);
  });
}
