import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { statfsSync } from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { freeBytesOf } from "../../../src/base/cluster/disk-room.ts";

const MIB = 1024 * 1024;
/** The statistics of a folder that a virtual machine shares: large transfers and small blocks. */
const shared = { blocks: 1_000_000, bavail: 1_000, bsize: MIB };

test("free space is counted in blocks of the file system, not in the size of its transfers", () => {
  assert.equal(freeBytesOf({ ...shared, frsize: 8_192 }), 8_192_000);
  assert.equal(freeBytesOf({ ...shared, frsize: 0 }), 4_096_000, "an estimate that is too low is safe");
  assert.equal(freeBytesOf({ blocks: 0, bavail: 0, bsize: 4_096, frsize: 4_096 }), Number.POSITIVE_INFINITY);
});

test("the free space of a real folder equals that of `df`", () => {
  const before = freeBytesOf(statfsSync(tmpdir()));
  const kibibytes = Number(/\s(\d+)\s+\d+%\s/.exec(execFileSync("df", ["-Pk", tmpdir()], { encoding: "utf8" }))?.[1]);
  const after = freeBytesOf(statfsSync(tmpdir()));
  // Other processes may write at the same time.
  const slack = 0.1 * before;
  assert.ok(kibibytes * 1024 >= Math.min(before, after) - slack && kibibytes * 1024 <= Math.max(before, after) + slack);
});
