import assert from "node:assert/strict";
import { test } from "node:test";
import { offset } from "../../../../src/base/ids.ts";
import { KIB } from "../../../../src/base/limits.ts";
import type { PartitionReader } from "../../../../src/core/broker/data-plane-port.ts";
import { batchOf } from "../../../support/batches.ts";
import { settle } from "../../../support/fake-clock.ts";
import { FakeReplica } from "../../../support/fake-replica.ts";
import { refusal } from "../../../support/refusals.ts";
import { AT, fixture } from "../fixture.ts";

const next = async (reader: PartitionReader): Promise<number[] | undefined> =>
  (await reader.next(1_000_000))?.frames.map(({ baseOffset }) => baseOffset);

/** Larger than the allowance that the pace of reads saves during a pause. */
const LARGE = "a".repeat(32 * KIB);

test("a reader continues at its position, and reports when there are more records", async () => {
  const { dataPlane, replica } = fixture();
  replica.add(["a", "b"]);
  const reader = dataPlane.reader(AT, offset(0));
  let ready = 0;
  reader.onReady(() => ready++);
  assert.deepEqual(await next(reader), [0]);
  assert.equal(await next(reader), undefined);
  replica.changed();
  assert.equal(ready, 0, "a change without more records is not reported");
  replica.add(["c"]);
  replica.add(["d"]);
  assert.equal(ready, 1, "reported once after each undefined");
  assert.deepEqual(await next(reader), [2, 3]);
  assert.equal(reader.position, 4);
  assert.equal(await next(reader), undefined);
  reader.close();
  replica.add(["e"]);
  assert.equal(ready, 1, "a closed reader reports nothing");
  assert.equal(replica.watchers.size, 0);
});

test("entries without records do not stop a reader", async () => {
  const { dataPlane, replica } = fixture();
  const reader = dataPlane.reader(AT, offset(0));
  let ready = 0;
  reader.onReady(() => ready++);
  assert.equal(await next(reader), undefined);
  replica.addNoOp();
  assert.equal(ready, 0);
  replica.add(["a"]);
  replica.addNoOp();
  assert.deepEqual(await next(reader), [0]);
  assert.equal(await next(reader), undefined);
  replica.add(["b"]);
  assert.deepEqual(await next(reader), [1]);
});

test("reads from disk wait for their turn while others write, and reads from memory do not", async () => {
  const { dataPlane, replica, clock } = fixture();
  const request = { ...AT, acks: "quorum", timeoutMs: 1_000 } as const;
  for (let turn = 0; turn < 3; turn++) {
    dataPlane.produce({ ...request, batch: batchOf([LARGE]) }, () => {});
    await settle();
    clock.advance(150);
  }
  replica.isCached = false;
  const reading = Array.from({ length: 3 }, () => next(dataPlane.reader(AT, offset(0))));
  await settle();
  assert.equal(replica.diskReads, 1);
  replica.isCached = true;
  assert.deepEqual(await next(dataPlane.reader(AT, offset(1))), [1, 2]);
  assert.equal(replica.diskReads, 1);
  replica.isCached = false;
  for (let turn = 0; turn < 2; turn++) {
    clock.advance(100);
    await settle();
  }
  assert.deepEqual(await Promise.all(reading), Array(3).fill([0, 1, 2]));
  assert.equal(replica.diskReads, 3);
});

test("a reader that waited for its turn checks the leadership and its position again", async () => {
  const { dataPlane, replica, clock } = fixture();
  dataPlane.produce({ ...AT, acks: "quorum", timeoutMs: 1_000, batch: batchOf([LARGE]) }, () => {});
  await settle();
  clock.advance(150);
  replica.isCached = false;
  const [first, second] = [dataPlane.reader(AT, offset(0)), dataPlane.reader(AT, offset(0))];
  const reading = [next(first), next(second)];
  await settle();
  assert.deepEqual(await reading[0], [0]);
  replica.stepDown(null);
  const refused = refusal("LEADER_UNKNOWN", () => reading[1]);
  clock.advance(100);
  await refused;
  assert.equal(replica.diskReads, 1);
});

test("a seek during a read from disk wins", async () => {
  const { dataPlane, replica } = fixture();
  for (const value of ["a", "b", "c"]) replica.add([value]);
  replica.isCached = false;
  const reader = dataPlane.reader(AT, offset(2));
  const reading = next(reader);
  while (replica.diskReads === 0) await Promise.resolve();
  reader.seek(offset(1));
  assert.deepEqual(await reading, [1, 2]);
});

test("a reader continues after the leadership was lost and regained", async () => {
  const { dataPlane, replica } = fixture();
  replica.add(["a"]);
  const reader = dataPlane.reader(AT, offset(0));
  let ready = 0;
  reader.onReady(() => ready++);
  await next(reader);
  assert.equal(await next(reader), undefined);
  replica.stepDown(null);
  assert.equal(ready, 1);
  await refusal("LEADER_UNKNOWN", () => next(reader));
  replica.role = "leader";
  replica.serving = true;
  replica.add(["b"]);
  assert.deepEqual(await next(reader), [1]);
});

test("retention before a reader's position does not change the position", async () => {
  const { dataPlane, replica } = fixture();
  replica.add(["a"]);
  const reader = dataPlane.reader(AT, offset(0));
  await next(reader);
  replica.addNoOp();
  replica.addNoOp();
  assert.equal(await next(reader), undefined);
  // The reader's log index is at two entries without records. Retention deletes them, and offset 1 stays the first one.
  replica.drop(3);
  replica.add(["b"]);
  assert.deepEqual(await next(reader), [1]);
});

test("retention beyond a reader's position ends the reader, with the range of offsets that exist", async () => {
  const { dataPlane, replica } = fixture();
  for (const value of ["a", "b", "c"]) replica.add([value]);
  const reader = dataPlane.reader(AT, offset(0));
  replica.drop(2);
  const error = await refusal("OFFSET_OUT_OF_RANGE", () => next(reader));
  assert.equal(error.details["earliest"], 2);
});

test("a reader reports when its topic is deleted", async () => {
  const { dataPlane, replicas, view } = fixture();
  const reader = dataPlane.reader(AT, offset(0));
  let ready = 0;
  reader.onReady(() => ready++);
  assert.equal(await next(reader), undefined);
  replicas.clear();
  view.removeTopic("orders");
  assert.equal(ready, 1);
  await refusal("TOPIC_NOT_FOUND", () => next(reader));
  await settle();
});

test("a reader is refused where this broker does not serve the partition", async () => {
  const { dataPlane, replica } = fixture();
  await refusal("OFFSET_OUT_OF_RANGE", () => dataPlane.reader(AT, offset(1)));
  replica.serving = false;
  await refusal("NOT_READY", () => dataPlane.reader(AT, offset(0)));
});

test("a reader skips a long run of entries without records by looking up the next record", async () => {
  const { dataPlane, replica } = fixture();
  replica.add(["a"]);
  const reader = dataPlane.reader(AT, offset(0));
  assert.equal((await reader.next(1_000_000))?.frames.length, 1);
  assert.equal(await reader.next(1_000_000), undefined);
  for (let n = 0; n < 5_000; n++) replica.addNoOp();
  replica.add(["b"]);
  replica.isCached = false;
  assert.equal((await reader.next(20_000))?.frames.length, 1);
  assert.equal(reader.position, 2);
  assert.ok(replica.diskReads <= 2, `${replica.diskReads} reads`);
  reader.close();
});

test("a reader does not continue in a later topic of the same name", async () => {
  const { dataPlane, replica, replicas, view } = fixture();
  replica.add(["a"]);
  const reader = dataPlane.reader(AT, offset(0));
  assert.deepEqual(await next(reader), [0]);
  replicas.clear();
  view.removeTopic("orders");
  for (const { replicaSetId } of view.addTopic("orders").assignments)
    replicas.set(replicaSetId, new FakeReplica(replicaSetId));
  for (const created of replicas.values()) for (const value of ["x", "y"]) created.add([value]);
  await refusal("TOPIC_NOT_FOUND", () => next(reader));
});

test("a reader does not miss a record that is committed just after it has found none", async () => {
  const { dataPlane, replica } = fixture();
  const reader = dataPlane.reader(AT, offset(0));
  const reading = next(reader);
  replica.add(["a"]);
  assert.deepEqual(await reading, [0]);
});
