import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

const QUIRE = fileURLToPath(new URL("../../src/cli/quire.js", import.meta.url));
/** Removes a function that older releases of Node do not have. */
const OLD_NODE = "data:text/javascript,import zlib from 'node:zlib'; delete zlib.crc32;";

test("a release of Node that is too old is refused in one line that names the supported releases", () => {
  const { status, stderr } = spawnSync(process.execPath, ["--import", OLD_NODE, QUIRE, "--version"], {
    encoding: "utf8",
  });
  assert.equal(status, 1);
  assert.match(stderr, /^Quire needs Node 20 \(20\.19 or later\) or Node 22\.12 or later; this is Node \S+\n$/);
});
