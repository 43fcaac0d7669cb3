import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { QuireError } from "../../../../src/base/errors.ts";
import { term } from "../../../../src/base/ids.ts";
import type { FenceRequest } from "../../../../src/core/broker/growth/fence-writer.ts";
import { batchOf } from "../../../support/batches.ts";
import { AT } from "../fixture.ts";
import { busyLeader } from "../merge/busy-leader.ts";

const OLD = { routedBy: 1 };
const from = (baseSequence: number) => batchOf(["x"], { producerId: 7, baseSequence });

/** A leader that is writing the record at offset 0. */
function parent() {
  const scene = busyLeader();
  const fence = (change: Partial<FenceRequest> = {}) =>
    scene.dataPlane.fence({
      ...AT,
      topicId: scene.topic.topicId,
      partitions: 2,
      mayWrite: true,
      expectedEnd: 0,
      ...change,
    });
  return { ...scene, fence };
}

test("a fence follows the batches in the merger, is written once, and takes no offset", async () => {
  const { replica, send, answers, fence } = parent();
  send(from(0), OLD);
  const asked = [fence(), fence(), fence({ mayWrite: false })];
  replica.commitAll();
  assert.deepEqual(await Promise.all([...asked, fence()]), Array(4).fill({ fence: 2, end: 0 }));
  send(batchOf(["x"]));
  replica.commitAll();
  assert.deepEqual([answers, replica.frames.length], [[1, 2], 4]);
});

test("a proposed fence only delays a batch with an old divisor, and a lost one lets it pass", async () => {
  const { replica, send, answers, fence } = parent();
  replica.commitAll();
  const asked = fence();
  send(from(0), OLD);
  await turn();
  assert.deepEqual(answers, ["NOT_READY"]);
  replica.frames.pop();
  replica.failAll(new QuireError("THROTTLED", "refused by the test"));
  await assert.rejects(asked, { reason: "THROTTLED" });
  send(from(0), OLD);
  replica.commitAll();
  assert.deepEqual(answers, ["NOT_READY", 1]);
});

test("behind a fence, a retry gets its offset, and new batches with an old divisor are refused, also after a gap", async () => {
  const { replica, send, answers, fence } = parent();
  send(from(0), OLD);
  void fence();
  replica.commitAll();
  replica.machine.restore(replica.machine.snapshot());
  replica.term = term(4);
  for (const batch of [from(0), from(1), from(2), batchOf(["x"])]) send(batch, OLD);
  send(from(1), { routedBy: 2 });
  send(from(2));
  replica.commitAll();
  replica.commitAll();
  await turn();
  assert.deepEqual(answers, [1, 1, "PARTITIONS_ADDED", "PARTITIONS_ADDED", "PARTITIONS_ADDED", 2, 3]);
});

test("a leader that has not applied the entries of earlier terms accepts no batch with a divisor", () => {
  const { replica, send, answers } = parent();
  replica.serving = false;
  send(batchOf(["x"]), OLD);
  assert.deepEqual(answers, ["NOT_READY"]);
});

test("a fence that only the metadata has refuses a batch, after the leadership is confirmed", async () => {
  const { replica, topic, send, answers } = parent();
  Object.assign(topic, { growths: [{ from: 1, to: 2, fences: [0] }] });
  send(from(0), OLD);
  replica.readIndexFails = new QuireError("QUORUM_UNAVAILABLE", "refused by the test");
  send(from(0), OLD);
  await turn();
  assert.deepEqual(answers, ["PARTITIONS_ADDED", "QUORUM_UNAVAILABLE"]);
});

test("a child accepts no record until the fence of its parent is recorded", () => {
  const { replica, replicas, view, send, answers } = parent();
  const topic = view.addTopic("grown", 2, { growths: [{ from: 1, to: 2, fences: [null] }] });
  for (const { replicaSetId } of topic.assignments) replicas.set(replicaSetId, replica);
  const child = { topic: "grown", partition: 1 };
  send(batchOf(["x"]), child);
  Object.assign(topic, { growths: [{ from: 1, to: 2, fences: [0] }] });
  send(batchOf(["x"]), child);
  replica.commitAll();
  replica.commitAll();
  assert.deepEqual(answers, ["NOT_READY", 1]);
});

test("only a confirmed leader of this very topic reports that its log is short", async () => {
  const { replica, fence } = parent();
  replica.commitAll();
  const check = { mayWrite: false, expectedEnd: 5 };
  assert.deepEqual(await fence(check), { fence: null, end: 1 });
  await assert.rejects(fence({ topicId: "other" }), { reason: "NOT_READY" });
  replica.readIndexFails = new QuireError("QUORUM_UNAVAILABLE", "refused by the test");
  await assert.rejects(fence(check), { reason: "QUORUM_UNAVAILABLE" });
});

test("a fence whose growth a recovery has lost refuses nothing, and the next growth writes its own", async () => {
  const { replica, view, send, answers, fence } = parent();
  void fence({ partitions: 4 });
  replica.commitAll();
  await turn();
  Object.assign(view, { clusterId: "recovered" });
  replica.term = term(4);
  send(from(0), OLD);
  const asked = fence();
  replica.commitAll();
  assert.deepEqual([answers, await asked], [[1], { fence: 2, end: 0 }]);
});
