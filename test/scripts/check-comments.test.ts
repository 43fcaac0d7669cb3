import assert from "node:assert/strict";
import { test } from "node:test";
import { longCommentLines } from "../../scripts/lint/check-comments.ts";

test("comments beyond column 120 are found, but no tables and no strings", () => {
  const lines = [
    "// é".padEnd(120, "x"),
    "// ".padEnd(121, "x"),
    "/**",
    " * ".padEnd(121, "x"),
    " * | ".padEnd(121, "x"),
    " */",
    `f("${"// ".padEnd(121, "x")}");`,
    "f(); // ".padEnd(121, "x"),
  ];
  assert.deepEqual(longCommentLines("a.ts", lines.join("\n")), [2, 4, 8]);
});
