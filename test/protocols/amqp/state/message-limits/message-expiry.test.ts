import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../../../src/base/errors.ts";
import { answerRequest } from "../../../../../src/core/broker/queues/partition-requests.ts";
import { amqpLimits } from "../../../../../src/protocols/amqp/model/amqp-limits.ts";
import { AT } from "../../../../core/broker/fixture.ts";
import { amqpGroup } from "./amqp-group.ts";

const DLX = { deadLetterExchange: "dlx" };

test("each message expires at the smaller of its two TTLs, wherever it is in the queue", async () => {
  const queue = await amqpGroup({ ...DLX, messageTtlMs: 900 });
  await queue.publish(["plain"]);
  await queue.publish(["long"], { ttlMs: 5_000 });
  await queue.publish(["short"], { ttlMs: 300 });
  await queue.pass(299);
  assert.deepEqual([queue.letters, await queue.ready()], [[], 3]);
  await queue.pass(1);
  assert.deepEqual([queue.letters, await queue.ready()], [["short expired"], 2]);
  await queue.pass(600);
  assert.deepEqual(queue.letters, ["short expired", "plain expired", "long expired"]);
  const { state } = queue.dispatcher();
  assert.deepEqual([state.countUnfinished(0, 3), state.dead.offsets.size, state.tried.all.size], [0, 0, 0]);
});

test("an expired message is neither counted nor delivered, although its timer is late", async () => {
  for (const look of ["ready", "take"] as const) {
    const queue = await amqpGroup({ messageTtlMs: 5_000 });
    await queue.publish(["a"]);
    assert.equal(await queue.ready(), 1);
    queue.clock.adjustWallClock(5_000);
    assert.deepEqual(await queue[look](1), look === "ready" ? 0 : []);
  }
});

for (const hasFailover of [false, true]) {
  test(`a held message does not expire, and keeps its time when it returns${hasFailover ? " to a new leader" : ""}`, async () => {
    const queue = await amqpGroup({ ...DLX, messageTtlMs: 2_000 });
    await queue.publish(["early", "late", "done"]);
    await queue.take(3);
    await queue.settle("retry", 0);
    if (hasFailover) await queue.failOver();
    await queue.pass(1_799);
    assert.deepEqual(queue.letters, []);
    await queue.pass(5);
    assert.deepEqual(queue.letters, ["early expired"]);
    await queue.giveRoom(1);
    await queue.settle("retry", 1);
    await queue.settle("done", 2);
    assert.deepEqual(queue.letters, ["early expired", "late expired"]);
    assert.equal(queue.delivered().length, 3);
  });
}

test("a TTL of 0 delivers only to a consumer that waits", async () => {
  const queue = await amqpGroup({ ...DLX, messageTtlMs: 0 });
  await queue.publish(["nobody"]);
  await queue.giveRoom(1);
  await queue.publish(["taken", "no room"]);
  assert.deepEqual([queue.delivered(), queue.letters], [["taken"], ["nobody expired", "no room expired"]]);
});

test("a TTL of 0 delivers to a waiting consumer after a slow commit too", async () => {
  const queue = await amqpGroup({ ...DLX, messageTtlMs: 0 });
  await queue.giveRoom(1);
  const { replica } = queue;
  const propose = replica.propose.bind(replica);
  replica.propose = (...proposal) => {
    propose(...proposal);
    Object.assign(replica.frames.at(-1) as object, { acceptedTimeMs: queue.clock.wallMs() - 5_000 });
  };
  await queue.publish(["taken", "no room"]);
  assert.deepEqual([queue.delivered(), queue.letters], [["taken"], ["no room expired"]]);
});

test("a TTL of 0 waits for the first credit of a consumer that has just joined, but not for long", async () => {
  const queue = await amqpGroup({ ...DLX, messageTtlMs: 0 });
  const join = async (worker: string) => {
    const request = { ...AT, kind: "join", group: 1, worker, priority: 0, isExclusive: false } as const;
    await Promise.all([answerRequest(queue.dispatcher(), request), queue.pass()]);
  };
  await join(queue.consumer.workerId);
  await queue.publish(["taken", "no room"]);
  await queue.giveRoom(1);
  await queue.pass(200);
  assert.deepEqual([queue.delivered(), queue.letters], [["taken"], ["no room expired"]]);
  await join("silent");
  await queue.publish(["nobody"]);
  await queue.pass(1_100);
  assert.deepEqual(queue.letters.at(-1), "nobody expired");
});

test("the TTL of a delayed message counts from its due time", async () => {
  const queue = await amqpGroup({ ...DLX, messageTtlMs: 2_000 });
  await queue.publish(["queue"], { delayMs: 5_000 });
  await queue.publish(["own"], { delayMs: 5_000, ttlMs: 1_000 });
  await queue.pass(5_999);
  assert.deepEqual(queue.letters, []);
  await queue.pass(5);
  await queue.pass(1_000);
  assert.deepEqual(queue.letters, ["own expired", "queue expired"]);
});

test("rules without former TTLs apply to waiting messages, and a paused group lets none expire", async () => {
  const queue = await amqpGroup({ ...DLX, messageTtlMs: 2_000 });
  await queue.publish(["a"]);
  await queue.configure(DLX);
  await queue.pass(5_000);
  await queue.configure({ ...DLX, messageTtlMs: 3_000, lengthMax: 0 }, true);
  assert.deepEqual([queue.letters, await queue.ready()], [[], 1]);
  await queue.configure({ ...DLX, messageTtlMs: 3_000 });
  assert.deepEqual(queue.letters, ["a expired"]);
});

test("a queue whose messages are acknowledged keeps no timer for them", async () => {
  const timers: number[] = [];
  for (const rules of [{}, { messageTtlMs: 9_000 }]) {
    const queue = await amqpGroup(rules);
    await queue.publish(["a"]);
    await queue.take(1);
    await queue.settle("done", 0);
    await queue.pass(1_000);
    timers.push(queue.clock.timers);
  }
  assert.equal(timers[1], timers[0]);
});

test("a refusing target leaves a bounded state and a working queue, and then gets all letters in order", async () => {
  const queue = await amqpGroup({ ...DLX, messageTtlMs: 2_000 });
  const bodies = Array.from({ length: amqpLimits.dyingMessages + 5_000 }, (_, at) => `${at}`);
  queue.target.refusal = new QuireError("QUEUE_FULL", "full");
  await queue.publish(bodies);
  await queue.pass(2_000, 40);
  await queue.publish(["fresh"]);
  assert.deepEqual([queue.dispatcher().state.tried.all.size, await queue.ready()], [amqpLimits.dyingMessages, 1]);
  assert.deepEqual(await queue.take(1), ["fresh"]);
  assert.ok(queue.dispatcher().isFull, "the report names the queue");
  queue.target.refusal = undefined;
  await queue.pass(1_000, 100);
  assert.deepEqual(
    queue.letters,
    bodies.map((body) => `${body} expired`),
  );
});
