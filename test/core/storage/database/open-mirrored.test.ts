import assert from "node:assert/strict";
import { cp, mkdir, mkdtemp, rename, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { Level } from "level";
import { replicaSetId, term } from "../../../../src/base/ids.ts";
import { encodeValue } from "../../../../src/core/storage/database/database-content.ts";
import { levelDatabases } from "../../../../src/core/storage/database/level-database.ts";
import { openLevelStore, openStoreIn } from "../../../../src/core/storage/database/level-store.ts";
import type { Note } from "../../../../src/core/storage/database/note.ts";
import { type Finding, rightCopy } from "../../../../src/core/storage/database/open-mirrored.ts";

const folder = await mkdtemp(join(tmpdir(), "quire-mirror-"));
after(() => rm(folder, { recursive: true }));
let count = 0;
const fresh = (): string => join(folder, String(count++));
const SETS = [1, 2, 3].map(replicaSetId);

const whole = (sequence: number, openings: Note["openings"] = 5): Finding => ({
  isReadable: true,
  isWhole: true,
  note: { sequence, sum: 0, openings },
});
const falsified = (openings: number): Finding => ({ ...whole(9, openings), isWhole: false });
const unreadable: Finding = { isReadable: false, isWhole: false, note: undefined };
const empty: Finding = { isReadable: true, isWhole: false, note: undefined };

test("the copy with the last written values is chosen, and neither if both may be outdated", () => {
  const rows: [first: Finding, second: Finding, openings: number, right: ReturnType<typeof rightCopy>][] = [
    [whole(7), whole(7), 5, "first"],
    [whole(6), whole(7), 5, "second"],
    [whole(6), unreadable, 5, "first"],
    [whole(6), whole(6, "lost"), 5, "first"],
    [falsified(5), whole(7), 5, "second"],
    [unreadable, whole(7), 5, "second"],
    [empty, whole(7, "lost"), 2, "second"],
    // Commit 3cdeabf has written to the first copy since.
    [falsified(5), whole(7), 6, "first"],
    [falsified(5), unreadable, 6, "first"],
    [unreadable, whole(7), 6, undefined],
    // A new folder, or one that only commit 3cdeabf has used.
    [empty, empty, 0, "first"],
    [empty, empty, 4, "first"],
    [falsified(5), whole(7, "opening"), 6, undefined],
    [falsified(5), unreadable, 5, undefined],
    [unreadable, unreadable, 5, undefined],
  ];
  for (const [first, second, openings, right] of rows)
    assert.equal(rightCopy(first, second, openings), right, JSON.stringify({ first, second, openings }));
});

/** Saves a term for every replica set and closes the store. */
async function saveTerms(path: string, value: number): Promise<void> {
  const store = await openLevelStore(path);
  for (const id of SETS) await store.saveHardState(id, { term: term(value), votedFor: null });
  await store.close();
}

async function readTerms(path: string, found: string[] = []): Promise<number[]> {
  const store = await openLevelStore(path, (what) => found.push(what));
  const terms = await Promise.all(SETS.map(async (id) => (await store.hardState(id)).term));
  await store.close();
  return terms;
}

/** Opens the store after its first copy has lost an entry without a sign of damage. */
const openWithLostEntry = openStoreIn({
  ...levelDatabases,
  open: async (copy) => {
    const database = await levelDatabases.open(copy);
    if (!copy.endsWith("-copy"))
      await database.batch([{ type: "del", key: "hard-state/0000000000000002" }], { sync: true });
    return database;
  },
});

test("a copy that has lost an entry, although its database reports no damage, is restored from the other copy", async () => {
  const path = fresh();
  await saveTerms(path, 3);
  await (await openWithLostEntry(path)).close();
  assert.deepEqual(await readTerms(path), [3, 3, 3]);
});

test("a copy that has missed the last batch gets it at the next start", async () => {
  const path = fresh();
  await saveTerms(path, 3);
  const store = await openLevelStore(path);
  await cp(`${path}-copy`, `${path}-earlier`, { recursive: true });
  await store.saveHardState(replicaSetId(2), { term: term(4), votedFor: null });
  await store.close();
  await rm(`${path}-copy`, { recursive: true });
  await rename(`${path}-earlier`, `${path}-copy`);
  const damage: string[] = [];
  for (let start = 0; start < 2; start++) assert.deepEqual(await readTerms(path, damage), [3, 4, 3]);
  assert.deepEqual(damage, []);
});

test("two damaged copies are refused at every start", async () => {
  const path = fresh();
  await saveTerms(path, 3);
  await rm(join(`${path}-copy`, "CURRENT"));
  await assert.rejects(openWithLostEntry(path), { reason: "LOG_CORRUPT" });
  for (let start = 2; start < 4; start++)
    await assert.rejects(readTerms(path), { reason: "LOG_CORRUPT" }, `start ${start}`);
});

test("changes that commit 3cdeabf makes in between are kept", async () => {
  const path = fresh();
  await saveTerms(path, 3);
  // Commit 3cdeabf uses only this copy.
  const released = new Level<string, Buffer>(path, { valueEncoding: "buffer" });
  await released.put("hard-state/0000000000000002", encodeValue(Buffer.from('{"term":8,"votedFor":1}')), {
    sync: true,
  });
  await released.close();
  const found: string[] = [];
  assert.deepEqual([await readTerms(path, found), found], [[3, 8, 3], []]);
  await saveTerms(path, 9);
  await rm(join(path, "CURRENT"));
  assert.deepEqual(await readTerms(path, found), [9, 9, 9]);
  assert.match(found.join(), /restored from its other copy/);
});

/** Uses the folder like commit 3cdeabf, which knows only this copy. */
async function saveByFirstRelease(released: Level<string, Buffer>, value: number): Promise<void> {
  for (const id of SETS) {
    await released.put(
      `hard-state/${String(id).padStart(16, "0")}`,
      encodeValue(Buffer.from(JSON.stringify({ term: value, votedFor: null }))),
      { sync: true },
    );
  }
}
const openByFirstRelease = (path: string): Level<string, Buffer> =>
  new Level<string, Buffer>(path, { valueEncoding: "buffer" });

test("changes by commit 3cdeabf are kept when it opened the folder just before this release tried to", async () => {
  const path = fresh();
  await saveTerms(path, 3);
  const released = openByFirstRelease(path);
  const open = openStoreIn({
    ...levelDatabases,
    open: async (copy) => {
      if (copy === path) await released.open();
      return levelDatabases.open(copy);
    },
  });
  await assert.rejects(open(path), { reason: "DATA_FOLDER_IN_USE" });
  await saveByFirstRelease(released, 8);
  await released.close();
  assert.deepEqual(await readTerms(path), [8, 8, 8]);
});

test("commit 3cdeabf can use its folder again, whichever writes of this release's first openings are missing", async () => {
  /** Opens the store and lets one write fail. */
  const openWithout = async (path: string, missing: number): Promise<void> => {
    let writes = 0;
    const open = openStoreIn({
      ...levelDatabases,
      open: async (copy) => {
        const database = await levelDatabases.open(copy);
        const batch = database.batch.bind(database);
        database.batch = (...batched) =>
          writes++ === missing ? Promise.reject(new Error("the process ended")) : batch(...batched);
        return database;
      },
    });
    await open(path).then(
      (store) => store.close(),
      () => undefined,
    );
  };
  for (const [first, second] of [1, 2].flatMap((one) => [1, 2, 3].map((other) => [one, other] as const))) {
    const path = fresh();
    const before = openByFirstRelease(path);
    await saveByFirstRelease(before, 3);
    await before.close();
    await openWithout(path, first);
    await openWithout(path, second);
    const after = openByFirstRelease(path);
    assert.equal(
      (await after.keys({ gte: "hard-state/", lt: "hard-state0" }).all()).length,
      SETS.length,
      `without writes ${first} and ${second}`,
    );
    await after.close();
  }
});

test("a folder is usable after a process has ended during the creation of the database", async () => {
  const path = fresh();
  await mkdir(path);
  await writeFile(join(path, "MANIFEST-000001"), "");
  await saveTerms(path, 3);
  assert.deepEqual(await readTerms(path), [3, 3, 3]);
});

test("a database with two damaged copies is refused with an error that names the remedy", async () => {
  const path = fresh();
  await saveTerms(path, 3);
  for (const copy of [path, `${path}-copy`]) await rm(join(copy, "CURRENT"));
  await assert.rejects(openLevelStore(path), {
    reason: "LOG_CORRUPT",
    message: /remove this broker's data folder and restart the broker/,
  });
});
