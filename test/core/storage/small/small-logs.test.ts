import assert from "node:assert/strict";
import { test } from "node:test";
import { logIndex, term } from "../../../../src/base/ids.ts";
import { KIB, MIB } from "../../../../src/base/limits.ts";
import { noOpMetrics } from "../../../../src/base/ports.ts";
import type { Log, LogSettings } from "../../../../src/core/storage/log.ts";
import { logKeyOf } from "../../../../src/core/storage/replica-store.ts";
import { SegmentedLogs } from "../../../../src/core/storage/segmented-logs.ts";
import type { FakeClock } from "../../../support/fake-clock.ts";
import { frames } from "../../../support/frames.ts";
import { entriesOf, JOURNAL_FOLDER, JournalDisk, recordOf, turnsUntil } from "../../../support/journal-disk.ts";
import { wallTime } from "../../../support/wall-time.ts";

const SETTINGS: LogSettings = { segmentBytes: MIB, segmentAgeMs: 0, flush: "batch", flushIntervalMs: 60_000 };
const RECORD = recordOf(1);
/** So many entries are too large for a small log. */
const MANY = 60;

/** Opens a broker's logs in a new process. Without a journal, each append is written at once. */
const logsOn = (disk: JournalDisk, { isAllowed = true, appendBytesMax = 0 } = {}): SegmentedLogs =>
  new SegmentedLogs({
    files: disk.files,
    clock: disk.clock,
    time: wallTime(disk.clock),
    metrics: noOpMetrics,
    folder: "/data/logs",
    journal: { folder: JOURNAL_FOLDER, appendBytesMax },
    small: { logBytesMax: 4 * KIB, isAllowed: () => isAllowed },
    store: disk.storeOfProcess(),
    cacheBytes: 0,
  });

const open = (logs: SegmentedLogs, settings = SETTINGS, onFailed = (): void => undefined): Promise<Log> =>
  logs.open(RECORD, settings, { onSynced() {}, onFailed });

async function append(log: Log, from: number, through: number): Promise<void> {
  log.append(frames(from, through));
  await turnsUntil(() => log.syncedIndex === through);
}

/** A replica that has voted, and whose small log has three entries. */
async function begin(settings = SETTINGS) {
  const disk = new JournalDisk();
  const logs = logsOn(disk);
  const failure = { hasHappened: false };
  const log = await open(logs, settings, () => {
    failure.hasHappened = true;
  });
  await disk.store.saveHardState(RECORD.replicaSetId, { term: term(1), votedFor: null });
  await append(log, 1, 3);
  return { disk, logs, log, failure };
}

const filesOf = ({ files }: JournalDisk): string[] => files.paths().filter((path) => /^\/data\/logs\/\d/.test(path));
const smallLogsOf = async ({ store }: JournalDisk): Promise<string[]> => [...(await store.logPages()).keys()];

/** Lets the process die after this many further calls. Returns whether `isDone` came first. */
async function runFor({ files }: JournalDisk, calls: number, isDone: () => boolean): Promise<boolean> {
  files.diesAfter = files.calls + calls;
  await turnsUntil(() => isDone() || files.calls > files.diesAfter);
  return isDone();
}

test("small logs have no files, their journaled entries reach the database, and deletion leaves nothing", async () => {
  const disk = new JournalDisk({ logs: Array.from({ length: 100 }, (_, at) => at + 1) });
  const openAll = (logs: SegmentedLogs): Promise<Log[]> =>
    Promise.all(disk.records.map((record) => logs.open(record, SETTINGS, { onSynced() {}, onFailed() {} })));
  const first = await openAll(logsOn(disk, { appendBytesMax: KIB }));
  await Promise.all(first.map((log) => append(log, 1, 3)));
  (disk.clock as FakeClock).advance(20_000);
  await turnsUntil(() => first.every((log) => log.syncs === 1));
  disk.cutPower();
  const logs = logsOn(disk);
  for (const log of await openAll(logs)) {
    assert.deepEqual([await entriesOf(log), log.doubt, log.syncs], [frames(1, 3), undefined, 0]);
    await log.close();
  }
  assert.deepEqual([filesOf(disk), (await smallLogsOf(disk)).length], [[], 100]);
  await Promise.all(disk.records.map((record) => logs.delete(record)));
  assert.deepEqual(await smallLogsOf(disk), []);
});

test("a log gets files while the format of the data folder allows no small logs, and keeps them", async () => {
  const disk = new JournalDisk();
  await append(await open(logsOn(disk, { isAllowed: false })), 1, 3);
  disk.kill();
  assert.deepEqual(await entriesOf(await open(logsOn(disk))), frames(1, 3));
  assert.deepEqual(await smallLogsOf(disk), []);
});

test("a log that outgrows the database keeps its synced entries, wherever the power fails", async () => {
  for (let calls = 0, isDone = false; !isDone; calls++) {
    const { disk, log } = await begin();
    log.append(frames(4, MANY));
    isDone = await runFor(disk, calls, () => log.syncedIndex === MANY);
    disk.cutPower();
    const again = await open(logsOn(disk));
    assert.ok(again.lastIndex >= log.syncedIndex && again.doubt?.kind !== "damaged", `after ${calls} calls`);
    await append(again, again.lastIndex + 1, MANY + 1);
    assert.deepEqual([await entriesOf(again), await smallLogsOf(disk)], [frames(1, MANY + 1), []]);
  }
});

test("the files of an interrupted move never count, wherever the power fails during a deletion", async () => {
  for (let calls = 0, isDone = false; !isDone; calls++) {
    const { disk, log } = await begin();
    log.append(frames(4, MANY));
    disk.files.hangs = (_, path) => path === "/data";
    await turnsUntil(() => filesOf(disk).length === 2);
    for (let turn = 0; turn < 20; turn++) await new Promise(setImmediate);
    disk.kill();
    const logs = logsOn(disk);
    const again = await open(logs);
    await append(again, 4, 5);
    await again.close();
    let isDeleted = false;
    void logs.delete(RECORD).then(() => {
      isDeleted = true;
    });
    isDone = await runFor(disk, calls, () => isDeleted);
    disk.cutPower();
    const { lastIndex, doubt } = await open(logsOn(disk));
    assert.deepEqual([lastIndex, doubt?.kind], lastIndex === 5 && !isDone ? [5, undefined] : [0, "damaged"]);
  }
});

test("a log whose move fails is still small, and moves after it is opened again", async () => {
  for (const failing of ["open", "write", "sync", "sync-folder"]) {
    const { disk, logs, log, failure } = await begin();
    disk.files.fault = (operation) => (operation === failing ? { code: "EIO" } : undefined);
    log.append(frames(4, MANY));
    await turnsUntil(() => failure.hasHappened);
    await log.close();
    disk.files.fault = () => undefined;
    await append(await open(logs), 4, MANY);
    disk.cutPower();
    assert.deepEqual(await entriesOf(await open(logsOn(disk))), frames(1, MANY));
  }
});

test("a small log that fails leaves a mark on the disk, until it is opened again or deleted", async () => {
  for (const end of [open, (logs: SegmentedLogs) => logs.delete(RECORD)]) {
    const { disk, logs, log, failure } = await begin();
    const save = disk.store.saveLogPages.bind(disk.store);
    disk.store.saveLogPages = () => Promise.reject(new Error("no space left"));
    log.append(frames(4, 4));
    await turnsUntil(() => failure.hasHappened);
    await log.close();
    await logs.close();
    assert.deepEqual(filesOf(disk), [`/data/logs/${logKeyOf(RECORD)}.failed`]);
    disk.store.saveLogPages = save;
    disk.kill();
    const next = logsOn(disk);
    await end(next);
    await next.close();
    assert.deepEqual(filesOf(disk), []);
  }
});

test("a small log that cannot be created leaves a mark on the disk", async () => {
  const disk = new JournalDisk();
  disk.store.saveLogPages = () => Promise.reject(new Error("no space left"));
  const logs = logsOn(disk);
  await assert.rejects(open(logs));
  await logs.close();
  assert.deepEqual(filesOf(disk), [`/data/logs/${logKeyOf(RECORD)}.failed`]);
});

test("a move is not repeated after a failed write of the database, which may have removed the pages", async () => {
  const { disk, logs, log, failure } = await begin();
  const save = disk.store.saveLogPages.bind(disk.store);
  disk.store.saveLogPages = (key, changes) => save(key, changes).then(() => Promise.reject(new Error("no answer")));
  log.append(frames(4, MANY));
  await turnsUntil(() => failure.hasHappened);
  await log.close();
  disk.files.fault = (operation) => (operation === "write" ? { code: "EIO" } : undefined);
  await assert.rejects(logs.moveToFiles(RECORD));
  disk.store.saveLogPages = save;
  disk.kill();
  assert.deepEqual(await entriesOf(await open(logsOn(disk))), frames(1, 3));
});

test("a log that has moved to files notices a cut between two entries", async () => {
  const { disk, log } = await begin();
  await append(log, 4, MANY);
  const segment = filesOf(disk)[0] ?? assert.fail();
  const size = await disk.files.size(segment);
  await append(log, MANY + 1, MANY + 1);
  await disk.writeNotes();
  disk.kill();
  disk.files.damage(segment, (bytes) => bytes.subarray(0, size));
  assert.deepEqual((await open(logsOn(disk))).doubt, { kind: "damaged", from: MANY + 1 });
});

test("with flush: interval, a small log moves to files, so that reported entries outlive the process", async () => {
  const { disk, log } = await begin();
  log.configure({ ...SETTINGS, flush: "interval" });
  await append(log, 4, 5);
  disk.kill();
  assert.deepEqual(await entriesOf(await open(logsOn(disk))), frames(1, 5));
});

test("dropped segments leave the database at once", async () => {
  const { disk, log } = await begin({ ...SETTINGS, segmentBytes: 1 });
  assert.equal((await log.dropThrough(logIndex(2))).index, 2);
  const image = Buffer.concat([...(await disk.store.logPages()).values()].flat()).toString("latin1");
  assert.deepEqual(image.match(/\d\.log/g), ["3.log"]);
});

test("a small log that is set aside becomes files, and the next log is in doubt", async () => {
  const { disk, logs, log } = await begin();
  await log.close();
  const aside = await logs.setAside(RECORD);
  assert.deepEqual(filesOf(disk), [`${aside}/00000000000000000001.log`, `${aside}/checkpoint`]);
  disk.cutPower();
  const { lastIndex, doubt } = await open(logsOn(disk));
  assert.deepEqual([lastIndex, doubt?.kind], [0, "damaged"]);
});

test("a small log writes and reads while a test runner has replaced queueMicrotask", async (t) => {
  t.mock.method(globalThis, "queueMicrotask", () => undefined);
  const { disk } = await begin();
  disk.kill();
  assert.deepEqual(await entriesOf(await open(logsOn(disk))), frames(1, 3));
});
