import assert from "node:assert/strict";
import { mkdtemp, open, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { levelCalls } from "../../../../src/core/storage/database/level/level-calls.ts";

test("on macOS a write is followed by a sync of Node, which flushes the drive's cache, and fails with it", async (t) => {
  const folder = await mkdtemp(join(tmpdir(), "quire-level-"));
  const { platform } = process;
  const pretend = (value: string) => Object.defineProperty(process, "platform", { value });
  t.after(async () => {
    pretend(platform);
    await levelCalls.close();
    await rm(folder, { recursive: true });
  });
  await levelCalls.open(folder);
  const handle = await open(folder);
  await handle.close();
  const storedAtSync: string[] = [];
  const sync = t.mock.method(Object.getPrototypeOf(handle), "sync", async () => {
    storedAtSync.push(String(await levelCalls.getMany(["vote"])));
  });
  const vote = (value: string) => levelCalls.batch([{ type: "put", key: "vote", value: Buffer.from(value) }]);

  pretend("linux");
  await vote("1");
  pretend("darwin");
  await vote("2");
  assert.deepEqual(storedAtSync, ["2"]);

  sync.mock.mockImplementation(() => Promise.reject(new Error("the drive is gone")));
  await assert.rejects(vote("3"), /the drive is gone/);
});
