import assert from "node:assert/strict";
import { test } from "node:test";
import { offset } from "../../../src/base/ids.ts";
import { GroupOffsetTable } from "../../../src/core/broker/group-offsets/group-offset-table.ts";
import type { GroupOffsetChange } from "../../../src/core/broker/group-offsets/group-offsets-entry.ts";
import { AppliedGroupOffsets } from "./applied-group-offsets.ts";

const GROUP = "billing";
const claim = (generation: number, since = 0): GroupOffsetChange => ({
  kind: "claim",
  group: GROUP,
  generation,
  since,
});
const commit = (generation: number, at: number): GroupOffsetChange => ({
  kind: "commit",
  group: GROUP,
  generation,
  offset: offset(at),
});
const reset = (generation: number, at: number): GroupOffsetChange => ({
  kind: "reset",
  group: GROUP,
  generation,
  offset: offset(at),
});
const forget = (generation: number): GroupOffsetChange => ({ kind: "forget", group: GROUP, generation });

const RECORDS = 100;
const ALL: readonly GroupOffsetChange[] = [
  claim(3),
  commit(3, 10),
  commit(3, 7),
  claim(5),
  commit(3, 20),
  commit(5, 30),
  reset(6, 4),
  commit(5, 50),
  claim(8),
  commit(8, 500),
  forget(7),
  forget(8),
  claim(12, 10),
];

/** One entry for each line, from index 1 on. */
function applied(lines: readonly GroupOffsetChange[]): AppliedGroupOffsets {
  const progress = new AppliedGroupOffsets();
  for (const [at, line] of lines.entries()) progress.applied(at + 1, RECORDS, { nowMs: 1_000 + at, changes: [line] });
  return progress;
}

function tableOf(lines: readonly GroupOffsetChange[], clockMs = 1_000): GroupOffsetTable {
  const table = new GroupOffsetTable();
  for (const [at, line] of lines.entries())
    table.applyChanges({ nowMs: clockMs + at, changes: [line] }, offset(RECORDS));
  return table;
}

test("the rules here and in the product give the same state after every entry", () => {
  const progress = applied(ALL);
  for (const through of ALL.keys())
    assert.equal(
      progress.tableProblem(through + 1, tableOf(ALL.slice(0, through + 1))),
      undefined,
      `at ${through + 1}`,
    );
});

test("a missing or unknown group, and a wrong offset, generation or time, are reported", () => {
  const progress = applied(ALL.slice(0, 6));
  const same = "all replicas have the same committed offsets, also after failovers, snapshots and restarts";
  const forgotten = progress.tableProblem(6, tableOf([]));
  assert.equal(forgotten?.invariant, same);
  assert.equal(forgotten?.actual, "has no state");
  assert.match(progress.tableProblem(6, tableOf(ALL.slice(0, 4)))?.actual ?? "", /offset 10 of generation 5/);
  assert.match(progress.tableProblem(6, tableOf([...ALL.slice(0, 5), commit(5, 31)]))?.actual ?? "", /offset 31/);
  assert.match(progress.tableProblem(6, tableOf([...ALL.slice(0, 6), claim(6)]))?.actual ?? "", /generation 6/);
  assert.match(progress.tableProblem(6, tableOf(ALL.slice(0, 6), 2_000))?.actual ?? "", /committed at 2005/);
  const other = tableOf([...ALL.slice(0, 6)]);
  const two = { get: (name: string) => other.get(name), size: 2 };
  assert.match(progress.tableProblem(6, two)?.actual ?? "", /2 groups/);
});

test("a replica whose offset goes back in a generation, or that accepts an older generation, is reported", () => {
  const progress = applied(ALL.slice(0, 4));
  const known = (at: number, generation: number) => ({ offset: offset(at), generation, committedMs: 1 });
  const back = progress.groupProblem(4, GROUP, known(9, 3), known(10, 3), [commit(3, 9)]);
  assert.equal(back?.invariant, "a committed offset never goes back within a generation");
  const stale = progress.groupProblem(4, GROUP, known(20, 3), known(10, 5), [commit(3, 20)]);
  assert.equal(stale?.invariant, "an older generation cannot commit");
  const ignored = progress.groupProblem(4, GROUP, known(20, 5), known(10, 5), [commit(3, 20)]);
  assert.equal(
    ignored?.invariant,
    "all replicas have the same committed offsets, also after failovers, snapshots and restarts",
    "the commit has an effect that it should not have",
  );
});

test("an acknowledged commit that no replica has applied in its generation is reported", () => {
  const progress = applied(ALL.slice(0, 6));
  assert.equal(progress.acknowledgedCommitProblem(GROUP, 3, 10), undefined);
  assert.equal(progress.acknowledgedCommitProblem(GROUP, 5, 30), undefined);
  assert.match(
    progress.acknowledgedCommitProblem(GROUP, 3, 20)?.actual ?? "",
    /highest applied offset of this generation is 10/,
  );
  assert.match(
    progress.acknowledgedCommitProblem(GROUP, 4, 1)?.actual ?? "",
    /no replica has applied a commit of this generation/,
  );
});

test("only the first replica that applies an entry returns its effects", () => {
  const progress = new AppliedGroupOffsets();
  const entry = { nowMs: 1, changes: [claim(2), commit(2, 5)] };
  assert.deepEqual(
    progress.applied(4, RECORDS, entry).map(({ before, after }) => [before?.offset, after?.offset]),
    [
      [undefined, undefined],
      [undefined, 5],
    ],
  );
  assert.deepEqual(progress.applied(4, RECORDS, entry), []);
  assert.deepEqual(progress.rangeOf(GROUP, 2), { from: undefined, to: 5 });
  progress.applied(5, RECORDS, { nowMs: 2, changes: [reset(3, 1)] });
  assert.deepEqual(
    [progress.wasReset(GROUP, 1), progress.resetGeneration(GROUP), progress.newest(GROUP)?.offset],
    [true, 3, 1],
  );
});
