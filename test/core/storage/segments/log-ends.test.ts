/**
 * A log that was cut off exactly between two entries, after its last checkpoint, looks whole. Only the note of its end
 * shows the cut.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { logIndex, offset, term } from "../../../../src/base/ids.ts";
import { headerBytesOf } from "../../../../src/base/records/frame-codec.ts";
import { LogEnds } from "../../../../src/core/storage/segments/log-ends.ts";
import { SEGMENT_HEADER_BYTES, segmentName } from "../../../../src/core/storage/segments/segment.ts";
import { FakeClock } from "../../../support/fake-clock.ts";
import { FaultyFiles } from "../../../support/faulty-files.ts";
import { frames } from "../../../support/frames.ts";
import { JournalDisk, logFolderOf, recordOf, turnsUntil } from "../../../support/journal-disk.ts";

const BODY_BYTES = 100;
const LAST = 9;
const FILE = `${logFolderOf(1)}/${segmentName(logIndex(1))}`;

/** The disk of a broker that was killed when its first log had nine entries, in groups of three. */
async function killed(): Promise<JournalDisk> {
  const disk = new JournalDisk({ hasJournal: false });
  const { logs } = await disk.open();
  for (let from = 1; from <= LAST; from += 3) {
    logs[0]?.log.append(frames(from, from + 2, { bodyBytes: BODY_BYTES }));
    await logs[0]?.settled();
  }
  await disk.writeNotes();
  disk.kill();
  return disk;
}

test("a log that was cut off between any two entries is damaged from there on", async () => {
  for (let kept = 0; kept < LAST; kept++) {
    const disk = await killed();
    disk.files.damage(FILE, (bytes) =>
      bytes.subarray(0, SEGMENT_HEADER_BYTES + kept * (headerBytesOf(1) + BODY_BYTES)),
    );
    const { logs } = await disk.open();
    assert.deepEqual([logs[0]?.log.lastIndex, logs[0]?.log.doubt], [kept, { kind: "damaged", from: kept + 1 }]);
    assert.equal(logs[1]?.log.doubt, undefined);
  }
});

test("a whole log is not damaged, and neither is a cut one whose doubt was cleared", async () => {
  const disk = await killed();
  const whole = await disk.open();
  assert.deepEqual([whole.logs[0]?.log.lastIndex, whole.logs[0]?.log.doubt], [LAST, undefined]);
  disk.kill();
  disk.files.damage(FILE, (bytes) => bytes.subarray(0, SEGMENT_HEADER_BYTES + 5 * (headerBytesOf(1) + BODY_BYTES)));
  const cut = await disk.open();
  await cut.logs[0]?.log.clearDoubt();
  disk.kill();
  const mended = await disk.open();
  assert.deepEqual([mended.logs[0]?.log.lastIndex, mended.logs[0]?.log.doubt], [5, undefined]);
});

test("a log is not damaged if its process is killed during a reset that began during a write", async () => {
  const disk = await killed();
  const { log } = (await disk.open()).logs[0] ?? assert.fail();
  const { syncs } = log;
  disk.files.hangs = (_, path) => path.endsWith("checkpoint.tmp");
  disk.files.fault = (operation, path) => {
    if (operation === "write" && path === FILE) void log.reset({ index: logIndex(100), term: term(2) }, offset(100));
    return undefined;
  };
  log.append(frames(LAST + 1, LAST + 1));
  await turnsUntil(() => log.syncs > syncs);
  await disk.writeNotes();
  disk.kill();
  const { logs } = await disk.open();
  assert.deepEqual([logs[0]?.log.lastIndex, logs[0]?.log.doubt], [LAST + 1, undefined]);
});

test("each log has a note that outlives the process, and a new log uses the slot of a removed one", async () => {
  const files = new FaultyFiles();
  await files.makeFolder("/data");
  const [one, two, three] = [recordOf(1), recordOf(2), recordOf(3)];
  const first = await LogEnds.open(files, new FakeClock(), "/data/ends");
  first.noteOf(one).write({ index: logIndex(5), group: 2 });
  first.noteOf(two).write({ index: logIndex(7), group: 3 });
  first.noteOf(one).write({ index: logIndex(6), group: 4 });
  await first.close();
  const size = await files.size("/data/ends");
  const second = await LogEnds.open(files, new FakeClock(), "/data/ends");
  assert.deepEqual(
    [one, two, three].map((record) => second.noteOf(record).last),
    [{ index: 6, group: 4 }, { index: 7, group: 3 }, undefined],
  );
  await second.forget(one);
  second.noteOf(three).write({ index: logIndex(1), group: 1 });
  await second.close();
  const third = await LogEnds.open(files, new FakeClock(), "/data/ends");
  assert.deepEqual(
    [one, two, three].map((record) => third.noteOf(record).last),
    [undefined, { index: 7, group: 3 }, { index: 1, group: 1 }],
  );
  assert.equal(await files.size("/data/ends"), size);
  files.damage("/data/ends", (bytes) => bytes.fill(1, 60, 70).subarray(0, -1));
  const damaged = await LogEnds.open(files, new FakeClock(), "/data/ends");
  assert.deepEqual(
    [one, two, three].map((record) => damaged.noteOf(record).last).filter((end) => end !== undefined).length,
    1,
  );
});

test("a write of some notes keeps those of the logs between them", async () => {
  const files = new FaultyFiles();
  await files.makeFolder("/data");
  const logs = Array.from({ length: 250 }, (_, at) => at + 1);
  for (const group of [1, 7]) {
    const ends = await LogEnds.open(files, new FakeClock(), "/data/ends");
    for (const log of logs) if (log % group === 0) ends.noteOf(recordOf(log)).write({ index: logIndex(log), group });
    await ends.close();
  }
  const ends = await LogEnds.open(files, new FakeClock(), "/data/ends");
  for (const log of logs)
    assert.deepEqual(ends.noteOf(recordOf(log)).last, { index: log, group: log % 7 === 0 ? 7 : 1 });
});
