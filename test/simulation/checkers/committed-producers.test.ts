import assert from "node:assert/strict";
import { test } from "node:test";
import { offset } from "../../../src/base/ids.ts";
import { EntryKind } from "../../../src/base/records/entry-kind.ts";
import { CommittedProducers } from "./committed-producers.ts";
import type { EntryFacts } from "./observations.ts";
import { entry } from "./replica-set-script.ts";

const from = (index: number, epoch: number, baseSequence: number, count = 1): EntryFacts => ({
  ...entry(index, 1),
  endOffset: offset(index - 1 + count),
  sequences: [{ producerId: 7, producerEpoch: epoch, baseSequence, recordCount: count }],
});

/** Returns the problem with the last of these entries. The others must have none. */
function problemWithLast(...entries: readonly EntryFacts[]): string | undefined {
  const producers = new CommittedProducers();
  const answers = entries.map((each) => producers.add(each));
  assert.ok(answers.slice(0, -1).every((answer) => answer === undefined));
  return answers.at(-1);
}

test("sequences without gaps and a new epoch that starts at 0 are valid", () => {
  assert.equal(
    problemWithLast(from(1, 0, 0, 3), from(2, 0, 3), entry(3, 1), from(4, 0, 4, 2), from(5, 2, 0), from(6, 2, 1)),
    undefined,
  );
});

test("a repeated sequence, a gap, an epoch that does not start at 0, and a fenced epoch are reported", () => {
  assert.match(problemWithLast(from(1, 0, 0, 3), from(2, 0, 0, 3)) ?? "", /sequence 3 of producer 7, epoch 0/);
  assert.match(problemWithLast(from(1, 0, 0), from(2, 0, 2)) ?? "", /sequence 1/);
  assert.match(problemWithLast(from(1, 0, 0), from(2, 1, 1)) ?? "", /sequence 0 of producer 7, epoch 1/);
  assert.match(problemWithLast(from(1, 1, 0), from(2, 0, 1)) ?? "", /epoch 1 of producer 7, or a later one/);
});

test("a forgotten producer may start again, and nothing is reported after unobserved entries", () => {
  const forgotten: EntryFacts = { ...entry(2, 1, { kind: EntryKind.producers, endOffset: 1 }), forgets: [7] };
  assert.equal(problemWithLast(from(1, 3, 0), forgotten, from(3, 1, 9)), undefined);
  assert.equal(problemWithLast(from(1, 3, 0), from(3, 1, 9)), undefined);
});
