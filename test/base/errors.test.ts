import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { REASONS } from "../../src/base/errors.js";
import { protoRoot } from "../support/load-proto.js";

test("the manual for other languages lists every reason with its gRPC code, its retry and the keys of its metadata", () => {
  const rows = readFileSync(join(protoRoot, "README.md"), "utf8").match(/^\| `[A-Z_]+` \|.*(?= \| .* \|$)/gm);
  const expected = Object.entries(REASONS).map(
    ([reason, { status, retry, keys }]) => `| \`${reason}\` | ${status} | ${retry} | ${keys.replaceAll(" ", ", ")}`,
  );
  assert.deepEqual(rows, expected);
});
