import assert from "node:assert/strict";
import { test } from "node:test";
import type { NodeId } from "../../../../src/base/ids.ts";
import { EntryKind } from "../../../../src/base/records/entry-kind.ts";
import { plainHeader } from "../../../../src/base/records/record-batch.ts";
import type { Scheduler } from "../../../../src/base/scheduler/scheduler.ts";
import { systemRandom } from "../../../../src/base/system-ports.ts";
import { UNDELAYED_MARKS_MAX } from "../../../../src/core/broker/queues/state/note-jobs.ts";
import { takeJobs } from "../../../../src/core/broker/queues/take-jobs.ts";
import { amqpLimits } from "../../../../src/protocols/amqp/model/amqp-limits.ts";
import type { QueueRules } from "../../../../src/protocols/amqp/model/topology.ts";
import { amqpWorkerId } from "../../../../src/protocols/amqp/model/worker-id.ts";
import type { Consumers } from "../../../../src/protocols/amqp/state/consumers/consumers.ts";
import { immediateLane, stalledWhile } from "../../../support/immediate-lane.ts";
import { amqpGroup } from "./message-limits/amqp-group.ts";

/** A queue whose consumer has left long ago. */
async function leftQueue(rules: Partial<QueueRules> = {}) {
  const group = await amqpGroup(rules);
  group.queue().detach(group.consumer, true);
  for (let second = 0; second < 8; second++) await group.pass(1_000);
  return group;
}

test("a message for a queue without workers costs no round and no tick, also after a failover", async (context) => {
  const group = await leftQueue();
  const rounds = context.mock.method(Object.getPrototypeOf(group.dispatcher()), "advance");
  const ticks = context.mock.method(Object.getPrototypeOf(group.dispatcher()), "tick");
  await group.publish(["a"]);
  await group.pass(1_000);
  assert.equal(ticks.mock.callCount(), 0);
  await group.failOver();
  await group.publish(["b"]);
  for (let second = 0; second < 8; second++) await group.pass(1_000);
  ticks.mock.resetCalls();
  await group.publish(["c"]);
  await group.pass(1_000);
  assert.deepEqual([rounds.mock.callCount(), ticks.mock.callCount()], [0, 0]);
});

test("a new leader finds an expiry that got no mark because the queue had too many", async () => {
  const group = await leftQueue({ deadLetterExchange: "dead" });
  const { marks } = group.dispatcher().partition.state;
  // These records are purged unread, so they need no bytes.
  const body = Buffer.alloc(0);
  const batch = plainHeader(body, { recordCount: UNDELAYED_MARKS_MAX, baseTimestampMs: 0, maxTimestampMs: 0 });
  group.replica.propose({ kind: EntryKind.records, batch, body }, () => {});
  await group.dispatcher().leases.drain();
  marks.offsets.add(0, UNDELAYED_MARKS_MAX);
  await group.offer(["a"], { ttlMs: 100 });
  marks.offsets.delete(0, UNDELAYED_MARKS_MAX);
  assert.equal(marks.offsets.size, 0);
  await group.failOver();
  for (let step = 0; step < 3; step++) await group.pass(200);
  assert.deepEqual(group.letters, ["a expired"]);
});

test("a consumer and a count find the messages that have arrived in a dormant queue", async () => {
  const group = await leftQueue();
  await group.publish(["a"]);
  assert.equal(await group.ready(), 1);
  await group.publish(["b", "c"]);
  group.queue().attach(group.consumer);
  assert.deepEqual(await group.take(5), ["a", "b", "c"]);
});

test("a worker without a stream gets the messages of a dormant queue", async () => {
  const group = await leftQueue();
  await group.publish(["a"]);
  const taking = takeJobs(group.queue(), { countMax: 5, leaseMs: 1_000 }, systemRandom);
  await group.pass(200);
  assert.deepEqual(
    (await taking).map(({ offsets }) => offsets),
    [[0]],
  );
});

test("limits and expiry apply to a queue without workers", async () => {
  const cases = [
    [{ lengthMax: 0 }, undefined, "a maxlen"],
    [{ messageTtlMs: 100 }, undefined, "a expired"],
    [{}, { ttlMs: 100 }, "a expired"],
  ] as const;
  for (const [rules, options, letter] of cases) {
    const group = await leftQueue({ ...rules, deadLetterExchange: "dead" });
    await group.publish(["a"], options);
    for (let step = 0; step < 3; step++) await group.pass(200);
    assert.deepEqual(group.letters, [letter]);
  }
});

test("a limit that a dormant queue gets applies to the messages that it has", async () => {
  const group = await leftQueue();
  await group.publish(["a", "b"]);
  await group.configure({ lengthMax: 1, deadLetterExchange: "dead" });
  for (let step = 0; step < 3; step++) await group.pass(200);
  assert.deepEqual(group.letters, ["a maxlen"]);
});

test("a queue with abandonAfterMs counts the time in which messages wait, and rests again without them", async (context) => {
  const group = await leftQueue();
  const passMinutes = async (minutes: number): Promise<void> => {
    for (let second = 0; second < 60 * minutes; second++) await group.pass(1_000, 2);
  };
  await group.configure({}, false, { abandonAfterMs: 3_600_000 });
  await passMinutes(0.2);
  await group.publish(["a"]);
  await passMinutes(1.2);
  assert.notEqual(group.dispatcher().state.unusedSinceMs, 0);
  await group.dispatcher().leases.drain();
  await passMinutes(1.2);
  assert.equal(group.dispatcher().state.unusedSinceMs, 0);
  const ticks = context.mock.method(Object.getPrototypeOf(group.dispatcher()), "tick");
  await passMinutes(0.1);
  assert.equal(ticks.mock.callCount(), 0);
});

test("a queue that keeps finished jobs goes on ticking, because ticks delete them", async (context) => {
  const group = await leftQueue();
  await group.configure({}, false, { keepFinishedMs: 60_000 });
  for (let second = 0; second < 8; second++) await group.pass(1_000);
  const ticks = context.mock.method(Object.getPrototypeOf(group.dispatcher()), "tick");
  await group.pass(1_000);
  assert.equal(ticks.mock.callCount(), 1);
});

test("a new leader leaves a queue to its background work, unless a client uses it", async () => {
  let isBusy = false;
  const background = stalledWhile(() => isBusy);
  const scheduler = { replication: immediateLane, background: () => background, of: () => immediateLane };
  const group = await amqpGroup({}, { scheduler: scheduler as unknown as Scheduler });
  await group.publish(["a"]);
  isBusy = true;
  await group.failOver();
  assert.equal(group.dataPlane.queues.all[0]?.dispatchers.size, 0);
  assert.deepEqual(await group.take(1), ["a"]);
});

test("a queue with an idle consumer gets no ticks until the consumer's stream or broker is lost", async (context) => {
  for (const lost of ["stream", "broker"]) {
    const group = await amqpGroup({});
    const consumer = { ...group.consumer, workerId: amqpWorkerId(2 as NodeId, systemRandom) };
    let isAlive = true;
    Object.assign(group.view, { brokers: () => [{ nodeId: 2 }], isAlive: () => isAlive });
    group.view.changed();
    group.queue().attach(consumer);
    const consumers = group.dispatcher().consumers as Consumers;
    await consumers.join(consumer.workerId, { priority: 0, isExclusive: false });
    for (let second = 0; second < 8; second++) await group.pass(1_000);
    const ticks = context.mock.method(consumers, "tick");
    await group.pass(1_000);
    assert.equal(ticks.mock.callCount(), 0);

    if (lost === "stream") group.queue().detach(consumer, false);
    else {
      isAlive = false;
      group.view.changed();
    }
    for (let tick = 0; tick <= amqpLimits.unreachableTicks; tick++) await group.pass(1_000);
    assert.equal(consumers.has(consumer.workerId), false, lost);
  }
});
