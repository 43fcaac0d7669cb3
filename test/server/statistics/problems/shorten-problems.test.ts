import assert from "node:assert/strict";
import { test } from "node:test";
import type { Problem, ProblemKind } from "../../../../src/server/statistics/problems/problem.ts";
import { shortenProblems } from "../../../../src/server/statistics/problems/shorten-problems.ts";

const many = (kind: ProblemKind, length: number): Problem[] =>
  Array.from({ length }, (_, at) => ({ kind, summary: `${kind} ${at}`, remedy: "", sinceMs: at }));

test("thousands of problems of one kind hide no other kind, and are counted", () => {
  const all = [...many("GROUP_STUCK", 20_000), ...many("QUEUE_NO_WORKER", 300), ...many("BROKER_INSECURE", 2)];
  assert.deepEqual(shortenProblems(all, 100), {
    listed: [...many("GROUP_STUCK", 49), ...many("QUEUE_NO_WORKER", 49), ...many("BROKER_INSECURE", 2)],
    shortenedKinds: { GROUP_STUCK: 20_000, QUEUE_NO_WORKER: 300 },
  });
});
