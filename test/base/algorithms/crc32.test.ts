import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { cpSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import zlib from "node:zlib";
import { crc32, loadFastCrc32 } from "../../../src/base/algorithms/crc32.ts";

test("the fast checksum equals zlib's at any length and alignment, also after earlier bytes", async () => {
  assert.equal(await loadFastCrc32(), true);
  const memory = Uint8Array.from({ length: 70_000 }, (_, at) => Math.imul(at, 2_654_435_761) >>> 24);
  for (const length of [0, 1, 511, 512, 513, 639, 4_096, 65_537]) {
    for (const at of [0, 1, 15, 63]) {
      const bytes = memory.subarray(at, at + length);
      for (const before of [0, 1, 0xffff_ffff])
        assert.equal(crc32(bytes, before), zlib.crc32(bytes, before), `${length} bytes at ${at} after ${before}`);
    }
  }
});

test("without the fast package, checksums continue with zlib", (t) => {
  const folder = mkdtempSync(join(tmpdir(), "quire-crc32-"));
  t.after(() => rmSync(folder, { recursive: true }));
  cpSync(new URL("../../../src/base/algorithms/crc32.ts", import.meta.url), join(folder, "crc32.ts"));
  writeFileSync(join(folder, "package.json"), '{ "type": "module" }');
  const program = `import { crc32, loadFastCrc32 } from "./crc32.ts"; console.log(await loadFastCrc32(), crc32(Buffer.alloc(1000, 7)));`;
  const env = { ...process.env, FORCE_COLOR: "0" };
  const output = execFileSync(process.execPath, ["--input-type=module", "--eval", program], {
    cwd: folder,
    env,
    encoding: "utf8",
  });
  assert.equal(output, `false ${zlib.crc32(Buffer.alloc(1000, 7))}\n`);
});
