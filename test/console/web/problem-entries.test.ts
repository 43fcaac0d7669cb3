import assert from "node:assert/strict";
import { test } from "node:test";
import { warningLines } from "../../../src/cli/status/security-warnings.ts";
import { problemEntries } from "../../../src/console/web/model/problem-entries.ts";
import { severities } from "../../../src/server/statistics/problems/problem.ts";
import { withTerminal } from "../../support/with-terminal.ts";

const many = (kind: string, length: number) =>
  Array.from({ length }, (_, at) => ({ kind, summary: `S${at}`, remedy: `R${at}` }));

test("every kind of problem has a headline, and only an unknown one is named by its constant", () => {
  const problems = [...Object.keys(severities), "NEW_KIND"].flatMap((kind) => many(kind, 2));
  const raw = problemEntries({ problems }).filter(({ headline, first }) => headline.includes(first.kind));
  assert.deepEqual(
    raw.map(({ headline }) => headline),
    ["2 problems of the kind NEW_KIND"],
  );
});

test("in a pipe, the status of a cluster has one line for each warning", () => {
  const lines = withTerminal(false, () => warningLines(many("GROUP_BEHIND", 5), process.stdout));
  assert.deepEqual(
    lines,
    [0, 1, 2, 3, 4].map((at) => `Warning: S${at}. R${at}.`),
  );
});

test("in a terminal, it has one warning for each kind, which counts the problems that are not listed", () => {
  const behind = many("GROUP_BEHIND", 50).map((warning) => ({ ...warning, kindCount: 1_200 }));
  const lines = withTerminal(true, () => warningLines([...behind, ...many("BROKER_INSECURE", 1)], process.stdout));
  assert.deepEqual(lines, [
    "Warning: 1,200 consumer groups fall behind:",
    "- S0. R0.",
    "- S1. R1.",
    "- S2. R2.",
    "- and 1,197 more",
    "Warning: S0. R0.",
  ]);
});
