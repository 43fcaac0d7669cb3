import assert from "node:assert/strict";
import { test } from "node:test";
import { GroupOffsetTable } from "../../../../src/core/broker/group-offsets/group-offset-table.ts";
import { AbortedOffsets } from "../../../../src/core/broker/transactions/participant/aborted-offsets.ts";
import { TransactionLog } from "./transaction-log.ts";

const abortedOf = ({ machine }: TransactionLog): number[] => machine.stateOf(AbortedOffsets).offsets.list(0, 100);

test("readers and trims stop at the oldest open transaction, and only aborted records are marked", () => {
  const log = new TransactionLog();
  log.append(1);
  for (const producerId of [1, 2, 1]) log.write(producerId, 2);
  assert.deepEqual([log.open.firstNeededOffset(), log.trim(7)], [1, 1]);
  log.mark(1, false);
  assert.equal(log.open.firstNeededOffset(), 3);
  log.mark(2, true);
  log.mark(2, false);
  assert.deepEqual([log.open.isEmpty, abortedOf(log)], [true, [1, 2, 5, 6]]);
});

test("aborted offsets before the log start are forgotten", () => {
  const log = new TransactionLog();
  log.write(1, 2);
  log.mark(1, false);
  log.trim(1);
  log.write(2, 1);
  log.mark(2, false);
  assert.deepEqual(abortedOf(log), [1, 2]);
});

test("one transaction holds a group's offset, which counts only after the commit, even under a newer owner", () => {
  const log = new TransactionLog();
  log.append(10);
  const hold = (producerId: number, generation: number, firstOffset: number, offset: number): string =>
    log.participate({
      kind: "hold-offset",
      producerId,
      epoch: 0,
      group: "g",
      since: 0,
      generation,
      firstOffset,
      offset,
    }).kind;
  const table = log.machine.stateOf(GroupOffsetTable);
  assert.deepEqual([hold(1, 2, 0, 4), hold(1, 2, 0, 4), hold(2, 2, 0, 5)], ["accepted", "accepted", "busy"]);
  log.mark(1, false);
  assert.deepEqual([hold(2, 1, 0, 5), hold(2, 2, 0, 5), table.get("g")?.offset], ["stale", "accepted", undefined]);
  table.applyChanges(
    { nowMs: 0, changes: [{ kind: "claim", group: "g", generation: 3, since: 0 }] },
    log.machine.nextOffset,
  );
  log.mark(2, true);
  assert.deepEqual([table.get("g")?.offset, table.get("g")?.generation], [5, 3]);
  assert.deepEqual([hold(3, 3, 4, 9), hold(3, 3, 5, 9)], ["processed", "accepted"]);
});

test("held jobs stay in their lease until the marker finishes or returns them", () => {
  const log = new TransactionLog();
  log.step({ kind: "begin", group: 1, isOrdered: false, from: "earliest" });
  log.append(3);
  log.step({ kind: "grant", group: 1, lease: 7, worker: "w", leaseMs: 1_000, offsets: [0, 1, 2] });
  const hold = (producerId: number, offsets: number[]) =>
    log.participate({ kind: "hold-jobs", producerId, epoch: 0, group: 1, lease: 7, offsets });
  assert.deepEqual(
    [hold(1, [0]).kind, hold(1, [0]).kind, hold(2, [0, 1]), hold(2, [1]).kind],
    ["accepted", "accepted", { kind: "lost", offsets: [0] }, "accepted"],
  );
  assert.deepEqual(log.step({ kind: "settle", group: 1, lease: 7, ending: "done", offsets: [0, 1] }).refused, [0, 1]);
  assert.deepEqual(log.step({ kind: "settle", group: 1, lease: 7, ending: "lost" }).refused, [0, 1]);
  log.mark(1, true);
  log.mark(2, false);
  assert.deepEqual(
    [
      log.group().isUnfinished(0),
      log.group().isWaiting(1),
      log.group().tried.get(1)?.failures,
      log.group().leases.size,
    ],
    [false, true, 0, 0],
  );
});

test("aborted records are no jobs of present or later queue groups, and count in no total", () => {
  const log = new TransactionLog();
  log.step({ kind: "begin", group: 1, isOrdered: false, from: "earliest" });
  log.append(1);
  log.write(1, 2);
  log.append(1);
  log.mark(1, false);
  log.step({ kind: "begin", group: 2, isOrdered: false, from: "earliest" });
  for (const group of [log.group(1), log.group(2)]) {
    assert.deepEqual(
      [group.nextUnfinished(0), group.nextUnfinished(1), Math.max(...Object.values(group.totals))],
      [0, 3, 0],
    );
  }
});
