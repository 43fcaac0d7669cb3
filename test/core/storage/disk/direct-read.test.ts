import assert from "node:assert/strict";
import { constants } from "node:fs";
import { tmpdir } from "node:os";
import { type TestContext, test } from "node:test";
import { DIRECT_READ_BYTES_MIN as LARGE } from "../../../../src/core/storage/disk/direct-read.ts";
import { nodeFiles } from "../../../../src/core/storage/disk/node-files.ts";
import { type OpenFile, readFully } from "../../../../src/core/storage/files.ts";
import { bytesOf, directDescriptors, opened, written } from "../../../support/direct-files.ts";
import * as fc from "../../../support/fast-check.ts";
import { until } from "../../../support/until.ts";

const BYTES = 3_000_001;

async function filled(context: TestContext): Promise<{ path: string; file: OpenFile; bytes: Buffer }> {
  const { path, file } = await opened(context, "log");
  const bytes = bytesOf(BYTES, 3);
  await written(file, [bytes], 0);
  return { path, file, bytes };
}

const readOld = (file: OpenFile, position: number, length: number): Promise<Buffer> =>
  readFully(file, Buffer.alloc(length), position, true);

test("a direct read returns the bytes of the file from any position, up to its end", async (context) => {
  const { file, bytes } = await filled(context);
  const length = fc.oneof(
    fc.integer({ min: 1, max: BYTES + 9_000 }),
    fc.constantFrom(LARGE - 1, LARGE, 1_048_576, 1_081_344, 17 * 65_536, 17 * 65_536 + 1),
  );
  const position = fc.oneof(
    fc.integer({ min: 0, max: BYTES + 5_000 }),
    fc.constantFrom(0, 4_095, 4_096, 4_097, BYTES - 1, BYTES),
  );
  await fc.assert(
    fc.property(position, length, async (at, count) => {
      assert.ok((await readOld(file, at, count)).equals(bytes.subarray(at, at + count)));
    }),
    { numRuns: 150 },
  );
});

test("a direct read returns bytes that were just written and not synced", async (context) => {
  const { file, bytes } = await filled(context);
  await readOld(file, 0, BYTES);
  const changed = bytesOf(LARGE - 1, 9);
  for (const at of [1, 5_000, 2_000_003]) {
    await written(file, [changed], at);
    changed.copy(bytes, at);
    assert.ok((await readOld(file, 0, BYTES)).equals(bytes));
  }
});

test("each of more simultaneous reads than there are buffers gets its own bytes", async (context) => {
  const { file, bytes } = await filled(context);
  await readOld(file, 0, BYTES);
  const reads = Array.from({ length: 40 }, async (_, turn) => {
    const at = turn * 50_001;
    assert.ok((await readOld(file, at, 900_000)).equals(bytes.subarray(at, at + 900_000)));
  });
  await Promise.all(reads);
});

test("only large reads of old bytes go past the page cache, where the file system supports it, and no descriptor stays open", async (context) => {
  if (constants.O_DIRECT === undefined) return context.skip("this system has no O_DIRECT");
  const { path } = await filled(context);
  const [file, others] = await Promise.all([nodeFiles.open(path, "read"), nodeFiles.open(path, "read")]);
  await readFully(others, Buffer.alloc(BYTES), 0);
  await readOld(others, 0, LARGE - 1);
  assert.equal(directDescriptors(path, constants.O_RDONLY), 0);
  // The first call opens the descriptor, but does not wait for it.
  for (let turn = 0; turn < 200 && directDescriptors(path, constants.O_RDONLY) === 0; turn++)
    await readOld(file, 0, BYTES);
  const count = directDescriptors(path, constants.O_RDONLY);
  await Promise.all([file.close(), others.close()]);
  if (count === 0) return context.skip(`the file system of ${tmpdir()} has no O_DIRECT`);
  assert.equal(count, 1);
  await until(() => directDescriptors(path, constants.O_RDONLY) === 0, "it is closed");
});
