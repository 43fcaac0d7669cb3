import assert from "node:assert/strict";
import { after, test } from "node:test";
import { grow, holdGrowth } from "../../../support/growth.ts";
import { startMemoryCluster } from "../../../support/memory-cluster.ts";

const { cluster, quire, until } = await startMemoryCluster({ brokers: 3 });
after(() => cluster.stop());

/** Creates a topic whose two partitions have two records and one. */
async function topicOf(name: string, replicas = 3) {
  const topic = quire.topic<number>(name);
  await topic.create({ partitions: 2, replicas });
  for (const partition of [0, 0, 1]) await topic.send(0, { partition });
  return topic;
}

test("a growth resolves with its fences, which take no offsets, and a second one adds to the first", async () => {
  const topic = await topicOf("twice");
  const first = { from: 2, to: 4, fences: [2, 1] };
  assert.deepEqual((await grow(topic, 4)).growths, [first]);
  assert.equal((await topic.send(0, { partition: 0 })).offset, 2);
  assert.equal((await topic.send(0, { partition: 3 })).offset, 0);
  const both = [first, { from: 4, to: 12, fences: [3, 1, 0, 1] }];
  assert.deepEqual((await grow(topic, 12)).growths, both);
  assert.deepEqual((await grow(topic, 12)).growths, both, "a repetition changes nothing");
  assert.deepEqual((await topic.update({ partitions: 13 })).growths, both);
});

test("a number that is no multiple is refused with the nearest ones", async () => {
  const topic = quire.topic("factor");
  await topic.create({ partitions: 3 });
  await assert.rejects(grow(topic, 7), { reason: "INVALID_FIELD", message: /not to 7; use 6 or 9$/ });
  await assert.rejects(grow(topic, 4), { reason: "INVALID_FIELD", message: /not to 4; use 6$/ });
  await assert.rejects(topic.update({ keepOrder: true }), { reason: "INVALID_SETTING" });
  assert.equal((await topic.describe()).partitions, 3);
});

test("given fences are recorded at once, unless a parent ends before its fence", async () => {
  const topic = await topicOf("given");
  const given = (fences: number[]) => topic.update({ partitions: 4, keepOrder: true, fences });
  await assert.rejects(given([1, 2]), { message: /given\/1 ends at offset 1, before its fence 2/ });
  await assert.rejects(given([1]), { message: /needs one for each of 2 partitions/ });
  assert.deepEqual((await given([1, 1])).growths, [{ from: 2, to: 4, fences: [1, 1] }]);
});

test("a parent that is held delays only its own children, and the request and the problems name it", async () => {
  const topic = await topicOf("held");
  using held = await holdGrowth(topic, { partitions: 4, at: "unrecorded", parents: [1] });
  assert.equal((await topic.send(0, { partition: 2 })).offset, 0);
  const waiting = topic.send(0, { partition: 3 });
  let isSent = false;
  void waiting.then(() => (isSent = true));
  const refusals = Promise.all([
    assert.rejects(topic.update({ partitions: 4, keepOrder: true, timeoutMs: 2_000 }), {
      reason: "NOT_READY",
      message: /is growing from 2 to 4 partitions, and waits for the fence of partition 1/,
    }),
    assert.rejects(topic.update({ partitions: 5, timeoutMs: 2_000 }), { reason: "RECONFIGURATION_IN_PROGRESS" }),
  ]);
  const isStuck = async () => (await quire.statistics().cluster()).problems.some(({ kind }) => kind === "GROWTH_STUCK");
  assert.ok(!(await isStuck()));
  await Promise.all([refusals, cluster.clock.advance(11_000)]);
  assert.ok(await isStuck());
  assert.ok(!isSent);
  await topic.send(0, { partition: 1 });
  assert.deepEqual((await held.release()).growths?.[0]?.fences, [2, 1], "the first fence counts");
  assert.equal((await waiting).offset, 0);
});

test("a growth continues while the number of replicas changes", async () => {
  const topic = await topicOf("resized", 1);
  using held = await holdGrowth(topic, { partitions: 4, at: "unrecorded" });
  await topic.update({ replicas: 3 });
  await until("the moves end", async () => (await topic.describe()).partitionStates.every(({ target }) => !target));
  assert.deepEqual((await held.release()).growths?.[0]?.fences, [2, 1]);
  await topic.update({ partitions: 8, keepOrder: true, replicas: 2 });
});

test("a topic that is deleted during a growth leaves nothing to the next one with its name", async () => {
  {
    using _ = await holdGrowth(await topicOf("deleted"), { partitions: 4, at: "unrecorded" });
    await quire.topic("deleted").delete();
  }
  const topic = await topicOf("deleted");
  await topic.send(0, { partition: 1 });
  assert.equal((await topic.describe()).growths, undefined);
  assert.deepEqual((await grow(topic, 4)).growths?.[0]?.fences, [2, 2]);
});
