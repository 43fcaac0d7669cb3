import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { TRIALS } from "../../../../scripts/limits/trials.ts";

test("docs/reference/limits.md has a row for each trial, with the limit of the code", () => {
  const rows = readFileSync("docs/reference/limits.md", "utf8").matchAll(
    /^\| [^|]+ \| ([\d,]+) \| [^|]+ \| `(.+)` \|$/gm,
  );

  assert.deepEqual(
    new Map([...rows].map(([, limit = "", name]) => [name, Number(limit.replaceAll(",", ""))])),
    new Map([...TRIALS].map(([name, { limit }]) => [name, limit])),
  );
});
