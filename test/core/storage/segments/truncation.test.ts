import assert from "node:assert/strict";
import { test } from "node:test";
import { logIndex, offset, term } from "../../../../src/base/ids.ts";
import { FRAME_MAGIC } from "../../../../src/base/records/frame-codec.ts";
import { FaultyFiles } from "../../../support/faulty-files.ts";
import { frames } from "../../../support/frames.ts";
import { openTestLog } from "../../../support/storage-log.ts";

test("truncated entries are removed from the file before anything newer is on disk, so that old bytes are never taken for damage", async () => {
  const files = new FaultyFiles();
  const { log, settled } = await openTestLog({ files, settings: { segmentBytes: 1_000_000 }, isNew: true });
  log.append(frames(1, 10, { term: 1, bodyBytes: 100 }));
  await settled();
  log.truncate(logIndex(5));
  log.append(frames(5, 5, { term: 2, bodyBytes: 10 }));
  await settled();
  const after = files.crash(() => 0);
  const segment = await after.readAll(after.paths().find((path) => path.endsWith(".log")) ?? "");
  assert.equal(segment?.toString("latin1").split(FRAME_MAGIC.toString("latin1")).length, 1 + 5);
  const reopened = await openTestLog({ files: after, isNew: false });
  assert.deepEqual([reopened.log.lastIndex, reopened.log.termAt(logIndex(5)), reopened.log.doubt], [5, 2, undefined]);
  await reopened.log.close();
  await log.close();
});

test("a segment may be dropped before a truncation has shortened its file, and the log continues", async () => {
  for (const isBusy of [false, true]) {
    const { log, settled, failures } = await openTestLog({
      files: new FaultyFiles(),
      settings: { segmentBytes: 3_100 },
    });
    log.append(frames(1, 12, { term: 1, bodyBytes: 200 }));
    await settled();
    const boundary = log.segments()[0]?.last.index ?? 0;
    if (isBusy) {
      log.append(frames(13, 13, { term: 1, bodyBytes: 200 }));
      await new Promise(setImmediate);
    }
    log.truncate(logIndex(boundary + 1));
    log.append(frames(boundary + 1, boundary + 2, { term: 2, bodyBytes: 200 }));
    const start = await log.dropThrough(logIndex(boundary));
    await settled();
    assert.deepEqual([start.index, failures, log.syncedIndex], [boundary, [], boundary + 2]);
    await log.close();
  }
});

test("an offset index that a read rebuilds before the file is shortened is not used for the new entries", async () => {
  const files = new FaultyFiles();
  const { log, settled, damages } = await openTestLog({ files, settings: { segmentBytes: 500_000 }, cacheBytes: 8e6 });
  const readFromDisk = (index: number) => {
    log.release(logIndex(index));
    return log.read(logIndex(index), logIndex(index), 0);
  };
  log.append(frames(1, 9, { term: 1, bodyBytes: 70_000 }));
  await settled();
  const remove = files.remove.bind(files);
  files.remove = async (path) => {
    await remove(path);
    if (path.endsWith("01.index")) await readFromDisk(1);
  };
  log.truncate(logIndex(2));
  const newer = frames(2, 6, { term: 2, bodyBytes: 60_000 });
  log.append(newer);
  await settled();
  const [last] = await readFromDisk(6);
  assert.deepEqual([last?.body, damages], [newer.at(-1)?.body, []]);
  await log.close();
});

for (const removal of ["truncation", "reset"] as const) {
  test(`a checkpoint between a ${removal} and the end of a write does not make the removed entries look like damage`, async () => {
    const files = new FaultyFiles();
    const { log, settled } = await openTestLog({ files, isNew: false, settings: { segmentBytes: 1_300 } });
    log.append(frames(1, 10));
    await settled();
    const isWriting = new Promise<void>((resolve) => {
      files.hangs = (operation, path) => {
        const isHanging = operation === "sync" && path.endsWith(".log");
        if (isHanging) resolve();
        return isHanging;
      };
    });
    log.append(frames(11, 11, { bodyBytes: removal === "reset" ? 500 : 10 }));
    await isWriting;
    if (removal === "truncation") log.truncate(logIndex(8));
    else log.reset({ index: logIndex(7), term: term(2) }, offset(7)).catch(assert.fail);
    await log.clearDoubt();
    const again = await openTestLog({ files: files.restart(), isNew: false });
    assert.deepEqual([again.log.lastIndex, again.log.doubt], [7, undefined]);
  });
}
