import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import os from "node:os";
import { test } from "node:test";
import { withLock } from "../../../src/cli/backup/with-lock.js";
import { MemoryStore } from "./memory-store.js";

const run = (store: MemoryStore): Promise<string> => withLock(store, "a test", async () => "ran");
const lockOf = (host: string, pid: number): Buffer => Buffer.from(JSON.stringify({ what: "quire backup prune", host, pid }));

test("of commands that begin together, at most one runs, and none leaves its lock behind", async () => {
  const store = new MemoryStore();
  const outcomes = await Promise.allSettled([run(store), run(store), run(store)]);
  assert.ok(outcomes.filter(({ status }) => status === "fulfilled").length <= 1);
  await withLock(store, "the first", () => assert.rejects(run(store), { reason: "BACKUP_IN_PROGRESS", message: /^the first \(process \d+ on / }));
  assert.equal(store.files.size, 0);
});

test("the lock of another machine counts for five minutes by the clock of the store", async () => {
  const store = new MemoryStore();
  await store.put("locks/other.json", lockOf("elsewhere", 1));
  store.nowMs = 299_000;
  await assert.rejects(run(store), { reason: "BACKUP_IN_PROGRESS" });
  store.nowMs = 301_000;
  assert.equal(await run(store), "ran");
});

test("the lock of a process that has ended on this machine does not count", async () => {
  const store = new MemoryStore();
  await store.put("locks/dead.json", lockOf(os.hostname(), spawnSync(process.execPath, ["--version"]).pid));
  assert.equal(await run(store), "ran");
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
