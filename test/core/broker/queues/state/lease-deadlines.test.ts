import assert from "node:assert/strict";
import { test } from "node:test";
import { Partition } from "./partition.ts";

const LEASE = { group: 1, lease: 7 } as const;
const GRANTED = { untilMs: 6_000, forMs: 5_000, attempt: { id: "a", call: "b", sentAt: "20270131T235900" } };
const CHANGED = { untilMs: 11_000, forMs: 9_000 };

/** Returns a partition with a lease of three jobs, the last two with a changed deadline. */
function leased(): Partition {
  const partition = new Partition();
  partition.step({ kind: "begin", group: 1, isOrdered: false, from: "earliest" });
  partition.append(3);
  partition.step({ kind: "grant", ...LEASE, worker: "w", leaseMs: 5_000, offsets: [0, 1, 2], deadlines: GRANTED });
  partition.step({ kind: "deadline", ...LEASE, offsets: [1, 2], ...CHANGED });
  return partition;
}

test("a snapshot keeps the deadlines of a lease, and that an overdue job may still succeed", () => {
  const [before, after] = [leased(), new Partition()];
  before.step({ kind: "settle", ...LEASE, offsets: [0], ending: "failed", awaitsResult: true });
  after.machine.restore(before.machine.snapshot());
  assert.deepEqual(after.group().leases.get(7)?.deadlines, { ...GRANTED, changed: { 1: CHANGED, 2: CHANGED } });
  assert.deepEqual(after.step({ kind: "settle", ...LEASE, offsets: [0], ending: "done" }).late, [0]);
});

test("a lease forgets the deadlines of settled jobs", () => {
  const partition = leased();
  const lease = partition.group().leases.get(7);
  partition.step({ kind: "settle", ...LEASE, offsets: [1], ending: "done" });
  assert.deepEqual(lease?.save().deadlines?.changed, { 2: CHANGED });
  partition.step({ kind: "settle", ...LEASE, offsets: [0], ending: "done" });
  assert.deepEqual(lease?.deadlines?.changed, { 2: CHANGED });
});
