import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeId } from "../../../src/base/ids.ts";
import { silentLogger } from "../../../src/base/ports.ts";
import { encodeCheckedJson } from "../../../src/core/storage/checked-json.ts";
import { type DataFolder, openDataFolder } from "../../../src/core/storage/data-folder.ts";
import { makeLastingPath } from "../../../src/core/storage/files.ts";
import { readIdentity, readIdentityCopy, writeIdentity } from "../../../src/core/storage/identity.ts";
import { FaultyFiles } from "../../support/faulty-files.ts";
import { turnsUntil } from "../../support/journal-disk.ts";
import { MemoryStore } from "../../support/memory-store.ts";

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

/** Opens a folder that has only the identity file of release 0.1.0. */
async function openOld(files: FaultyFiles, store: DyingStore): Promise<DataFolder> {
  await makeLastingPath(files, FOLDER);
  await writeIdentity(files, FOLDER, { formatVersion: 1, nodeId: NODE, incarnation: "incarnation" });
  return await open(files, store);
}

test("a folder of format 1 gets format 2 when it is opened, and format 3 for good when it is raised", async () => {
  const files = new FaultyFiles();
  const store = new DyingStore();
  const folder = await openOld(files, store);
  assert.deepEqual(await formatsOf(files, store), [2, 2]);
  await Promise.all([folder.markUpgraded("a"), folder.joinCluster("a"), folder.markUpgraded("a")]);
  const { calls } = files;
  await folder.markUpgraded("a");
  assert.equal(files.calls, calls, "nothing is written again");
  assert.deepEqual(await formatsOf(files, store), [3, 3]);
  const again = await open(files.restart(), store);
  assert.deepEqual(again.identity, {
    formatVersion: 3,
    nodeId: 1,
    incarnation: "incarnation",
    clusterId: "a",
    upgradedCluster: "a",
  });
});

test("a process that ends while it raises the format leaves the old one or the new one, in the file and in its copy", async () => {
  const found = new Set<string>();
  for (let diesAfter = 0; diesAfter < 12; diesAfter++) {
    for (let chance = 0; chance < 4; chance++) {
      const files = new FaultyFiles();
      const store = new DyingStore();
      const folder = await openOld(files, store);
      files.diesAfter = files.calls + diesAfter;
      let isRaised = false;
      folder.markUpgraded("a").then(
        () => {
          isRaised = true;
        },
        () => undefined,
      );
      await turnsUntil(() => isRaised || files.calls > files.diesAfter);
      const next = files.crash((bound) => chance % bound);
      const left = await formatsOf(next, store);
      const { identity } = await open(next, store);
      assert.equal(identity.formatVersion, isRaised || left.includes(3) ? 3 : 2);
      assert.deepEqual(await formatsOf(next, store), [identity.formatVersion, identity.formatVersion]);
      found.add(`${left}${isRaised ? " raised" : ""}`);
    }
  }
  assert.deepEqual([...found].sort(), ["2,2", "3,2", "3,3 raised"]);
});

test("the higher format counts when the identity file is lost, damaged or outdated", async () => {
  const old = encodeCheckedJson({ formatVersion: 1, nodeId: 1, incarnation: "incarnation" });
  for (const change of ["lost", Buffer.from("damaged"), old] as const) {
    const files = new FaultyFiles();
    const store = new DyingStore();
    await (await openOld(files, store)).markUpgraded("a");
    if (change === "lost") files.lose(`${FOLDER}/identity`);
    else files.damage(`${FOLDER}/identity`, () => change);
    const next = files.restart();
    assert.equal((await open(next, store)).identity.formatVersion, 3);
    assert.deepEqual(await formatsOf(next, store), [3, 3]);
  }
});
