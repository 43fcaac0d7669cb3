import assert from "node:assert/strict";
import { test } from "node:test";
import { IdMode } from "../../../../../src/base/queues/job-options.js";
import { EntryKind } from "../../../../../src/base/records/entry-kind.js";
import { encodeJobIndex } from "../../../../../src/core/broker/formats/job-index.js";
import { encodeSteps } from "../../../../../src/core/broker/transactions/steps-codec.js";
import { Partition, PLAIN } from "./partition.js";

const REPLACING = { ...PLAIN, jobId: "a", idMode: IdMode.replace, replaces: [0] };
const BEGIN = { kind: "begin", group: 1, isOrdered: false, from: "earliest" } as const;

for (const commit of [true, false]) {
  test(`a snapshot keeps the replacement of an open transaction until its ${commit ? "commit" : "abort"}`, () => {
    const partition = new Partition();
    partition.step(BEGIN);
    partition.append(1, [{ jobId: "a" }]);
    const recordIndex = { bytes: encodeJobIndex({ occurrence: undefined, jobs: [REPLACING] }), crc32: 0 };
    partition.apply(EntryKind.records, Buffer.alloc(1), { offsetSpan: 1, isTransactional: true, recordIndex });
    partition.machine.restore(partition.machine.snapshot());
    assert.ok(partition.group().isUnfinished(0));
    partition.apply(
      EntryKind.transaction,
      encodeSteps([JSON.stringify({ kind: "marker", producerId: 0, epoch: 0, commit })]),
    );
    partition.machine.restore(partition.machine.snapshot());
    partition.step({ ...BEGIN, group: 2 });
    const survivors = [
      partition.group(1).nextUnfinished(0),
      partition.group(2).nextUnfinished(0),
      partition.state.jobIds.find("a")?.offset,
    ];
    assert.deepEqual(survivors, commit ? [1, 1, 1] : [0, 0, 0]);
  });
}

test("a replaced job that runs beyond retention and a snapshot keeps its retries, and is forgotten when its lease ends", () => {
  const partition = new Partition();
  partition.step(BEGIN);
  partition.append(1, [{ jobId: "a" }]);
  partition.step({
    kind: "grant",
    group: 1,
    lease: 7,
    worker: "w",
    leaseMs: 1_000,
    offsets: [0],
    retries: [[5, 0, 0, [0]]],
  });
  partition.append(1, [REPLACING]);
  partition.carry(0, 2, [0, 1]);
  assert.equal(partition.trim(1), 1);
  partition.machine.restore(partition.machine.snapshot());
  assert.deepEqual(partition.group().leases.get(7)?.retries, [[5, 0, 0, [0]]]);
  partition.step({ kind: "settle", group: 1, lease: 7, ending: "lost" });
  partition.trim(2);
  assert.deepEqual([partition.group().totals.cancelled, partition.state.idEffects.isEmpty], [1, true]);
});

test("without groups, a sweep removes the mark and the id of a replaced job", () => {
  const partition = new Partition();
  partition.append(2, [
    { jobId: "a", dueMs: 9_000 },
    { ...REPLACING, position: 1, dueMs: 9_000 },
  ]);
  partition.step({ kind: "sweep", from: 0, to: 2 });
  partition.step({ kind: "sweep-ids", nowMs: 1_000 });
  assert.deepEqual([partition.state.marks.offsets.list(0, 2), partition.state.jobIds.size], [[1], 1]);
});
