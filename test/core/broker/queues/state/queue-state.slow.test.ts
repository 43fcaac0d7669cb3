import assert from "node:assert/strict";
import { test } from "node:test";
import { leaseId } from "../../../../../src/core/broker/queues/state/lease-id.ts";
import type { Mark } from "../../../../../src/core/broker/queues/state/marks.ts";
import { QueueState } from "../../../../../src/core/broker/queues/state/queue-state.ts";
import type { QueueStep, SettleStep } from "../../../../../src/core/broker/queues/state/queue-steps.ts";
import * as fc from "../../../../support/fast-check.ts";
import { Partition } from "./partition.ts";

const begin = (group = 1): QueueStep => ({ kind: "begin", group, isOrdered: false, from: "earliest" });
const grant = (lease: number, offsets: number[]): QueueStep => ({
  kind: "grant",
  group: 1,
  lease: leaseId(1, lease),
  worker: "w",
  leaseMs: 1_000,
  offsets,
});
const settle = (
  lease: number,
  ending: SettleStep["ending"],
  offsets: number[],
  more: Partial<SettleStep> = {},
): QueueStep => ({
  kind: "settle",
  group: 1,
  lease: leaseId(1, lease),
  ending,
  offsets,
  ...more,
});

function withRecords(records: number): Partition {
  const partition = new Partition();
  partition.append(records);
  partition.step(begin());
  return partition;
}

test("a job is granted only while it waits, and settled only by its lease", () => {
  const partition = withRecords(3);
  partition.step(grant(1, [0, 1]));
  assert.deepEqual(partition.step(grant(2, [1, 2, 3])).refused, [1, 3]);
  assert.deepEqual(partition.step(settle(2, "done", [1, 2])).refused, [1]);
  assert.deepEqual(partition.step(settle(2, "done", [2])).refused, [2]);
  assert.equal(partition.group().totals.done, 1);
});

test("attempts, failures and lost leases are counted separately, and a released job has had no attempt", () => {
  const partition = withRecords(1);
  (["failed", "lost", "released", "postponed"] as const).forEach((ending, at) => {
    partition.step(grant(at + 1, [0]));
    partition.step(settle(at + 1, ending, [0]));
    partition.step(settle(at + 1, ending, [0]));
  });
  const { attempts, failures, lostLeases } = partition.group().tried.get(0) ?? {};
  assert.deepEqual([attempts, failures, lostLeases], [3, 1, 1]);
});

test("a job that was only released needs no history while it runs again", () => {
  const partition = withRecords(2);
  for (const step of [grant(1, [0, 1]), settle(1, "released", [0]), settle(1, "postponed", [1]), grant(2, [0, 1])])
    partition.step(step);
  assert.deepEqual([...partition.group().tried.all.keys()], [1]);
});

test("a late success counts only for the last lease, if that was lost and the job still waits", () => {
  const partition = withRecords(3);
  partition.step(grant(1, [0, 1, 2]));
  partition.step(settle(1, "failed", [2]));
  partition.step(settle(1, "lost", [0, 1]));
  partition.step(grant(2, [1]));
  assert.deepEqual(partition.step(settle(1, "done", [0, 1, 2])), { count: 1, late: [0], refused: [1, 2] });
});

test("a success for a lease that was never committed counts only if an earlier leader may have sent it", () => {
  const partition = withRecords(1);
  assert.equal(partition.step(settle(1, "done", [0], { mayBeUncommitted: true })).count, 0);
  partition.term = 2;
  assert.equal(partition.step(settle(1, "done", [0])).count, 0);
  assert.deepEqual(partition.step(settle(1, "done", [0, 1], { mayBeUncommitted: true })), {
    count: 1,
    late: [0],
    refused: [1],
  });
});

test("a trim stops at the first record that is needed and not carried", () => {
  const partition = withRecords(10);
  partition.step({ kind: "skip", group: 1, why: "expired", offsets: [0, 1, 3, 4, 6, 7] });
  assert.equal(partition.trim(8), 2);
  partition.carry(2, 8, [2]);
  assert.equal(partition.trim(8), 2, "an entry that lacks a needed record counts for nothing");
  const index = partition.carry(2, 8, [2, 5]);
  assert.deepEqual(
    [partition.trim(8), partition.machine.oldestNeededIndex(), partition.state.pieceOf(5)?.index],
    [8, index, index],
  );
  partition.step({ kind: "cancel", group: 1, offsets: [2, 5] });
  partition.step({ kind: "sweep", from: 0, to: 0 });
  assert.equal(partition.machine.oldestNeededIndex(), Number.POSITIVE_INFINITY);
});

test("a group that begins between the copy and the trim loses nothing", () => {
  const partition = withRecords(4);
  partition.step({ kind: "skip", group: 1, why: "expired", offsets: [0, 1, 3] });
  partition.carry(0, 4, [2]);
  partition.step(begin(2));
  assert.equal(partition.trim(4), 0);
});

test("without groups, delayed records outlive retention, and the first group gets them", () => {
  const partition = new Partition();
  partition.append(4, [
    { position: 0, priority: 1 },
    { position: 1, dueMs: 2_000 },
    { position: 2, dueMs: 9_000 },
  ]);
  partition.step({ kind: "sweep", from: 0, to: 4, dueByMs: 5_000 });
  partition.carry(0, 4, [2]);
  assert.equal(partition.trim(4), 4);
  partition.step(begin());
  assert.deepEqual([partition.group().nextUnfinished(0), partition.group().countUnfinished(0, 4)], [2, 1]);
});

test("a deleted group does not begin again", () => {
  const partition = withRecords(1);
  partition.step({ kind: "end", group: 1 });
  partition.step(begin());
  assert.equal(partition.state.groups.size, 0);
});

test("of many dead letters, only the newest keep their error, and all keep their attempts", () => {
  const offsets = Array.from({ length: 1_500 }, (_, at) => at);
  const partition = withRecords(offsets.length);
  partition.step(grant(1, offsets));
  partition.step(settle(1, "failed", offsets, { error: "no", deadReason: "failed" }));
  assert.equal(partition.group().totals.deadLettered, 0, "not before their topic has them");
  partition.step({ kind: "bury", group: 1, offsets, holdsKeys: false });
  const { dead, tried } = partition.group();
  assert.deepEqual([dead.get(499)?.error, dead.get(500)?.error, tried.bytes], ["", "no", 0]);
  partition.step({ kind: "revive", group: 1, offsets: [0], priorities: [0], keys: [0] });
  assert.deepEqual([tried.get(0)?.attempts, dead.offsets.size], [1, 1_499]);
});

test("marks and job ids are found again among thousands, and a sweep keeps those of unfinished jobs", () => {
  const partition = new Partition();
  const job = (n: number) => ({
    position: n % 100,
    priority: n % 10,
    dueMs: 1 + ((n * 7_919) % 100_000),
    key: n - 50,
    jobId: `job-${n}`,
    uniqueUntilMs: n,
  });
  partition.step(begin());
  for (let base = 0; base < 3_000; base += 100)
    partition.append(
      100,
      Array.from({ length: 100 }, (_, at) => job(base + at)),
    );
  const finished = Array.from({ length: 1_000 }, (_, at) => 3 * at);
  partition.step({ kind: "cancel", group: 1, offsets: finished });
  partition.step({ kind: "sweep", from: 0, to: 3_000 });
  partition.step({ kind: "sweep-ids", nowMs: 1_500 });
  const marks: Mark[] = [];
  partition.state.marks.forEach(0, 3_000, (mark) => marks.push({ ...mark }));
  assert.equal(marks.length, 2_000);
  for (const { offset, priority, timeMs, key } of marks)
    assert.deepEqual([priority, timeMs, key], [job(offset).priority, job(offset).dueMs, job(offset).key]);
  for (let n = 0; n < 3_000; n++)
    assert.equal(partition.state.jobIds.find(`job-${n}`)?.offset, n % 3 !== 0 || n > 1_500 ? n : undefined);
});

const RECORDS = 12;
const offsets = fc.subarray(Array.from({ length: RECORDS + 1 }, (_, at) => at));
const lease = fc.integer({ min: 1, max: 4 });
const anyStep: fc.Arbitrary<QueueStep> = fc.oneof(
  {
    weight: 5,
    arbitrary: fc
      .tuple(lease, offsets)
      .map(([id, some]) => ({ ...grant(id, some), keys: some.map((each) => each + 1) })),
  },
  {
    weight: 8,
    arbitrary: fc
      .tuple(lease, fc.constantFrom("done", "failed", "postponed", "released", "lost" as const), offsets, fc.boolean())
      .map(([id, ending, some, dies]) => settle(id, ending, some, dies ? { deadReason: "failed", error: "ü" } : {})),
  },
  {
    weight: 3,
    arbitrary: fc
      .tuple(offsets, fc.boolean())
      .map(([some, holdsKeys]): QueueStep => ({ kind: "bury", group: 1, offsets: some, holdsKeys })),
  },
  {
    weight: 3,
    arbitrary: offsets.map(
      (some): QueueStep => ({ kind: "revive", group: 1, offsets: some, priorities: [], keys: [] }),
    ),
  },
  {
    weight: 2,
    arbitrary: fc
      .tuple(fc.constantFrom("cancel", "forget" as const), fc.nat(RECORDS))
      .map(([kind, one]): QueueStep => ({ kind, group: 1, offsets: [one] })),
  },
  {
    weight: 1,
    arbitrary: fc.oneof(
      fc.constant<QueueStep>({ kind: "drain", group: 1 }),
      fc.nat(4).map((before): QueueStep => ({ kind: "purge", before })),
    ),
  },
);

test("whatever the steps are, each record is unfinished or counted once, and a replica that restores snapshots stays equal", async () => {
  await fc.assert(
    fc.property(fc.array(anyStep, { maxLength: 40, size: "max" }), (steps) => {
      const [partition, restoring] = [withRecords(RECORDS), withRecords(RECORDS)];
      for (const step of steps) {
        assert.deepEqual(partition.step(step), restoring.step(step));
        restoring.machine.restore(Buffer.from(restoring.machine.snapshot()));
        assert.deepEqual(restoring.machine.snapshot(), partition.machine.snapshot());
        const group = partition.group();
        const { done, deadLettered, expired, cancelled, duplicate, discarded, revived } = group.totals;
        assert.equal(
          done + deadLettered + expired + cancelled + duplicate + discarded + group.countUnfinished(0, RECORDS),
          RECORDS + revived,
        );
        const leased = [...group.leases.values()].flatMap(({ jobs }) => jobs.offsets).sort((a, b) => a - b);
        assert.deepEqual(leased, group.leased.list(0, RECORDS));
        assert.ok([...leased, ...group.tried.all.keys()].every((offset) => group.isUnfinished(offset)));
        assert.ok(group.dead.offsets.list(0, RECORDS).every((offset) => !group.isUnfinished(offset)));
      }
    }),
    { seed: 1, numRuns: 300 },
  );
});

test("a success has the same effect on consecutive jobs as on each of them", async () => {
  await fc.assert(
    fc.property(fc.array(anyStep, { maxLength: 40, size: "max" }), (steps) => {
      const [whole, single] = [withRecords(RECORDS), withRecords(RECORDS)];
      for (const step of steps) {
        const parts =
          step.kind === "settle" && step.ending === "done"
            ? (step.offsets ?? []).map((offset) => ({ ...step, offsets: [offset] }))
            : [step];
        assert.deepEqual(
          whole.step(step).refused,
          parts.flatMap((part) => single.step(part).refused),
        );
        assert.deepEqual(whole.machine.snapshot(), single.machine.snapshot());
      }
    }),
    { seed: 1, numRuns: 300 },
  );
});

test("a lease of any size and spread knows its unsettled jobs, and a search finds the first job that does not run", async () => {
  const jobs = fc.array(fc.record({ gap: fc.constantFrom(1, 1, 1, 2, 700), isDone: fc.boolean() }), {
    minLength: 1,
    maxLength: 400,
    size: "max",
  });
  await fc.assert(
    fc.property(jobs, fc.boolean(), fc.nat(), (list, areGapsDone, start) => {
      let end = 0;
      const offsets = list.map(({ gap }) => {
        end += gap;
        return end - 1;
      });
      const partition = withRecords(end);
      const granted = new Set(offsets);
      partition.step({ ...grant(1, offsets), priorities: offsets.map((offset) => offset % 10) } as QueueStep);
      // One job in the gaps may stay.
      const waiting = areGapsDone || granted.has(start % end) ? end : start % end;
      partition.step({
        kind: "cancel",
        group: 1,
        offsets: Array.from({ length: end }, (_, at) => at).filter((at) => !granted.has(at) && at !== waiting),
      });
      const done = offsets.filter((_, at) => list[at]?.isDone);
      assert.deepEqual(partition.step(settle(1, "done", done)).refused, []);

      const left = offsets.filter((offset) => !done.includes(offset));
      const { offsets: held = [], priorities = [] } = partition.group().leases.get(leaseId(1, 1))?.jobs ?? {};
      assert.deepEqual([held, priorities], [left, left.map((offset) => offset % 10)]);
      assert.deepEqual(
        [partition.group().nextUnleased(0), partition.group().nextUnleased(waiting + 1)],
        [waiting, Math.max(end, waiting + 1)],
      );
    }),
    { numRuns: 40, seed: 1 },
  );
});

const filter = (version: number, before: number, offsets: number[]): QueueStep => ({
  kind: "filter",
  group: 1,
  version,
  before,
  offsets,
});

test("a filter skips no job that a worker has got, and no record beyond the end of the log", () => {
  const partition = withRecords(5);
  partition.step(grant(1, [1, 2]));
  partition.step(settle(1, "failed", [2]));
  partition.step(filter(0, 9, [0, 4, 4, 9]));
  const group = partition.group();
  assert.deepEqual(
    [group.totals.skipped, group.countUnfinished(1, 3), group.isUnfinished(5), group.filteredTo],
    [3, 2, true, 5],
  );
});

test("a new filter begins again at the start, and the step of a former one changes nothing", () => {
  const partition = withRecords(3);
  for (const step of [filter(0, 3, [0, 1]), filter(1, 1, []), filter(0, 3, [1, 3])]) partition.step(step);
  const restored = new QueueState();
  restored.decode(partition.state.encode());
  const { filterVersion, filteredTo, totals } = restored.groups.get(1) ?? assert.fail();
  assert.deepEqual([filterVersion, filteredTo, totals.skipped], [1, 1, 1]);
});
