import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import type { Database } from "../../../../src/core/storage/database/database.ts";
import { DatabaseContent } from "../../../../src/core/storage/database/database-content.ts";
import { MirroredDatabase } from "../../../../src/core/storage/database/mirrored-database.ts";

/** A database in memory with asynchronous batches. `delay` delays the answers to reads. */
function inMemory(delay: () => Promise<void> = async () => undefined): Database {
  const values = new Map<string, Buffer>();
  return {
    async get(key) {
      const value = values.get(key);
      await delay();
      return value;
    },
    async batch(changes) {
      await setImmediate();
      for (const change of changes)
        change.type === "put" ? values.set(change.key, change.value) : values.delete(change.key);
    },
    async *entries(prefix) {
      yield* [...values].filter(([key]) => key.startsWith(prefix));
    },
    close: async () => undefined,
  };
}

const mirrored = (first: Database, found: string[]): MirroredDatabase =>
  new MirroredDatabase({
    databases: { openings: async () => 1, open: async () => inMemory(), remove: async () => undefined },
    copies: [
      { folder: "db", database: first },
      { folder: "db-copy", database: inMemory() },
    ],
    content: new DatabaseContent(),
    note: { sequence: 0, sum: 0, openings: 1 },
    onDamaged: (at) => found.push(at),
  });

const put = (value: string) => [{ type: "put", key: "value/a", value: [Buffer.from(value)] }] as const;

test("a value that changes during a read does not count as damaged", async () => {
  const found: string[] = [];
  let writing = Promise.resolve();
  const database = mirrored(
    inMemory(() => writing),
    found,
  );
  await database.batch(put("old"));
  writing = database.batch(put("new"));
  assert.equal(String(await database.get("value/a")), "new");
  assert.deepEqual(found, []);
});

test("a value that one copy has lost is read from the other one, also during uninterrupted batches", async () => {
  const found: string[] = [];
  const first = inMemory();
  const database = mirrored(first, found);
  await database.batch(put("kept"));
  await first.batch([{ type: "del", key: "value/a" }], { sync: true });
  first.entries = () => assert.fail("a block cannot be read");
  let batches = 0;
  const reading = Promise.all([database.get("value/a"), database.entries("value/")]);
  let isRead = false;
  void reading.then(() => (isRead = true));
  while (!isRead && batches < 100) {
    batches += 1;
    await database.batch([]);
  }
  assert.deepEqual([String((await reading)[0]), String((await reading)[1])], ["kept", "value/a,kept"]);
  assert.ok(batches < 100, "the read did not wait for the last batch");
  assert.match(found[0] ?? "", /^the database in db is damaged/);
});

test("the keys below a prefix are known without a read", async () => {
  const first = inMemory();
  const database = mirrored(first, []);
  const value = [Buffer.from("v")];
  await database.batch(["a/1/x", "a/1/y", "a/10/x", "a/1"].map((key) => ({ type: "put", key, value })));
  await database.batch([{ type: "del", key: "a/1/x" }]);
  first.entries = () => assert.fail("the disk is read");
  assert.deepEqual([database.keys("a/1/"), database.keys("a/"), database.keys("b/")], [["a/1/y"], ["a/1"], []]);
});

test("values that are read by their keys are those of one moment, and a lost one comes from the other copy", async () => {
  const found: string[] = [];
  let writing = Promise.resolve();
  const first = inMemory(() => writing);
  const database = mirrored(first, found);
  const keysRead = (): Promise<string[]> => database.collect("value/", (keys: string[], [key]) => keys.push(key));
  await database.batch(put("old"));
  writing = database.batch([{ type: "put", key: "value/0", value: [Buffer.from("new")] }]);
  assert.deepEqual([await keysRead(), found], [["value/0", "value/a"], []]);
  await first.batch([{ type: "del", key: "value/a" }], { sync: true });
  assert.deepEqual(await keysRead(), ["value/0", "value/a"]);
  await database.batch([]);
  assert.match(
    found[0] ?? "",
    /^the database in db is damaged \(it does not return the last written value of value\/\)/,
  );
});
