import assert from "node:assert/strict";
import { test } from "node:test";
import { MIB } from "../../../src/base/limits.ts";
import { writeFully } from "../../../src/core/storage/files.ts";
import { removeInSteps } from "../../../src/core/storage/remove-in-steps.ts";
import { FaultyFiles } from "../../support/faulty-files.ts";

const PATH = "/data/old";

async function diskWithFile(bytes: number): Promise<FaultyFiles> {
  const files = new FaultyFiles();
  const file = await files.open(PATH, "create");
  await new Promise((resolve) => writeFully(file, [Buffer.alloc(bytes)], 0, resolve));
  await file.close();
  return files;
}

for (const [bytes, steps] of [
  [MIB, 0],
  [3.5 * MIB, 3],
] as const) {
  test(`a file of ${bytes} bytes is shortened ${steps} times, and then removed`, async () => {
    const files = await diskWithFile(bytes);
    let truncations = 0;
    files.fault = (operation) => {
      if (operation === "truncate") truncations += 1;
      return undefined;
    };
    await removeInSteps(files, PATH);
    assert.deepEqual([truncations, files.paths()], [steps, []]);
  });
}

test("a file that cannot be shortened is removed at once", async () => {
  const files = await diskWithFile(3 * MIB);
  files.fault = (operation) => (operation === "truncate" ? { code: "EIO" } : undefined);
  await removeInSteps(files, PATH);
  assert.deepEqual(files.paths(), []);
});
