/** Logs with a journal: the way of their entries to disk, and their contents after a crash. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { logIndex, offset, term } from "../../../../src/base/ids.ts";
import { KIB } from "../../../../src/base/limits.ts";
import { frames } from "../../../support/frames.ts";
import {
  entriesOf,
  JOURNAL_FOLDER,
  JournalDisk,
  type JournalProcess,
  logFolderOf,
  turnsUntil,
} from "../../../support/journal-disk.ts";
import { openTestLog, type TestLog } from "../../../support/storage-log.ts";

const LARGE_BYTES = 33 * KIB;

/** A disk with one log, and its first process. */
async function begin(
  log: ConstructorParameters<typeof JournalDisk>[0] = {},
): Promise<{ disk: JournalDisk; journal: JournalProcess["journal"]; one: TestLog }> {
  const disk = new JournalDisk({ logs: [1], ...log });
  return { disk, ...(await next(disk)) };
}

async function next(
  disk: JournalDisk,
): Promise<{ journal: JournalProcess["journal"]; one: TestLog; close: JournalProcess["close"] }> {
  const { journal, logs, close } = await disk.open();
  return { journal, one: logs[0] ?? assert.fail("one log"), close };
}

/** Waits until the process makes no more calls. */
async function quiet({ files }: JournalDisk): Promise<void> {
  for (let calls = -1; calls !== files.calls;) {
    calls = files.calls;
    for (let turn = 0; turn < 5; turn++) await new Promise((resolve) => setImmediate(resolve));
  }
}

/** Opens the log from its segments alone. */
const inSegments = async (disk: JournalDisk, replica = 1): Promise<TestLog["log"]> =>
  (await openTestLog({ files: disk.files.restart(), folder: logFolderOf(replica) })).log;

const ends = {
  kill: (disk: JournalDisk) => disk.kill(),
  "power cut": (disk: JournalDisk) => disk.cutPower(),
} as const;

test("a small append is synced once, in the journal, and can always be read, however small the cache is", async () => {
  const { disk, journal, one } = await begin({ log: { cacheBytes: 0 } });
  one.log.append(frames(1, 3));
  assert.deepEqual(await entriesOf(one.log), frames(1, 3));
  await one.settled();
  assert.deepEqual([journal?.syncs, one.log.syncs, one.synced], [1, 0, [{ index: 3, term: 1 }]]);
  assert.deepEqual(await entriesOf(one.log), frames(1, 3));
  assert.equal(await one.log.indexOfOffset(offset(1)), 2);
  assert.equal((await inSegments(disk)).lastIndex, 0);
});

test("a large append goes to the segments at once, together with all unwritten entries", async () => {
  const { disk, journal, one } = await begin();
  one.log.append(frames(1, 2));
  await one.settled();
  one.log.append(frames(3, 3, { bodyBytes: LARGE_BYTES }));
  await one.settled();
  assert.equal(journal?.syncs, 1);
  assert.deepEqual(await entriesOf(await inSegments(disk)), [
    ...frames(1, 2),
    ...frames(3, 3, { bodyBytes: LARGE_BYTES }),
  ]);
  one.log.append(frames(4, 4));
  await one.settled();
  assert.equal(journal?.syncs, 2, "the next small append goes to the journal");
});

test("unwritten entries go to the segments with new ones, at a size that differs between replicas", async () => {
  for (const [replica, count] of [
    [1, 12],
    [2, 10],
    [3, 13],
  ] as const) {
    const { disk, one } = await begin({ logs: [replica], log: { settings: { segmentBytes: 10_000 * KIB } } });
    for (let index = 1; index <= count; index++) {
      one.log.append(frames(index, index, { bodyBytes: 30 * KIB }));
      await one.settled();
      assert.equal(one.log.syncs, 0, `after ${index}`);
      // The last exceeds the limit, which takes effect with the next append.
    }
    one.log.append(frames(count + 1, count + 1));
    await one.settled();
    assert.deepEqual([one.log.syncs, (await inSegments(disk, replica)).lastIndex], [1, count + 1]);
  }
});

for (const [name, end] of Object.entries(ends)) {
  test(`after a ${name} unwritten entries are in the segments before the log counts as open`, async () => {
    const { disk, one } = await begin();
    for (let index = 1; index <= 4; index++) {
      one.log.append(frames(index, index, { term: index }));
      await one.settled();
    }
    end(disk);
    const again = await next(disk);
    assert.deepEqual([again.one.log.syncedIndex, again.one.log.doubt], [4, undefined]);
    assert.deepEqual(
      (await entriesOf(again.one.log)).map((each) => each.term),
      [1, 2, 3, 4],
    );
    assert.equal((await inSegments(disk)).lastIndex, 4);
    end(disk);
    assert.equal((await next(disk)).one.log.lastIndex, 4);
  });

  test(`truncated entries that only the journal contains do not return after a ${name}`, async () => {
    const { disk, one } = await begin();
    one.log.append(frames(1, 5));
    await one.settled();
    one.log.truncate(logIndex(3));
    await quiet(disk);
    end(disk);
    const again = await next(disk);
    assert.deepEqual([await entriesOf(again.one.log), again.one.log.doubt], [frames(1, 2), undefined]);
  });

  test(`after a ${name} entries of another term are in the place of truncated ones, whether they went to the journal or to the segments`, async () => {
    for (const bodyBytes of [10, LARGE_BYTES]) {
      const { disk, one } = await begin();
      one.log.append(frames(1, 5));
      await one.settled();
      one.log.truncate(logIndex(3));
      one.log.append(frames(3, 3, { term: 2, bodyBytes }));
      await one.settled();
      end(disk);
      const again = await next(disk);
      assert.deepEqual(
        [await entriesOf(again.one.log), again.one.log.doubt],
        [[...frames(1, 2), ...frames(3, 3, { term: 2, bodyBytes })], undefined],
      );
    }
  });

  test(`entries that are truncated while the journal writes them are never reported, and do not return after a ${name}`, async () => {
    for (const operation of ["write", "sync"]) {
      const { disk, one } = await begin();
      one.log.append(frames(1, 1));
      await one.settled();
      let isCut = false;
      disk.files.fault = (called, path) => {
        if (called !== operation || !path.endsWith(".journal") || isCut) return undefined;
        isCut = true;
        one.log.truncate(logIndex(3));
        one.log.append(frames(3, 3, { term: 2 }));
        return undefined;
      };
      one.log.append(frames(2, 5));
      await one.settled();
      assert.ok(isCut);
      for (const { index, term: termOf } of one.synced)
        assert.deepEqual([index <= 3, termOf], [true, index === 3 ? 2 : 1]);
      end(disk);
      const again = await next(disk);
      assert.deepEqual(
        [await entriesOf(again.one.log), again.one.log.doubt],
        [[...frames(1, 2), ...frames(3, 3, { term: 2 })], undefined],
      );
    }
  });

  test(`after a reset and a ${name} no entry from before the reset returns`, async () => {
    for (const start of [2, 100]) {
      const { disk, one } = await begin();
      one.log.append(frames(1, 5));
      await one.settled();
      await one.log.reset({ index: logIndex(start), term: term(3) }, offset(70));
      const after = frames(start + 1, start + 2, { term: 3, baseOffset: 70 });
      one.log.append(after);
      await one.settled();
      assert.equal(one.log.syncs, 0, "new entries go to the journal");
      end(disk);
      const again = await next(disk);
      assert.deepEqual(
        [again.one.log.logStart.index, await entriesOf(again.one.log), again.one.log.doubt],
        [start, after, undefined],
      );
    }
  });
}

test("a reset during a write of the journal removes the entries of that write", async () => {
  for (const start of [2, 100]) {
    const { disk, one } = await begin();
    one.log.append(frames(1, 3));
    await one.settled();
    let reset: Promise<void> | undefined;
    disk.files.fault = (operation, path) => {
      if (operation === "write" && path.endsWith(".journal"))
        reset ??= one.log.reset({ index: logIndex(start), term: term(3) }, offset(70));
      return undefined;
    };
    one.log.append(frames(4, 9));
    await turnsUntil(() => reset !== undefined);
    await reset;
    assert.deepEqual([one.log.lastIndex, one.log.syncedIndex, one.synced], [start, start, [{ index: 3, term: 1 }]]);
    one.log.append(frames(start + 1, start + 1, { term: 3, baseOffset: 70 }));
    await one.settled();
    disk.kill();
    const again = await next(disk);
    assert.deepEqual(
      [await entriesOf(again.one.log), again.one.log.doubt],
      [frames(start + 1, start + 1, { term: 3, baseOffset: 70 }), undefined],
    );
  }
});

test("the doubt of a torn last group lasts until it is cleared, also without the journal", async () => {
  const { disk, one } = await begin();
  for (const [from, through] of [
    [1, 2],
    [3, 5],
  ] as const) {
    one.log.append(frames(from, through));
    await one.settled();
  }
  disk.kill();
  const [path = ""] = disk.journalPaths();
  disk.files.damage(path, (bytes) => bytes.subarray(0, -1));
  // Without this file nothing shows that the group was synced.
  disk.files.lose(`${JOURNAL_FOLDER}/ends`);
  const second = await next(disk);
  assert.deepEqual([second.one.log.lastIndex, second.one.log.doubt], [2, { kind: "torn", from: 3 }]);
  await second.close();
  assert.deepEqual(disk.journalPaths(), []);
  const third = await next(disk);
  assert.deepEqual(third.one.log.doubt, { kind: "torn", from: 3 });
  await third.one.log.clearDoubt();
  await third.close();
  assert.equal((await next(disk)).one.log.doubt, undefined);
});

test("closing a log writes all entries to its segments", async () => {
  const { disk, one } = await begin();
  one.log.append(frames(1, 2));
  await one.settled();
  one.log.append(frames(3, 4));
  await one.log.close();
  assert.deepEqual(await entriesOf(await inSegments(disk)), frames(1, 4));
});

test("a log with deferred syncs does not use the journal", async () => {
  const { disk, journal, one } = await begin({ log: { settings: { flush: "interval" } } });
  one.log.append(frames(1, 2));
  await one.settled();
  one.log.append(frames(3, 3));
  await one.settled();
  assert.deepEqual([journal?.syncs, disk.journalPaths()], [0, []]);
});

test("entries that are synced in the journal stay safe when later syncs are deferred", async () => {
  const { disk, one } = await begin();
  one.log.append(frames(1, 2));
  await one.settled();
  one.log.configure({ segmentBytes: 4_000, segmentAgeMs: 0, flush: "interval", flushIntervalMs: 1_000 });
  one.log.append(frames(3, 3));
  await one.settled();
  one.log.append(frames(4, 4));
  await one.settled();
  disk.cutPower();
  const found = await entriesOf((await next(disk)).one.log);
  assert.deepEqual(found.slice(0, 2), frames(1, 2));
});

test("a log that was read back from the journal does not keep the journal's file in memory", async () => {
  const { disk, one } = await begin();
  const written = frames(1, 6, { bodyBytes: 20 * KIB, versions: "mixed" });
  for (const frame of written) {
    one.log.append([frame]);
    await one.settled();
  }
  disk.kill();
  const { files } = disk;
  const readAll = files.readAll.bind(files);
  const journals: Buffer[] = [];
  files.readAll = async (path) => {
    const bytes = await readAll(path);
    if (bytes !== undefined && path.endsWith(".journal")) journals.push(bytes);
    return bytes;
  };
  const { log } = (await next(disk)).one;
  const found = log.readCached(logIndex(1), log.lastIndex, 1_000 * KIB) ?? assert.fail("the entries are in memory");
  assert.deepEqual(found, written);
  assert.equal(journals.length, 1);
  for (const { body, recordIndex } of found) {
    for (const bytes of [body, recordIndex?.bytes]) assert.ok(bytes?.buffer !== journals[0]?.buffer);
  }
});
