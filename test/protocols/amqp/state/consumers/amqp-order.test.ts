import assert from "node:assert/strict";
import { test } from "node:test";
import { queueLimits } from "../../../../../src/base/limits.ts";
import { ByteReader, ByteWriter } from "../../../../../src/core/broker/formats/bytes.ts";
import { JOB_BYTES } from "../../../../../src/core/broker/queues/state/dead-letters.ts";
import { GroupState } from "../../../../../src/core/broker/queues/state/group-state.ts";
import { ServedGroupState } from "../../../../../src/core/broker/queues/state/served-group-state.ts";
import { UNTRIED } from "../../../../../src/core/broker/queues/state/tried-jobs.ts";
import { amqpGroup } from "../message-limits/amqp-group.ts";

test("a new leader hands out marked and unmarked messages in the order of the log, requeued ones included", async () => {
  const group = await amqpGroup({});
  for (const body of ["a", "b", "c", "d", "e", "f"])
    await group.publish([body], "bdf".includes(body) ? { ttlMs: 3_600_000 } : undefined);
  assert.deepEqual(await group.take(3), ["a", "b", "c"]);
  await group.settle("retry", 2, 0);

  await group.failOver();

  assert.deepEqual(await group.take(10), ["a", "c", "d", "e", "f"]);
});

test("a message that has failed again and again returns at once, and never runs alone", async () => {
  const group = await amqpGroup({});
  await group.publish(["a", "b"]);
  for (let attempt = 0; attempt < 12; attempt++) {
    assert.deepEqual(await group.take(2), ["a", "b"]);
    await group.settle("fail", 1);
    group.dispatcher().leases.expireAll("consumer");
    await group.pass();
  }
});

test("requeued messages do not fill an AMQP queue, but dead letters that wait do", () => {
  const state = new GroupState(false, 0);
  state.served = new ServedGroupState();
  const count = Math.ceil(queueLimits.triedBytesPerPartition / JOB_BYTES);
  const dying = { ...UNTRIED, deadReason: "rejected" } as const;
  for (let offset = 0; offset < count; offset++) state.tried.set(offset, UNTRIED);
  assert.equal(state.isFull, false);
  for (let offset = 0; offset < count; offset++) state.tried.set(offset, dying);
  assert.equal(state.isFull, true);
  state.tried.delete(0);
  assert.equal(state.isFull, false);
});

test("a snapshot keeps the consumers in their order", () => {
  const state = new GroupState(false, 0);
  state.served = new ServedGroupState();
  for (const worker of ["b", "a"])
    state.served.apply({ kind: "join", group: 1, worker, priority: 3, isExclusive: false });
  const writer = new ByteWriter();
  state.write(writer);
  assert.deepEqual(GroupState.read(new ByteReader(writer.written)).served?.save(), state.served.save());
});

test("a demoted message does not overtake earlier ones without a demotion", async () => {
  const group = await amqpGroup({ priorityMax: 255 });
  await group.publish(["a"], { priority: 1 });
  await group.publish(["b"], { priority: 1 });
  for (const demotion of [2, 1, 0]) await group.publish([`${demotion}`], { priority: 1, demotion });
  await group.failOver();

  assert.deepEqual(await group.take(4), ["a", "b", "0", "1"]);
  await group.settle("retry", 3, 0);
  assert.deepEqual(await group.take(10), ["a", "1", "2"]);
  assert.match(String(await group.publish(["c"], { demotion: 1 })), /demotion is 1/);
});
