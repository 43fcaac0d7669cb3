/** A data folder gets format 2 before it contains anything that commit 3cdeabf would take for damage, and keeps it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeId } from "../../../src/base/ids.ts";
import { silentLogger } from "../../../src/base/ports.ts";
import { encodeCheckedJson } from "../../../src/core/storage/checked-json.ts";
import { type DataFolder, openDataFolder } from "../../../src/core/storage/data-folder.ts";
import { readIdentity, readIdentityCopy } from "../../../src/core/storage/identity.ts";
import { FaultyFiles } from "../../support/faulty-files.ts";
import { frames, makerOf } from "../../support/frames.ts";
import { entriesOf, turnsUntil } from "../../support/journal-disk.ts";
import { MemoryStore } from "../../support/memory-store.ts";
import { openTestLog } from "../../support/storage-log.ts";

const FOLDER = "/data";
const NODE = nodeId(1);

/** The database of a disk. Its writes count as calls, so that the process can die at each of them. */
class DyingStore extends MemoryStore {
  files = new FaultyFiles();

  override async put(key: string, value: Buffer): Promise<void> {
    this.files.calls += 1;
    if (this.files.calls > this.files.diesAfter) await new Promise(() => undefined);
    await super.put(key, value);
  }
}

function open(files: FaultyFiles, store: DyingStore): Promise<DataFolder> {
  store.files = files;
  const random = { uuid: () => "incarnation", below: () => 0 };
  return openDataFolder({
    files,
    openStore: async () => store,
    folder: FOLDER,
    nodeId: NODE,
    pid: 1,
    random,
    logger: silentLogger,
  });
}

/** Returns the formats in the identity file and in its copy. */
async function formatsOf(files: FaultyFiles, store: DyingStore): Promise<unknown[]> {
  const file = await readIdentity(files, FOLDER, NODE);
  return [
    typeof file === "object" ? file.formatVersion : file,
    (await readIdentityCopy(store, FOLDER, NODE))?.formatVersion,
  ];
}

test("a new folder has format 1, and a raised one has format 2 for good", async () => {
  const files = new FaultyFiles();
  const store = new DyingStore();
  const folder = await open(files, store);
  assert.deepEqual(await formatsOf(files, store), [1, 1]);
  await Promise.all([folder.raiseFormat(2), folder.joinCluster("a"), folder.raiseFormat(2)]);
  const { calls } = files;
  await folder.raiseFormat(1);
  await folder.raiseFormat(2);
  assert.equal(files.calls, calls, "nothing is written again");
  assert.deepEqual(await formatsOf(files, store), [2, 2]);
  const again = await open(files.restart(), store);
  assert.deepEqual(again.identity, { formatVersion: 2, nodeId: 1, incarnation: "incarnation", clusterId: "a" });
});

test("a process that ends while it raises the format leaves the old one or the new one, in the file and in its copy", async () => {
  const found = new Set<string>();
  for (let diesAfter = 0; diesAfter < 12; diesAfter++) {
    for (let chance = 0; chance < 4; chance++) {
      const files = new FaultyFiles();
      const store = new DyingStore();
      const folder = await open(files, store);
      files.diesAfter = files.calls + diesAfter;
      let isRaised = false;
      folder.raiseFormat(2).then(
        () => {
          isRaised = true;
        },
        () => undefined,
      );
      await turnsUntil(() => isRaised || files.calls > files.diesAfter);
      const next = files.crash((bound) => chance % bound);
      const left = await formatsOf(next, store);
      const { identity } = await open(next, store);
      assert.equal(identity.formatVersion, isRaised || left.includes(2) ? 2 : 1);
      assert.deepEqual(await formatsOf(next, store), [identity.formatVersion, identity.formatVersion]);
      found.add(`${left}${isRaised ? " raised" : ""}`);
    }
  }
  assert.deepEqual([...found].sort(), ["1,1", "2,1", "2,2 raised"]);
});

test("the higher format counts when the identity file is lost, damaged or outdated", async () => {
  const old = encodeCheckedJson({ formatVersion: 1, nodeId: 1, incarnation: "incarnation" });
  for (const change of ["lost", Buffer.from("damaged"), old] as const) {
    const files = new FaultyFiles();
    const store = new DyingStore();
    await (await open(files, store)).raiseFormat(2);
    if (change === "lost") files.lose(`${FOLDER}/identity`);
    else files.damage(`${FOLDER}/identity`, () => change);
    const next = files.restart();
    assert.equal((await open(next, store)).identity.formatVersion, 2);
    assert.deepEqual(await formatsOf(next, store), [2, 2]);
  }
});

test("a log writes frames of version 1 at once, and frames of version 2 only when the data folder has format 2", async () => {
  const files = new FaultyFiles();
  const requests: (() => void)[] = [];
  const raiseDataFormat = (): Promise<void> => new Promise((resolve) => requests.push(resolve));
  const { log, settled } = await openTestLog({ files, raiseDataFormat });
  log.append(frames(1, 2));
  await settled();
  const mixed = makerOf("mixed").frames(3, 6);
  log.append(mixed);
  await turnsUntil(() => requests.length > 0);
  const { calls } = files;
  for (let turn = 0; turn < 20; turn++) await new Promise((resolve) => setImmediate(resolve));
  assert.deepEqual([files.calls, log.syncedIndex], [calls, 2]);
  requests[0]?.();
  await settled();
  log.append(makerOf("mixed").frames(7, 9));
  await settled();
  assert.equal(requests.length, 1, "the log asks for format 2 once");
  assert.deepEqual(await entriesOf(log), [...frames(1, 2), ...mixed, ...makerOf("mixed").frames(7, 9)]);
});
