import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

/** A button or link whose name is a string, without the option `exact`. */
const LOOSE = /getByRole\(\s*"(button|link)",\s*\{(?![^}]*\bexact: true)[^}]*\bname\b(?!: \/)[^}]*\}/g;

// Playwright matches any part of a name by default. "Records" then also finds the link "Look at its records", but only
// in the runs in which the page has drawn that link already.
test("browser tests name buttons and links exactly, or with a pattern", () => {
  const loose = readdirSync("test", { recursive: true, encoding: "utf8" })
    .filter((path) => path.endsWith(".ts") && !path.includes("node_modules"))
    .flatMap((path) => (readFileSync(join("test", path), "utf8").match(LOOSE) ?? []).map((call) => `${path}: ${call}`));
  assert.deepEqual(loose, []);
});
