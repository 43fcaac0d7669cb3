import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { test } from "node:test";
import { crc32 } from "../../../../src/base/algorithms/crc32.ts";
import { QuireError } from "../../../../src/base/errors.ts";
import { systemClock } from "../../../../src/base/system-ports.ts";
import { nodeFiles } from "../../../../src/core/storage/disk/node-files.ts";
import { RetryingFiles } from "../../../../src/core/storage/disk/retrying-files.ts";
import type { Files, OpenFile } from "../../../../src/core/storage/files.ts";
import { PendingCalls } from "../../../../src/core/storage/health/pending-calls.ts";
import { watchFiles } from "../../../../src/core/storage/health/watched-ports.ts";
import { UncachedFile } from "../../../../src/core/storage/segments/uncached-file.ts";

const BYTES = Buffer.from(Array.from({ length: 300_000 }, (_, at) => at % 251));
const pace = async (): Promise<void> => undefined;

function hasDirectReads(file: string): boolean {
  try {
    fs.closeSync(fs.openSync(file, fs.constants.O_RDONLY | fs.constants.O_DIRECT));
    return process.platform === "linux";
  } catch {
    return false;
  }
}

test("even the first and smallest read bypasses the page cache, through all wrappers of a broker's files", async (t) => {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), "quire-test-"));
  t.after(() => fs.rmSync(folder, { recursive: true }));
  const name = path.join(folder, "file");
  fs.writeFileSync(name, BYTES);
  if (!hasDirectReads(name)) return t.skip("this file system has no direct reads");
  const calls = new PendingCalls({ clock: systemClock, hungAfterMs: 60_000, onHung: () => undefined });
  const files = new RetryingFiles(watchFiles(nodeFiles, { calls, onFailed: assert.ifError }), systemClock);
  const read = t.mock.method(fs, "read");
  const file = new UncachedFile({ files, path: name, end: 100, pace });
  assert.deepEqual(await file.read(7, 3), BYTES.subarray(7, 10));
  const info = fs.readFileSync(`/proc/self/fdinfo/${read.mock.calls[0]?.arguments[0]}`, "utf8");
  await file.close();
  assert.ok(Number.parseInt(/flags:\s*(\d+)/.exec(info)?.[1] ?? "0", 8) & fs.constants.O_DIRECT);
});

test("an unreadable sector hides only its own bytes", async () => {
  const read: OpenFile["read"] = (into, position, done) =>
    position < 8_192 && position + into.length > 4_096
      ? done(new QuireError("LOG_CORRUPT", "EIO"), 0)
      : done(null, BYTES.copy(into, 0, position));
  const files = { open: async () => ({ read }) } as unknown as Files;
  const file = new UncachedFile({ files, path: "file", end: BYTES.length, pace });
  assert.equal(await file.crc32(0, 4_096), crc32(BYTES.subarray(0, 4_096)));
  assert.equal(await file.crc32(4_000, 200), undefined);
  assert.equal(await file.crc32(8_192, BYTES.length - 8_192), crc32(BYTES.subarray(8_192)));
});
