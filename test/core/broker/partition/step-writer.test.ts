import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../../src/base/errors.ts";
import { StepWriter, type StepWriterOptions } from "../../../../src/core/broker/partition/step-writer.ts";
import { type Committed, EntryKind } from "../../../../src/core/replica/replica-ports.ts";
import { FakeClock, settle } from "../../../support/fake-clock.ts";
import { leadershipOf } from "../../../support/fake-leadership.ts";

/** The steps are letters, and their results are capitals. An entry has room for three. */
function setUp(options: Partial<StepWriterOptions<string, string>> = {}) {
  const clock = new FakeClock();
  const entries: string[] = [];
  const open: ((outcome: Committed | Error) => void)[] = [];
  const outcomes: string[] = [];
  const leadership = leadershipOf(({ body }, done) => {
    entries.push(body.toString());
    open.push(done);
  });
  const writer = new StepWriter<string, string>(leadership, clock, {
    kind: EntryKind.noOp,
    encode: (steps) => Buffer.from(steps.join("")),
    results: (steps) => steps.map((step) => step.toUpperCase()),
    sizeOf: () => 1,
    entrySize: 3,
    ...options,
  });
  const note = (outcome: string | Error) =>
    void outcomes.push(typeof outcome === "string" ? outcome : (outcome as QuireError).reason);
  const add = async (steps: string): Promise<void> => {
    for (const step of steps) writer.add(step, note);
    await settle();
  };
  const end = async (outcome = {} as Committed | Error): Promise<void> => {
    open.shift()?.(outcome);
    await settle();
  };
  return { clock, leadership, writer, entries, outcomes, add, end };
}

const refusal = new QuireError("NOT_READY", "the leadership is being transferred");

test("the steps of one turn share entries of limited size, and each gets its own result", async () => {
  const { entries, outcomes, add, end } = setUp();
  await add("abcd");
  await end();
  await end(refusal);
  assert.deepEqual(entries, ["abc", "d"]);
  assert.deepEqual(outcomes, ["A", "B", "C", "NOT_READY"]);
});

test("with one entry at a time, later steps wait for the outcome, and can be withdrawn until then", async () => {
  const { writer, entries, add, end } = setUp({ isOneAtATime: true });
  await add("a");
  await add("bcd");
  assert.deepEqual([writer.withdraw("a"), writer.withdraw("c"), entries], [false, true, ["a"]]);
  await end();
  assert.deepEqual(entries, ["a", "bd"]);
});

test("a lingering step waits for its time, or for another step", async () => {
  const { clock, writer, entries, add } = setUp();
  writer.linger("a", 50);
  await settle();
  await add("b");
  writer.linger("c", 50);
  clock.advance(49);
  assert.deepEqual(entries, ["ab"]);
  clock.advance(1);
  assert.deepEqual(entries, ["ab", "c"]);
});

test("refused steps are repeated before later ones, but not after an unknown outcome or the term", async () => {
  const { clock, leadership, entries, outcomes, add, end } = setUp({ resumed() {} });
  await add("a");
  await end(refusal);
  await add("b");
  clock.advance(20);
  await end(new QuireError("WRITE_OUTCOME_UNKNOWN", "the replica has stopped"));
  await add("c");
  leadership.close();
  await end(refusal);
  assert.deepEqual(entries, ["a", "ab", "c"]);
  assert.deepEqual(outcomes, ["WRITE_OUTCOME_UNKNOWN", "WRITE_OUTCOME_UNKNOWN", "NOT_READY"]);
});
