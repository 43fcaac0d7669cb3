import assert from "node:assert/strict";
import { test } from "node:test";
import { offset } from "../../../../src/base/ids.ts";
import { limits } from "../../../../src/base/limits.ts";
import { GroupOffsetTable } from "../../../../src/core/broker/group-offsets/group-offset-table.ts";
import type {
  GroupOffsetChange,
  GroupOffsetsEntry,
} from "../../../../src/core/broker/group-offsets/group-offsets-entry.ts";
import * as fc from "../../../support/fast-check.ts";

const END = offset(100);

/** A table that has applied these changes, one entry each, one second apart. */
function tableAfter(...changes: readonly GroupOffsetChange[]): GroupOffsetTable {
  const table = new GroupOffsetTable();
  for (const [at, change] of changes.entries()) table.applyChanges({ nowMs: 1_000 * (at + 1), changes: [change] }, END);
  return table;
}
const claim = (generation: number, since = 0): GroupOffsetChange => ({ kind: "claim", group: "g", generation, since });
const commit = (generation: number, at: number): GroupOffsetChange => ({
  kind: "commit",
  group: "g",
  generation,
  offset: offset(at),
});
const reset = (generation: number, at: number): GroupOffsetChange => ({
  kind: "reset",
  group: "g",
  generation,
  offset: offset(at),
});
const forget = (generation: number): GroupOffsetChange => ({ kind: "forget", group: "g", generation });

test("a claimed partition has no offset until the group commits one", () => {
  assert.deepEqual(tableAfter(claim(3)).get("g"), { offset: undefined, generation: 3, committedMs: 0 });
  assert.deepEqual(tableAfter(claim(3), commit(3, 0)).get("g"), { offset: 0, generation: 3, committedMs: 2_000 });
});

test("within a generation an offset only rises, and a lower commit leaves the time unchanged", () => {
  const table = tableAfter(claim(3), commit(3, 7), commit(3, 5), commit(3, 7));
  assert.deepEqual(table.get("g"), { offset: 7, generation: 3, committedMs: 2_000 });
  assert.deepEqual(table.decisions, [{ accepted: true, after: table.get("g") }]);
});

test("changes of a generation older than the newest owner's have no effect", () => {
  const changes = [claim(3), commit(3, 7), claim(4)];
  const before = tableAfter(...changes).get("g");
  assert.deepEqual(before, { offset: 7, generation: 4, committedMs: 2_000 });
  for (const stale of [commit(3, 9), reset(3, 0), claim(3), forget(3)]) {
    const table = tableAfter(...changes, stale);
    assert.deepEqual(table.get("g"), before, stale.kind);
    assert.deepEqual(table.decisions, [{ accepted: false, after: before }]);
  }
});

test("a commit in a newer generation is also a claim, and does not lower the offset of a former owner", () => {
  assert.deepEqual(tableAfter(commit(3, 7), commit(4, 5)).get("g"), { offset: 7, generation: 4, committedMs: 1_000 });
  assert.equal(tableAfter(commit(3, 7), commit(4, 5), commit(3, 9)).get("g")?.offset, 7);
});

test("a reset in a newer generation may lower the offset, and excludes former owners", () => {
  const table = tableAfter(claim(3), commit(3, 7), reset(5, 2), commit(3, 9));
  assert.deepEqual(table.get("g"), { offset: 2, generation: 5, committedMs: 3_000 });
});

test("a group inherits no offset from a deleted group of the same name", () => {
  assert.equal(tableAfter(commit(3, 7), claim(6, 5)).get("g")?.offset, undefined);
  assert.equal(tableAfter(commit(6, 7), claim(7, 5)).get("g")?.offset, 7);
});

test("a deleted group is forgotten, unless it was created again since", () => {
  assert.equal(tableAfter(commit(3, 7), forget(3)).size, 0);
  assert.equal(tableAfter(commit(3, 7), claim(5, 4), forget(3)).get("g")?.generation, 5);
  assert.deepEqual(tableAfter(forget(3)).decisions, [{ accepted: false, after: undefined }]);
});

test("an offset is never beyond the last record", () => {
  assert.equal(tableAfter(commit(3, 101)).get("g")?.offset, 100);
  assert.equal(tableAfter(reset(3, 101)).get("g")?.offset, 100);
});

const changeOf = (group: string): fc.Arbitrary<GroupOffsetChange> => {
  const generation = fc.nat(6);
  return fc.oneof(
    fc.record({ kind: fc.constant("claim" as const), group: fc.constant(group), generation, since: fc.nat(3) }),
    fc.record({
      kind: fc.constantFrom("commit" as const, "commit" as const, "reset" as const),
      group: fc.constant(group),
      generation,
      offset: fc.nat(9).map(offset),
    }),
    fc.record({ kind: fc.constant("forget" as const), group: fc.constant(group), generation }),
  );
};
const entries: fc.Arbitrary<GroupOffsetsEntry[]> = fc.array(
  fc.record({
    nowMs: fc.nat(50),
    changes: fc.array(fc.constantFrom("a", "b", "c").chain(changeOf), { minLength: 1, maxLength: 4 }),
  }),
  { maxLength: 30 },
);

test("property: generations never fall, offsets never fall within a generation, and stale changes have no effect", async () => {
  await fc.assert(
    fc.property(entries, (all) => {
      const table = new GroupOffsetTable();
      for (const entry of all) {
        for (const change of entry.changes) {
          const before = table.get(change.group);
          table.applyChanges({ nowMs: entry.nowMs, changes: [change] }, END);
          const after = table.get(change.group);
          if (change.kind === "forget" && before !== undefined && before.generation <= change.generation) {
            assert.equal(after, undefined);
            continue;
          }
          if (before === undefined) continue;
          assert.ok(after !== undefined && after.generation >= before.generation);
          if (change.generation < before.generation) assert.equal(after, before);
          const mayGoBack = change.kind === "reset" || (change.kind === "claim" && change.since >= before.generation);
          if (!mayGoBack) assert.ok((after.offset ?? -1) >= (before.offset ?? -1));
        }
      }
    }),
    { numRuns: 500 },
  );
});

test("property: all replicas agree to the byte, wherever one of them started from a snapshot", async () => {
  await fc.assert(
    fc.property(entries, fc.nat(30), (all, at) => {
      const one = new GroupOffsetTable();
      const other = new GroupOffsetTable();
      for (const [i, entry] of all.entries()) {
        if (i === at) {
          other.applyChanges(
            { nowMs: 1, changes: [{ kind: "commit", group: "left behind", generation: 9, offset: offset(9) }] },
            END,
          );
          other.decode(one.encode());
        }
        one.applyChanges(entry, END);
        if (i >= at) other.applyChanges(entry, END);
        if (i >= at) assert.deepEqual(other.decisions, one.decisions);
      }
      if (at < all.length) assert.deepEqual(other.encode(), one.encode());
    }),
  );
});

test("a full table with long names fits into a message between brokers", () => {
  const table = new GroupOffsetTable();
  for (let n = 0; n < limits.groupsPerPartition; n++) {
    table.applyChanges(
      { nowMs: 1, changes: [{ ...commit(1, 1), group: `${n}`.padEnd(limits.topicNameLength, "x") }] },
      END,
    );
  }
  assert.ok(table.encode().length < limits.peerMessageBytes / 16);
});
