import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { earlyOptimizationFlags } from "../../../src/cli/command-line/optimize-early.ts";

test("this version of Node knows the flags for early optimization", () => {
  // Node refuses to start with an unknown flag.
  assert.equal(
    execFileSync(process.execPath, [...earlyOptimizationFlags, "--print", "1 + 1"], { encoding: "utf8" }),
    "2\n",
  );
});
