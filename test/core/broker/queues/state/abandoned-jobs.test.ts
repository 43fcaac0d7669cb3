import assert from "node:assert/strict";
import { test } from "node:test";
import { Partition } from "./partition.ts";

const ABANDON = { kind: "abandon", group: 1, from: 0, to: 6, dueByMs: 5_000 } as const;

/** Has a dead letter, an unwritten one, a due retry, a later retry, a delayed job, and two plain jobs. */
function unusedGroup(): Partition {
  const partition = new Partition();
  partition.step({ kind: "begin", group: 1, isOrdered: false, from: "earliest" });
  partition.append(7, [{ position: 4, dueMs: 9_000 }]);
  partition.step({ kind: "condemn", group: 1, offsets: [0, 1], reason: "expired", error: "" });
  partition.step({ kind: "bury", group: 1, offsets: [0], holdsKeys: false });
  partition.step({ kind: "grant", group: 1, lease: 1, worker: "w", leaseMs: 1, offsets: [2, 3] });
  partition.step({ kind: "settle", group: 1, lease: 1, ending: "failed", offsets: [2], dueMs: 2_000 });
  partition.step({ kind: "settle", group: 1, lease: 1, ending: "failed", offsets: [3], dueMs: 9_000 });
  partition.step({ kind: "unused", group: 1, sinceMs: 1_000, untilMs: 5_000 });
  return partition;
}

test("an abandoned group keeps later jobs, those that are not due, and unwritten dead letters, also after a snapshot", () => {
  const partition = unusedGroup();
  partition.state.decode(partition.state.encode());

  assert.equal(partition.step(ABANDON).count, 3);

  const group = partition.group();
  assert.deepEqual(
    [0, 1, 2, 3, 4, 5, 6].filter((offset) => group.isUnfinished(offset)),
    [1, 3, 4, 6],
  );
  assert.deepEqual([[...group.tried.all.keys()], group.dead.offsets.size, group.totals.discarded], [[1, 3], 0, 2]);
});

test("a group that has run a job since the leader chose the step loses nothing", () => {
  const partition = unusedGroup();
  partition.step({ kind: "grant", group: 1, lease: 2, worker: "w", leaseMs: 1, offsets: [6] });
  partition.step({ kind: "settle", group: 1, lease: 2, ending: "done" });

  assert.equal(partition.step(ABANDON).count, 0);
});
