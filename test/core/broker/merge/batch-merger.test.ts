import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../../src/base/errors.ts";
import { term } from "../../../../src/base/ids.ts";
import { limits } from "../../../../src/base/limits.ts";
import { Compression, plainHeader } from "../../../../src/base/records/record-batch.ts";
import { fragmentOfFrame } from "../../../../src/core/broker/compaction/fragments.ts";
import { copiedBatch } from "../../../../src/core/broker/copies/read-copy.ts";
import type { OfferedBatch } from "../../../../src/core/broker/data-plane-port.ts";
import { BASE_TIMESTAMP_MS, batchOf } from "../../../support/batches.ts";
import { busyLeader } from "./busy-leader.ts";

const from = (producerId: number, baseSequence: number, values = ["a", "b"]): OfferedBatch =>
  batchOf(values, { producerId, baseSequence });

test("batches that arrive while an entry is written become one entry, and each gets its own offset at its own acks level", () => {
  const { replica, dataPlane, send, answers, entries } = busyLeader();
  assert.equal(send(from(7, 0)), replica.term);
  send(batchOf(["c"]), { acks: "leader" });
  send(from(7, 2, ["d", "e", "f"]));
  assert.deepEqual(entries(), []);
  replica.syncAll();
  assert.deepEqual(entries(), [[2, 1, 3]]);
  assert.deepEqual(answers, [undefined, undefined, undefined]);
  replica.syncAll();
  assert.deepEqual(answers, [undefined, 3, undefined]);
  replica.commitAll();
  assert.deepEqual(answers, [1, 3, 4]);
  assert.equal(dataPlane.inflightBytes, 0);
  assert.equal(dataPlane.traffic.get(replica.replicaSetId)?.recordsIn, 7);
});

test("a batch does not wait if no entry is being written, or with acks=none", () => {
  const { replica, send, answers, entries } = busyLeader();
  replica.syncAll();
  send(from(7, 0));
  assert.deepEqual(entries(), [[2]]);
  send(from(8, 0));
  send(batchOf(["c"]), { acks: "none" });
  assert.deepEqual([entries(), answers[2]], [[[2], [2, 1]], -1]);
});

test("a retry gets the offset of its part: while it waits, and from a later leader that has restored a snapshot", () => {
  const { replica, send, answers, entries } = busyLeader();
  for (const batch of [from(7, 0), batchOf(["c"]), from(8, 0), from(7, 2), from(8, 0)]) send(batch);
  replica.commitAll();
  replica.commitAll();
  replica.machine.restore(replica.machine.snapshot());
  replica.term = term(4);
  for (const batch of [from(7, 0), from(8, 0), from(7, 2)]) send(batch);
  assert.deepEqual(answers, [1, 3, 4, 6, 4, 1, 4, 6]);
  assert.deepEqual(entries(), [[2, 1, 2, 2]]);
  assert.equal(replica.producers.size, 2);
});

test("a batch that cannot be merged is written unchanged, after those that waited", () => {
  const malformed = Buffer.from("0a03120278", "hex");
  const later = BASE_TIMESTAMP_MS + limits.mergedSpreadMs + 1;
  const others = {
    large: batchOf(["x".repeat(limits.mergedPartBytes)]),
    compressed: batchOf(["x"], { compression: Compression.gzip }),
    malformed: batchOf(["x"], { crc32: plainHeader(malformed).crc32, body: malformed }),
    "of another priority": batchOf(["x"], { priority: 1 }),
    "of another time": batchOf(["x"], { baseTimestampMs: later, maxTimestampMs: later }),
  };
  for (const [what, other] of Object.entries(others)) {
    const { replica, send, entries } = busyLeader();
    for (const batch of [from(7, 0), from(8, 0), other, from(9, 0)]) send(batch);
    for (let syncs = 0; syncs < 3; syncs++) replica.syncAll();
    assert.deepEqual(entries(), [[2, 2], [1], [2]], what);
    assert.equal(replica.frames[2]?.body, other.body, what);
  }
});

test("a merged batch keeps the priority of its parts, and stays within the limit for batches", () => {
  const { replica, send, entries } = busyLeader({ batchBytesMax: 1_000 });
  for (let count = 0; count < 5; count++) send(batchOf(["x".repeat(300)], { priority: 3 }));
  replica.syncAll();
  replica.syncAll();
  assert.deepEqual(entries(), [
    [1, 1, 1],
    [1, 1],
  ]);
  assert.equal(replica.frames[1]?.batch.priority, 3);
});

test("waiting batches are refused after an election, even if this broker leads again", () => {
  const { replica, dataPlane, send, answers, entries } = busyLeader();
  send(from(7, 0));
  send(from(8, 0));
  replica.term = term(5);
  replica.commitAll();
  assert.deepEqual([answers, entries(), dataPlane.inflightBytes], [["LEADER_UNKNOWN", "LEADER_UNKNOWN"], [], 0]);
});

test("if the waiting batches are refused, so is the batch that made them leave, and not because of a gap", (t) => {
  const { replica, send, answers, entries } = busyLeader();
  send(from(7, 0));
  t.mock
    .method(replica, "propose")
    .mock.mockImplementationOnce((_proposal, done) => done(new QuireError("NOT_READY", "the leader is changing")));
  send(batchOf(["x"], { producerId: 7, baseSequence: 2, priority: 1 }));
  assert.deepEqual([answers, entries()], [["NOT_READY", "NOT_READY"], []]);
});

test("compaction and copies do not take the parts of a merged batch for options of jobs", () => {
  const { replica, send } = busyLeader();
  send(from(7, 0));
  send(from(8, 0));
  replica.syncAll();
  const [, frame] = replica.frames;
  assert.ok(frame?.recordIndex !== undefined);
  assert.equal(fragmentOfFrame(frame).recordIndex, undefined);
  assert.equal(copiedBatch(frame).jobs.length, 0);
});
