/** Logs and journals with frames of version 1, version 2, and version 2 with a record index, damaged at every byte. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { logIndex } from "../../../../src/base/ids.ts";
import type { Frame } from "../../../../src/base/records/frame.ts";
import { frameBytes } from "../../../../src/base/records/frame-codec.ts";
import type { Doubt } from "../../../../src/core/consensus/types.ts";
import { SEGMENT_HEADER_BYTES, segmentName } from "../../../../src/core/storage/segments/segment.ts";
import { FaultyFiles } from "../../../support/faulty-files.ts";
import { makerOf } from "../../../support/frames.ts";
import { entriesOf, JOURNAL_FOLDER, JournalDisk } from "../../../support/journal-disk.ts";
import { openTestLog, type TestLog } from "../../../support/storage-log.ts";

const { frame, frames } = makerOf("mixed");
const SEGMENT = `/data/log/${segmentName(logIndex(1))}`;

/** Entries 4, 5 and 6 are one of each kind; entries 1 to 3 too, without bodies. */
const written: readonly Frame[] = [
  ...[1, 2, 3].map((index) => frame({ index, baseOffset: 0, records: 0, body: "" })),
  ...frames(4, 6, { baseOffset: 0 }),
];

/** The disk of a log with the first `count` entries, one write group each. */
async function diskWith(count: number, { isClosed }: { isClosed: boolean }): Promise<FaultyFiles> {
  const files = new FaultyFiles();
  const { log, settled } = await openTestLog({ files });
  for (const each of written.slice(0, count)) {
    log.append([each]);
    await settled();
  }
  if (isClosed) await log.close();
  return files;
}

/** Returns a copy of the disk, so that each damage has one of its own. */
const copyOf = (files: FaultyFiles): FaultyFiles => files.crash(() => 0);
const flip = (position: number) => (bytes: Buffer) => {
  bytes.writeUInt8(bytes.readUInt8(position) ^ (1 << (position % 8)), position);
  return bytes;
};
const endOf = (count: number): number =>
  written.slice(0, count).reduce((sum, each) => sum + frameBytes(each), SEGMENT_HEADER_BYTES);

test("a flipped bit or a cut anywhere in the last frame is a torn end, whatever the frame's version and the versions before it", async () => {
  // The checkpoint that names the segment covers the first entry.
  for (let last = 2; last <= written.length; last++) {
    const disk = await diskWith(last, { isClosed: false });
    for (let position = endOf(last - 1); position < endOf(last); position++) {
      // A cut exactly between two frames only shows in the note of the log's end, which this log does not have.
      const length = Math.max(position, endOf(last - 1) + 1);
      for (const change of [flip(position), (bytes: Buffer) => bytes.subarray(0, length)]) {
        const files = copyOf(disk);
        files.damage(SEGMENT, change);
        const { log } = await openTestLog({ files, isNew: false });
        assert.deepEqual(log.doubt, { kind: "torn", from: last }, `entry ${last}, byte ${position}`);
        assert.deepEqual(await entriesOf(log), written.slice(0, last - 1));
      }
    }
  }
});

test("a flipped bit before the checkpoint is found by the read of that frame, and by no other", async () => {
  const disk = await diskWith(written.length, { isClosed: true });
  for (const [at, { index }] of written.entries()) {
    for (let position = endOf(at); position < endOf(at + 1); position++) {
      const files = copyOf(disk);
      files.damage(SEGMENT, flip(position));
      const { log } = await openTestLog({ files, isNew: false });
      assert.equal(log.doubt, undefined);
      if (at > 0) assert.deepEqual(await log.read(logIndex(1), log.lastIndex, 1e6), written.slice(0, at));
      await assert.rejects(log.read(index, index, 1e6), { reason: "LOG_CORRUPT" });
    }
  }
});

test("an outline finds a flipped bit in a record index, but not in the body of a record batch", async () => {
  const disk = await diskWith(written.length, { isClosed: true });
  const last = written.at(-1) ?? assert.fail("entries");
  const bodyAt = endOf(written.length) - last.body.length;
  for (let position = endOf(written.length - 1); position < endOf(written.length); position++) {
    const files = copyOf(disk);
    files.damage(SEGMENT, flip(position));
    const { log } = await openTestLog({ files, isNew: false });
    const read = log.read(last.index, last.index, 1e6, "outline");
    if (position < bodyAt) await assert.rejects(read, { reason: "LOG_CORRUPT" });
    else assert.deepEqual(await read, [{ ...last, body: Buffer.alloc(0), omittedBytes: last.body.length }]);
  }
});

/** The disk of a broker that was killed with two groups of one log in its journal, the last of which is `last`. */
async function journalWith(last: readonly Frame[]): Promise<{ disk: JournalDisk; file: string }> {
  const disk = new JournalDisk({ logs: [1] });
  const { logs } = await disk.open();
  const [one] = logs as [TestLog];
  for (const group of [written.slice(0, 3), last]) {
    one.log.append(group);
    await one.settled();
  }
  disk.kill();
  // Without the note of the file's end, a damaged last group looks like one that was not written whole.
  disk.files.lose(`${JOURNAL_FOLDER}/ends`);
  return { disk, file: disk.journalPaths()[0] ?? assert.fail("a file of the journal") };
}

test("a flipped bit or a cut anywhere in the last group of a journal leaves the entries before it and a doubt", async () => {
  const last = written.slice(3);
  const { disk, file } = await journalWith(last);
  const whole = disk.files;
  const list = (await disk.store.get("journal")) ?? assert.fail("the database lists the journal's files");
  const open = async (files: FaultyFiles): Promise<TestLog["log"]> => {
    disk.files = files;
    await disk.store.put("journal", list);
    const { logs } = await disk.open();
    return logs[0]?.log ?? assert.fail("one log");
  };
  const bytes = (await whole.size(file)) ?? 0;
  const groupBytes = last.reduce((sum, each) => sum + frameBytes(each), 0);
  const torn: Doubt = { kind: "torn", from: logIndex(4) };
  for (let position = bytes - groupBytes; position < bytes; position++) {
    for (const change of [flip(position), (all: Buffer) => all.subarray(0, position)]) {
      const files = copyOf(whole);
      files.damage(file, change);
      const log = await open(files);
      assert.deepEqual([log.doubt, await entriesOf(log)], [torn, written.slice(0, 3)], `byte ${position}`);
      disk.kill();
    }
  }
  assert.deepEqual(await entriesOf(await open(copyOf(whole))), written, "without damage all entries are read back");
});
