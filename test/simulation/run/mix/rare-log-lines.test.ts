import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { RARE_LOG_LINES } from "./rare-log-lines.ts";

const SRC = join(import.meta.dirname, "../../../../src");

test("the brokers can still log each rare line", () => {
  const files = readdirSync(SRC, { recursive: true, encoding: "utf8" }).filter((path) => path.endsWith(".ts"));
  // A long line is a sum of strings in the source.
  const sources = files.map((path) => readFileSync(join(SRC, path), "utf8").replaceAll(/"\s*\+\s*"/g, ""));
  const gone = RARE_LOG_LINES.filter((line) => !sources.some((source) => source.includes(`"${line}"`)));
  assert.deepEqual(gone, []);
});
