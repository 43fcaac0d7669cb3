import assert from "node:assert/strict";
import { test } from "node:test";
import { term } from "../../../src/base/ids.ts";
import { KIB, MIB } from "../../../src/base/limits.ts";
import { noOpMetrics } from "../../../src/base/ports.ts";
import type { Log } from "../../../src/core/storage/log.ts";
import type { ReplicaRecord } from "../../../src/core/storage/replica-store.ts";
import { SegmentedLogs } from "../../../src/core/storage/segmented-logs.ts";
import { frames } from "../../support/frames.ts";
import { entriesOf, JOURNAL_FOLDER, JournalDisk, turnsUntil } from "../../support/journal-disk.ts";
import { wallTime } from "../../support/wall-time.ts";

const settings = { segmentBytes: MIB, segmentAgeMs: 0, flush: "batch", flushIntervalMs: 1 } as const;

/** Opens a broker's logs in a new process. */
const logsOn = (disk: JournalDisk): SegmentedLogs =>
  new SegmentedLogs({
    files: disk.files,
    clock: disk.clock,
    time: wallTime(disk.clock),
    metrics: noOpMetrics,
    folder: "/data/logs",
    journal: { folder: JOURNAL_FOLDER, appendBytesMax: 32 * KIB },
    store: disk.store,
    cacheBytes: MIB,
  });

const open = (logs: SegmentedLogs, record: ReplicaRecord): Promise<Log> =>
  logs.open(record, settings, { onSynced() {}, onFailed() {} });

async function append(log: Log, from: number, through: number, termOf = 1): Promise<void> {
  log.append(frames(from, through, { term: termOf }));
  await turnsUntil(() => log.syncedIndex === through);
}

/** A disk with the logs of two replicas. The first log has failed, so its entries are only in the journal. */
async function begin(): Promise<{
  disk: JournalDisk;
  logs: SegmentedLogs;
  record: ReplicaRecord;
  other: ReplicaRecord;
  close: () => Promise<void>;
}> {
  const disk = new JournalDisk();
  const [record = assert.fail(), other = assert.fail()] = disk.records;
  const logs = logsOn(disk);
  const [log, second] = [await open(logs, record), await open(logs, other)];
  await append(log, 1, 3);
  await append(second, 1, 1);
  disk.files.fault = (operation, path) =>
    operation === "open" && path.startsWith("/data/logs/1-1/") && path.endsWith(".log") ? { code: "EIO" } : undefined;
  await log.close();
  disk.files.fault = () => undefined;
  return { disk, logs, record, other, close: () => second.close() };
}

const removals = {
  "set aside": (logs: SegmentedLogs, record: ReplicaRecord) => logs.setAside(record),
  deleted: (logs: SegmentedLogs, record: ReplicaRecord) => logs.delete(record),
} as const;

test("unwritten entries of a failed log are recovered after a restart", async () => {
  const { disk, record } = await begin();
  disk.kill();
  assert.deepEqual(await entriesOf(await open(logsOn(disk), record)), frames(1, 3));
});

for (const [name, remove] of Object.entries(removals)) {
  test(`a log that was ${name} keeps no journal file`, async () => {
    const { disk, logs, record, close } = await begin();
    await close();
    assert.equal(disk.journalPaths().length, 1, "the log failed before it had written its entries to its segments");
    await remove(logs, record);
    await logs.close();
    assert.deepEqual(disk.journalPaths(), []);
  });

  for (const end of ["kill", "cutPower"] as const) {
    test(`after a ${end}, no entry of a log that was ${name} returns in a new log of the same replica`, async () => {
      for (const appended of [0, 2]) {
        const { disk, logs, record, other } = await begin();
        await remove(logs, record);
        const fresh = await open(logs, record);
        assert.deepEqual([fresh.lastIndex, fresh.doubt], [0, undefined]);
        if (appended > 0) await append(fresh, 1, appended, 7);
        disk[end]();
        const next = logsOn(disk);
        const again = await open(next, record);
        assert.deepEqual([await entriesOf(again), again.doubt], [frames(1, appended, { term: 7 }), undefined]);
        assert.equal((await open(next, other)).lastIndex, 1, "the other log has its entries from the journal");
      }
    });

    test(`the same holds for a log that was ${name} if the new one was not created before the ${end}`, async () => {
      const { disk, logs, record } = await begin();
      await remove(logs, record);
      disk[end]();
      const again = await open(logsOn(disk), record);
      assert.deepEqual([again.lastIndex, again.doubt], [0, undefined]);
    });

    test(`after a ${end}, the saved end of a log that was ${name} does not apply to a new log of the same replica`, async () => {
      const disk = new JournalDisk();
      const [record = assert.fail()] = disk.records;
      const former = logsOn(disk);
      const log = await open(former, record);
      // These appends are too large for the journal. The end is noted after the second one.
      await append(log, 1, 400);
      await append(log, 401, 800);
      await log.close();
      await former.close();
      // The system has written all notes to the disk.
      disk.cutPower((bound) => (bound === 3 ? 1 : 0));
      const logs = logsOn(disk);
      await (await open(logs, record)).close();
      await remove(logs, record);
      await open(logs, record);
      disk[end]();
      assert.equal((await open(logsOn(disk), record)).doubt, undefined);
    });
  }
}

test("a lost log of a replica that was in a term is not replaced by its entries in the journal", async () => {
  const { disk, record } = await begin();
  disk.kill();
  await disk.files.removeFolder("/data/logs/1-1");
  disk.store.hardState = async () => ({ term: term(3), votedFor: null });
  const log = await open(logsOn(disk), record);
  assert.deepEqual([log.lastIndex, log.doubt], [0, { kind: "damaged", from: 1 }]);
});

test("no journal file is left after all logs and then the journal are closed", async () => {
  const disk = new JournalDisk();
  const logs = logsOn(disk);
  const opened = await Promise.all(disk.records.map((record) => open(logs, record)));
  await Promise.all(opened.map((log) => append(log, 1, 2)));
  assert.equal(disk.journalPaths().length, 1);
  await Promise.all(opened.map((log) => log.close()));
  await logs.close();
  assert.deepEqual(disk.journalPaths(), []);
  await logsOn(disk).close();
});

/** Makes the next sync of a folder fail. */
function failNextFolderSync({ files }: JournalDisk, folder = "/data/logs"): void {
  files.fault = (operation, path) => {
    if (operation !== "sync-folder" || path !== folder) return undefined;
    files.fault = () => undefined;
    return { code: "EIO" };
  };
}

for (const opener of ["the same process", "the next process"]) {
  test(`a new log survives a power cut if the sync of its name failed and ${opener} opened it again`, async () => {
    const disk = new JournalDisk();
    const [record = assert.fail()] = disk.records;
    let logs = logsOn(disk);
    failNextFolderSync(disk);
    await assert.rejects(open(logs, record), { code: "EIO" });
    if (opener === "the next process") {
      disk.kill();
      logs = logsOn(disk);
    }
    await append(await open(logs, record), 1, 3);
    disk.cutPower();
    assert.deepEqual(await entriesOf(await open(logsOn(disk), record)), frames(1, 3));
  });
}

for (const [name, change] of Object.entries({ created: open, ...removals })) {
  test(`a new log survives a power cut if a sync failed for another log that was ${name} at the same time`, async () => {
    for (let lead = 0; lead < 4; lead++) {
      const disk = new JournalDisk({ logs: [1, 2, 3] });
      const [record = assert.fail(), existing = assert.fail(), absent = assert.fail()] = disk.records;
      const logs = logsOn(disk);
      await (await open(logs, existing)).close();
      failNextFolderSync(disk);
      const changed = change(logs, name === "created" ? absent : existing).catch(() => undefined);
      let turns = lead;
      await turnsUntil(() => turns-- === 0);
      await append(await open(logs, record).catch(() => open(logs, record)), 1, 3);
      await changed;
      disk.cutPower();
      assert.deepEqual(
        await entriesOf(await open(logsOn(disk), record)),
        frames(1, 3),
        `the other change began ${lead} turns earlier`,
      );
    }
  });
}

/** A disk that a broker has used, and from which a folder was then removed. */
async function diskWithout(folder: string): Promise<JournalDisk> {
  const disk = new JournalDisk();
  const logs = logsOn(disk);
  await (await open(logs, disk.records[1] ?? assert.fail())).close();
  await logs.close();
  await disk.files.removeFolder(folder);
  await disk.files.syncFolder("/data");
  return disk;
}

test("a log survives a power cut if the folder of all logs was missing", async () => {
  const disk = await diskWithout("/data/logs");
  const [record = assert.fail()] = disk.records;
  await append(await open(logsOn(disk), record), 1, 3);
  disk.cutPower();
  assert.deepEqual(await entriesOf(await open(logsOn(disk), record)), frames(1, 3));
});

for (const folder of [JOURNAL_FOLDER, "/data/logs"]) {
  for (const opener of ["the same process", "the next process"]) {
    test(`a log survives a power cut if the sync of the name ${folder} failed and ${opener} tried again`, async () => {
      const disk = await diskWithout(folder);
      const [record = assert.fail()] = disk.records;
      let logs = logsOn(disk);
      failNextFolderSync(disk, "/data");
      await assert.rejects(open(logs, record), { code: "EIO" });
      if (opener === "the next process") {
        disk.kill();
        logs = logsOn(disk);
      }
      await append(await open(logs, record), 1, 3);
      disk.cutPower();
      assert.deepEqual(await entriesOf(await open(logsOn(disk), record)), frames(1, 3));
    });
  }
}
