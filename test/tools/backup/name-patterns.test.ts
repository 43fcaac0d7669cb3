import assert from "node:assert/strict";
import { test } from "node:test";
import { namePatterns } from "../../../src/tools/backup/name-patterns.ts";

test("a pattern with very many stars is matched without backtracking", () => {
  const name = "a".repeat(249);
  assert.equal(namePatterns([`${"*a".repeat(100)}*`]).matches(name), true);
  assert.equal(namePatterns([`${"*a".repeat(100)}*b`]).matches(name), false);
  assert.equal(namePatterns(["*a".repeat(100_000)]).matches(name), false);
});
