import assert from "node:assert/strict";
import { test } from "node:test";
import type { Difference } from "../support/finder/difference.ts";
import { findDifferences } from "../support/finder/find-differences.ts";
import { mismatchesOf } from "../support/finder/mismatch.ts";
import type { Subject } from "../support/finder/subject.ts";

type Step = "add" | "clear" | "other" | "count";

/** Two counters. The one of Quire forgets to clear a count of 2. */
function counters(differences: readonly Difference<Step>[] = []): Subject<Step> {
  return {
    original: "Counter",
    command: "count",
    differences,
    kindOf: (step) => step,
    async begin() {
      const counts = { original: 0, quire: 0 };
      let drawn = 0;
      return {
        draw: (dice) => (drawn++ < 60 ? dice.of("add", "add", "clear", "other", "count") : undefined),
        async play(step) {
          if (step === "add") Object.assign(counts, { original: counts.original + 1, quire: counts.quire + 1 });
          if (step === "clear") Object.assign(counts, { original: 0, quire: counts.quire === 2 ? 2 : 0 });
          if (step !== "count") return { original: {}, quire: {} };
          return { original: { count: counts.original }, quire: { count: counts.quire } };
        },
        async [Symbol.asyncDispose]() {},
      };
    },
  };
}

const SEARCH = { seeds: "1-20", concurrency: 2, patienceMs: 0, shrinks: true, print: () => {} };
const ROW = { area: "Counts", inQuire: "A count of 2 stays.", reason: "None." };

test("the finder shrinks a difference to the steps that it needs", async () => {
  await assert.rejects(findDifferences(counters(), SEARCH), ({ message }: Error) => {
    assert.deepEqual(message.match(/(?<=\d\. ')\w+/g), ["add", "add", "clear", "count"]);
    assert.match(message, /count:\n {2}Counter: 0\n {2}Quire: {3}2\n.*Replay: SEEDS=\d+ count$/);
    return true;
  });
});

test("a listed difference is counted and fails nothing, but a row for another field does not hide it", async () => {
  const lines: string[] = [];
  const listed = counters([{ ...ROW, covers: ({ field }) => field === "count" }]);
  await findDifferences(listed, { ...SEARCH, print: (line) => lines.push(line) });
  assert.match(lines.join("\n"), /20 sequences with 1200 steps.*\n +[1-9]\d* +Counts: A count of 2 stays/);
  await assert.rejects(findDifferences(counters([{ ...ROW, covers: ({ field }) => field === "size" }]), SEARCH));
});

test("a step that throws is a difference", async () => {
  const subject = counters();
  const begin: typeof subject.begin = async (seed, name) => ({
    ...(await subject.begin(seed, name)),
    play: () => Promise.reject(new Error("no answer")),
  });
  await assert.rejects(findDifferences({ ...subject, begin }, SEARCH), /no answer/);
});

test("a mismatch names its field with and without positions, and a missing field is one", () => {
  const original = { topics: [{ code: 0 }, { code: 3, text: "gone" }], ids: [1] };
  const quire = { topics: [{ code: 0 }, { code: 17 }], ids: [1, 2] };
  assert.deepEqual(
    mismatchesOf("step", { original, quire }).map((each) => [each.path, each.field, each.original, each.quire]),
    [
      ["topics.1.code", "topics.code", 3, 17],
      ["topics.1.text", "topics.text", "gone", undefined],
      ["ids", "ids", [1], [1, 2]],
    ],
  );
});
