import assert from "node:assert/strict";
import fs from "node:fs";
import { type TestContext, test } from "node:test";
import { systemClock } from "../../../../src/base/system-ports.ts";
import { BUSY_FILES_MAX, BUSY_MS, SYNCED_WRITE_BYTES_MAX } from "../../../../src/core/storage/disk/file-syncer.ts";
import { type OpenFile, syncFile, writeFully } from "../../../../src/core/storage/files.ts";
import { bytesOf, opened, written } from "../../../support/direct-files.ts";
import { until } from "../../../support/until.ts";

const ON_LINUX = { skip: process.platform !== "linux" && "only Linux syncs within a write" };
const SMALL = bytesOf(100, 1);
const EIO = Object.assign(new Error("i/o error"), { code: "EIO" });

type Done = (error: Error | null, bytes?: number) => void;

async function writeAndSync(file: OpenFile, bytes = SMALL): Promise<void> {
  await new Promise<void>((resolve, reject) =>
    writeFully(file, [bytes], 0, (error) => (error === null ? resolve() : reject(error)), true),
  );
  await syncFile(file);
}

/** Returns a file whose writes include their sync, and a function that counts the separate syncs of an action. */
async function busyFile(context: TestContext) {
  context.mock.method(systemClock, "monotonicMs", () => 0);
  const { path, file } = await opened(context, "log");
  const { mock } = context.mock.method(fs, "fdatasync");
  const syncsOf = async (act: () => Promise<void>): Promise<number> => {
    mock.resetCalls();
    await act();
    return mock.callCount();
  };
  await until(async () => (await syncsOf(() => writeAndSync(file))) === 0);
  return { path, file, syncsOf };
}

test("a write that replaces its sync uses a descriptor with O_DSYNC", ON_LINUX, async (context) => {
  const { path, file, syncsOf } = await busyFile(context);
  const { mock } = context.mock.method(fs, "writev");
  const bytes = bytesOf(SYNCED_WRITE_BYTES_MAX, 2);
  assert.equal(await syncsOf(() => writeAndSync(file, bytes)), 0);
  const flags =
    /^flags:\s+(\d+)$/m.exec(fs.readFileSync(`/proc/self/fdinfo/${mock.calls[0]?.arguments[0]}`, "utf8"))?.[1] ?? "0";
  assert.notEqual(Number.parseInt(flags, 8) & fs.constants.O_DSYNC, 0);
  assert.ok(fs.readFileSync(path).equals(bytes));
});

test("every other change of a busy file gets a real sync", ON_LINUX, async (context) => {
  const { file, syncsOf } = await busyFile(context);
  await written(file, [SMALL], 10_000);
  assert.equal(await syncsOf(() => writeAndSync(file)), 1);
  await file.truncate(10);
  assert.equal(await syncsOf(() => writeAndSync(file)), 1);
  assert.equal(await syncsOf(() => writeAndSync(file, bytesOf(SYNCED_WRITE_BYTES_MAX + 1, 2))), 1);
  assert.equal(await syncsOf(() => writeAndSync(file)), 0);
});

test("a sync does not cover a write that ends while it is under way", ON_LINUX, async (context) => {
  const { file, syncsOf } = await busyFile(context);
  await written(file, [SMALL], 0);
  context.mock.method(
    fs,
    "fdatasync",
    (_: number, done: Done) => void written(file, [SMALL], 100).then(() => done(null)),
    { times: 1 },
  );
  await syncFile(file);
  assert.equal(await syncsOf(() => syncFile(file)), 1);
});

test("the first sync of a file is real, because a former process may have left unsynced bytes", async (context) => {
  const { file } = await opened(context, "log");
  const { mock } = context.mock.method(fs, "fdatasync");
  await syncFile(file);
  assert.equal(mock.callCount(), 1);
});

test("a partial write, which may hide an error, is followed by a real sync", ON_LINUX, async (context) => {
  const { file, syncsOf } = await busyFile(context);
  context.mock.method(fs, "writev", (...args: unknown[]) => (args.at(-1) as Done)(null, 10), { times: 1 });
  assert.equal(await syncsOf(() => writeAndSync(file)), 1);
});

test(
  "the error of a write with its sync is reported, and the file no longer counts as synced",
  ON_LINUX,
  async (context) => {
    const { file, syncsOf } = await busyFile(context);
    context.mock.method(fs, "writev", (...args: unknown[]) => (args.at(-1) as Done)(EIO, 0), { times: 1 });
    await assert.rejects(writeAndSync(file), EIO);
    assert.equal(await syncsOf(() => syncFile(file)), 1);
  },
);

test("only a limited number of busy files get a second descriptor", ON_LINUX, async (context) => {
  let nowMs = 0;
  context.mock.method(systemClock, "monotonicMs", () => nowMs);
  context.mock.method(fs, "fdatasync", (_: number, done: Done) => done(null));
  const files = await Promise.all(
    Array.from({ length: BUSY_FILES_MAX + 2 }, async () => (await opened(context, "log")).file),
  );
  const { mock } = context.mock.method(fs, "open");
  const opensAfter = async (pauseMs: number): Promise<number> => {
    nowMs += pauseMs;
    for (const file of files) await writeAndSync(file);
    return mock.callCount();
  };
  for (let round = 0; round < 3; round++) assert.equal(await opensAfter(BUSY_MS + 1), 0);
  assert.equal(await opensAfter(1), BUSY_FILES_MAX);
  await files.shift()?.close();
  assert.equal(await opensAfter(1), BUSY_FILES_MAX + 1);
});
