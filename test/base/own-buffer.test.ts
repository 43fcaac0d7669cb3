import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { ownBuffer, ownCopy, zeroedBuffer } from "../../src/base/own-buffer.ts";

const PROGRAM = join(import.meta.dirname, "own-buffer-program.ts");
const FLAGS = [
  "--allow-natives-syntax",
  "--expose-gc",
  "--max-old-space-size=64",
  "--max-semi-space-size=32",
  "--no-allocation-site-pretenuring",
];

test("a buffer fills its memory", () => {
  for (const bytes of [0, 1, 64, 65, 5_000]) {
    assert.equal(ownBuffer(bytes).buffer.byteLength, bytes);
    assert.deepEqual(new Uint8Array(zeroedBuffer(bytes).buffer), new Uint8Array(bytes));
  }
  assert.equal(Buffer.from(ownCopy(Buffer.from("ab"), Buffer.from(""), Buffer.from("c")).buffer).toString(), "abc");
});

for (const call of ["copy", "equals", "crc32"]) {
  test(`Node survives a garbage collection during \`${call}\` on a small new buffer`, async () => {
    await assert.doesNotReject(promisify(execFile)(process.execPath, [...FLAGS, PROGRAM, call]));
  });
}
