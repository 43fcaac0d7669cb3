import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { coverageProblems } from "./coverage.ts";
import { GUIDES } from "./guides.ts";
import { guidePages } from "./snippets.ts";
import { run } from "./steps.ts";

test("every command of a guide is run by the suite `packages manual`, or listed with a reason", () => {
  const pages = new Set([...guidePages(), ...GUIDES.map(({ page }) => page)]);
  const problems = [...pages].flatMap((page) => {
    const guide = GUIDES.find((each) => each.page === page);
    return coverageProblems(readFileSync(page, "utf8"), guide).map((problem) => `${page}: ${problem}`);
  });
  assert.ok(problems.length === 0, `${problems.join("\n")}\nSee test/manual/commands/README.md.`);
});

test("a new command in a known block, a new file, and a stale or ambiguous mark are found", () => {
  const markdown = [
    "1. Run:",
    "   ```sh",
    "   # a comment",
    "   quire one --all \\",
    "     --yes",
    "   quire two    # a comment",
    "   for n in 1 2; do",
    "     quire three $n",
    "   done",
    "   quire four",
    "   ```",
    "```js",
    "connect();",
    "```",
    "```yaml",
    "rack: a",
    "```",
  ].join("\n");
  const guide = {
    steps: [run("--yes"), run("quire two"), run("quire"), run("quire five")],
    omissions: [{ marks: ["quire three"], reason: "an example" }],
  };
  assert.deepEqual(coverageProblems(markdown, guide), [
    'several commands or files contain "quire"',
    'no command or file contains "quire five"',
    "neither run nor listed: quire four",
    "neither run nor listed: rack: a",
  ]);
});
