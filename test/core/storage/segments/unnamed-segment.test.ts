import assert from "node:assert/strict";
import { test } from "node:test";
import { CHECKPOINT_NAME } from "../../../../src/core/storage/segments/checkpoint.ts";
import { frames } from "../../../support/frames.ts";
import { entriesOf, JournalDisk, logFolderOf, turnsUntil } from "../../../support/journal-disk.ts";

const LAST = 3;
const TURNS = 200;

test("the journal keeps the entries of a new segment until a checkpoint names that segment, because recovery may remove it", async () => {
  const disk = new JournalDisk({ limits: { fileBytes: 3_000 } });
  const { logs, close } = await disk.open();
  logs[0]?.log.append(frames(1, LAST));
  await logs[0]?.settled();
  // The other log fills the first journal file, so that the journal removes this file as soon as no log needs it.
  for (let index = 1; index <= 4; index++) {
    logs[1]?.log.append(frames(index, index, { bodyBytes: 1_000 }));
    await logs[1]?.settled();
  }

  // The entries are written to the first segment, but the checkpoint that names it never reaches the disk.
  disk.files.hangs = (_, path) => path.startsWith(`${logFolderOf(1)}/${CHECKPOINT_NAME}`);
  void close();
  let turns = TURNS;
  await turnsUntil(() => turns-- === 0);
  disk.kill();

  // The next process cannot open the log. Therefore the one after it does not trust the segment.
  disk.files.fault = (operation, path) =>
    operation === "sync" && path.startsWith(logFolderOf(1)) ? { code: "EIO" } : undefined;
  await assert.rejects(disk.open(), /EIO/);
  disk.kill();
  const opened = await disk.open();
  assert.equal(opened.logs[0] && (await entriesOf(opened.logs[0].log)).length, LAST);
});
