import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../../../src/base/errors.ts";
import { carryForward } from "../../../../../src/core/broker/queues/leader/carry-forward.ts";
import { AppendedBatch, type JobBatch, laidOut } from "../../../../../src/core/broker/queues/leader/job-batch.ts";
import type { SegmentInfo } from "../../../../../src/core/storage/log.ts";
import { recordCodec } from "../../../../../src/node/record-codec.ts";
import { batchOf } from "../../../../support/batches.ts";
import { frame } from "../../../../support/frames.ts";
import { Partition } from "../state/partition.ts";
import { leaderOf, NOW_MS } from "./led-partition.ts";

const batchAt = (offset: number): JobBatch =>
  new AppendedBatch(frame({ index: 1, baseOffset: offset }), laidOut(batchOf(["x"]).body, 1, recordCodec));
const expiredBefore = (endOffset: number, bytes = 1_000): SegmentInfo[] => [
  { endOffset, bytes, last: { index: 100 } } as SegmentInfo,
];

test("a topic without groups carries a delayed record only until it is due", async () => {
  const partition = new Partition();
  partition.append(2, [{ dueMs: NOW_MS - 1 }, { position: 1, dueMs: NOW_MS + 1 }]);
  partition.carry(0, 2, [0, 1]);
  partition.trim(2);
  partition.append(1);
  await carryForward(leaderOf(partition, batchAt).led, expiredBefore(3));
  assert.deepEqual(partition.state.marks.offsets.list(0, 10), [1]);
});

test("retention writes nothing while the delayed records of the expired segments are too many to carry", async () => {
  const partition = new Partition();
  partition.append(1, [{ dueMs: NOW_MS + 1 }]);
  const { led, written } = leaderOf(partition, batchAt);
  assert.equal(await carryForward(led, expiredBefore(1, 1e9)), 0);
  assert.deepEqual(written, []);
});

test("retention keeps a job whose compression this broker lacks, and deletes a batch that nobody can read", async () => {
  const partition = new Partition();
  partition.step({ kind: "begin", group: 1, isOrdered: false, from: "earliest" });
  partition.append(2);
  const problems = [new QuireError("CORRUPT_BATCH", "not gzip"), new QuireError("UNSUPPORTED", "no zstd")];
  const { led } = leaderOf(
    partition,
    (baseOffset) => new AppendedBatch(frame({ index: 1, baseOffset }), problems[baseOffset] as QuireError),
  );
  assert.equal(partition.trim(await carryForward(led, expiredBefore(1))), 1);
  await assert.rejects(carryForward(led, expiredBefore(2)), { reason: "UNSUPPORTED" });
  assert.equal(partition.trim(2), 1);
});

test("retention examines no marks while only carried records have expired, and they are too many to carry again", async (t) => {
  const partition = new Partition();
  partition.append(1, [{ dueMs: NOW_MS - 1 }]);
  partition.step({ kind: "begin", group: 1, isOrdered: false, from: "earliest" });
  partition.carry(0, 1, [0]);
  partition.trim(1);
  for (const piece of partition.state.pieces) Object.assign(piece, { recordBytes: 1e9 });
  const { led } = leaderOf(partition, batchAt);
  t.mock.method(partition.state, "keepsMark", () => assert.fail("a mark was examined"));
  assert.equal(await carryForward(led, expiredBefore(1, 1e9)), 1);
});
