import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { withLock } from "../../../src/tools/backup/with-lock.ts";
import { MemoryStore } from "../../core/object-store/memory-store.ts";

const run = (store: MemoryStore): Promise<string> => withLock(store, "a test", async () => "ran");
const { pid: endedPid } = spawnSync(process.execPath, ["--version"]);

/** Returns a store with the lock of a process that has ended here, with some of its fields changed. */
async function lockedStore(changes: object): Promise<MemoryStore> {
  const store = new MemoryStore();
  const own = await withLock(store, "quire backup prune", async () =>
    JSON.parse(String([...store.files.values()][0]?.content)),
  );
  await store.put("locks/other.json", Buffer.from(JSON.stringify({ ...own, pid: endedPid, ...changes })));
  return store;
}

test("of commands that begin together, at most one runs, and none leaves its lock behind", async () => {
  const store = new MemoryStore();
  const outcomes = await Promise.allSettled([run(store), run(store), run(store)]);
  assert.ok(outcomes.filter(({ status }) => status === "fulfilled").length <= 1);
  await withLock(store, "the first", () =>
    assert.rejects(run(store), { reason: "BACKUP_IN_PROGRESS", message: /^the first \(process \d+ on / }),
  );
  assert.equal(store.files.size, 0);
});

test("the lock of another machine counts for five minutes by the clock of the store", async () => {
  const store = await lockedStore({ host: "elsewhere" });
  store.nowMs = 299_000;
  await assert.rejects(run(store), { reason: "BACKUP_IN_PROGRESS" });
  store.nowMs = 301_000;
  assert.equal(await run(store), "ran");
});

test("the lock of a process that has ended on this machine does not count", async () => {
  assert.equal(await run(await lockedStore({})), "ran");
});

test("the lock of a container with the same host name counts, although its process cannot be seen", async () => {
  await assert.rejects(run(await lockedStore({ pidSpace: "another" })), { reason: "BACKUP_IN_PROGRESS" });
});

test("a command that was suspended for minutes does not go on", async (context) => {
  await withLock(new MemoryStore(), "a test", async (check) => {
    check();
    context.mock.method(
      Date,
      "now",
      (
        (nowMs) => () =>
          nowMs + 151_000
      )(Date.now()),
    );
    assert.throws(check, { message: /was not renewed/ });
  });
});
