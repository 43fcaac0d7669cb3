import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { EARLY_OPTIMIZATION } from "../../../src/cli/command-line/optimize-early.ts";

test("this version of Node knows the flag for early optimization", () => {
  // Node refuses to start with an unknown flag.
  assert.equal(execFileSync(process.execPath, [EARLY_OPTIMIZATION, "--print", "1 + 1"], { encoding: "utf8" }), "2\n");
});
