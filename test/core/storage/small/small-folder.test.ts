import assert from "node:assert/strict";
import { test } from "node:test";
import { KIB } from "../../../../src/base/limits.ts";
import { writeFile } from "../../../../src/core/storage/files.ts";
import { SharedFolder } from "../../../../src/core/storage/shared-folder.ts";
import { SmallLogs } from "../../../../src/core/storage/small/small-logs.ts";
import { FaultyFiles } from "../../../support/faulty-files.ts";
import { MemoryStore } from "../../../support/memory-store.ts";

const LOGS = "/data/logs";
const PATH = `${LOGS}/1-1`;

/** Creates a small folder with the saved file `a`. */
async function begin() {
  const [disk, store] = [new FaultyFiles(), new MemoryStore()];
  const logsFolder = new SharedFolder(disk, LOGS);
  const files = new SmallLogs({ files: disk, folder: LOGS, logsFolder, store, logBytesMax: KIB });
  await files.find("1-1");
  const folder = (await files.create("1-1")) ?? assert.fail();
  await writeFile(files, `${PATH}/a`, Buffer.from("a"), { sync: true });
  await files.syncFolder(PATH);
  return { disk, store, files, folder };
}

test("a move removes the files of an interrupted one", async () => {
  const { disk, folder } = await begin();
  await disk.makeFolder(PATH);
  await writeFile(disk, `${PATH}/dropped`, Buffer.from("old"), { sync: true });
  await folder.moveOut();
  assert.deepEqual(await disk.list(PATH), ["a"]);
});

test("a file that is renamed at any moment of a move has its new name on the disk", async () => {
  for (let turns = 0, wasMoving = true; wasMoving; turns++) {
    const { disk, files, folder } = await begin();
    const move = folder.moveOut();
    for (let turn = 0; turn < turns; turn++) await new Promise(setImmediate);
    wasMoving = folder.moving !== undefined;
    await Promise.all([files.rename(`${PATH}/a`, `${PATH}/b`), move]);
    assert.deepEqual(await disk.list(PATH), ["b"], `after ${turns} turns`);
  }
});

test("a folder saves nothing after a failed write of the database, because it writes only changed pages", async (t) => {
  const { store, files } = await begin();
  const saves = t.mock.method(store, "saveLogPages");
  saves.mock.mockImplementationOnce(() => Promise.reject(new Error("the disk is full")));
  for (const text of ["b", "c"])
    await assert.rejects(writeFile(files, `${PATH}/a`, Buffer.from(text), { sync: true }), /the disk is full/);
  assert.equal(saves.mock.callCount(), 1);
});
