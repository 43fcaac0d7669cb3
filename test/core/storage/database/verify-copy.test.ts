import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { QuireError } from "../../../../src/base/errors.ts";
import type { Database, Databases } from "../../../../src/core/storage/database/database.ts";
import { type LevelStore, openStoreIn } from "../../../../src/core/storage/database/level-store.ts";

const COPIES = ["db", "db-copy"] as const;
const KEYS = Array.from({ length: 2500 }, (_, at) => `key-${at}`);

interface Folder {
  readonly values: Map<string, Buffer>;
  openings: number;
  writeFailure?: Error;
}

/** Databases in memory. Each write and removal uses up one of `changesLeft`; without any, the process is dead. */
class Disk implements Databases {
  readonly folders = new Map<string, Folder>();
  readonly messages: string[] = [];
  changesLeft = Number.POSITIVE_INFINITY;

  openings = async (path: string): Promise<number> => this.folders.get(path)?.openings ?? 0;

  open = async (path: string): Promise<Database> => {
    // A new database can have a higher number than the one that it replaces.
    const folder: Folder = this.folders.getOrInsertComputed(path, () => ({
      values: new Map(),
      openings: 100 * this.messages.length,
    }));
    folder.openings += 1;
    return {
      get: async (key) => folder.values.get(key),
      batch: async (changes) => {
        await this.#change();
        if (folder.writeFailure) throw folder.writeFailure;
        for (const change of changes)
          change.type === "put" ? folder.values.set(change.key, change.value) : folder.values.delete(change.key);
      },
      async *entries(prefix) {
        yield* [...folder.values].filter(([key]) => key.startsWith(prefix));
      },
      close: async () => undefined,
    };
  };

  remove = async (path: string): Promise<void> => {
    await this.#change();
    this.folders.delete(path);
  };

  folder(path: string): Folder {
    return this.folders.get(path) ?? assert.fail(`${path} is missing`);
  }

  openStore(): Promise<LevelStore> {
    return openStoreIn(this)("db", (message) => this.messages.push(message));
  }

  async #change(): Promise<void> {
    await setImmediate();
    if (this.changesLeft-- <= 0) throw new Error("the process has ended");
  }
}

async function filled(): Promise<{ disk: Disk; store: LevelStore }> {
  const disk = new Disk();
  const store = await disk.openStore();
  await Promise.all(KEYS.map((key) => store.put(key, Buffer.from(key))));
  return { disk, store };
}

async function countRepairs(store: LevelStore): Promise<number> {
  let repairs = 0;
  for await (const { isRepaired } of store.verify()) repairs += Number(isRepaired);
  return repairs;
}

const readAll = async (store: LevelStore): Promise<string[]> =>
  (await Promise.all(KEYS.map((key) => store.get(key)))).map(String);

test("a verification reads both copies in steps, and writes between the steps are not taken for damage", async () => {
  const { disk, store } = await filled();
  let steps = 0;
  for await (const { bytes, isRepaired } of store.verify()) {
    assert.ok(bytes > 0 && !isRepaired);
    await store.put(`key-${steps++}`, Buffer.from("changed"));
  }
  assert.deepEqual([steps, disk.messages], [6, []]);
});

for (const copy of COPIES) {
  test(`a verification restores ${copy} while writes continue`, async () => {
    const { disk, store } = await filled();
    disk.folder(copy).values.delete("value/key-7");
    let isVerified = false;
    const repairs = countRepairs(store).finally(() => (isVerified = true));
    let writes = 0;
    // The last keys change before the repair reaches them.
    while (!isVerified) await store.put(`key-${KEYS.length - ++writes}`, Buffer.from("changed"));
    assert.equal(await repairs, 1);
    assert.ok(writes > 3);
    assert.deepEqual(disk.folder("db").values, disk.folder("db-copy").values);
    assert.match(disk.messages.join("\n"), new RegExp(`^the database in ${copy} is damaged .*\n.* has been restored`));
    assert.equal(await countRepairs(store), 0);
  });

  test(`a write succeeds although it finds ${copy} damaged, and the copy is restored`, async () => {
    const { disk, store } = await filled();
    disk.folder(copy).writeFailure = new QuireError("LOG_CORRUPT", "a table is cut");
    await store.put("new", Buffer.from("1"));
    assert.equal(await countRepairs(store), 0);
    assert.deepEqual(disk.folder("db").values, disk.folder("db-copy").values);
    assert.match(disk.messages[0] ?? "", /a table is cut/);
  });

  test(`a process that ends at any step of the repair of ${copy} loses nothing`, async () => {
    for (let changes = 0, isRepaired = false; !isRepaired; changes++) {
      const { disk, store } = await filled();
      disk.folder(copy).values.delete("value/key-7");
      disk.changesLeft = changes;
      isRepaired = await countRepairs(store).then(Boolean, () => false);
      disk.changesLeft = Number.POSITIVE_INFINITY;
      assert.deepEqual(await readAll(await disk.openStore()), KEYS, `after ${changes} changes`);
    }
  });
}

test("a failing disk fails the write, and is not taken for damage", async () => {
  const { disk, store } = await filled();
  disk.folder("db").writeFailure = new Error("No space left on device");
  await assert.rejects(store.put("new", Buffer.from("1")), /No space/);
  assert.deepEqual(disk.messages, []);
});

test("two damaged copies are both kept, because each has the values that the other one has lost", async () => {
  const { disk, store } = await filled();
  disk.folder("db").values.delete("value/key-7");
  disk.folder("db-copy").values.delete("value/key-8");
  await assert.rejects(countRepairs(store), { reason: "LOG_CORRUPT", message: /both copies/ });
  assert.deepEqual(await readAll(store), KEYS);
});
