import assert from "node:assert/strict";
import { test } from "node:test";
import { amqpLimits } from "../../../../src/base/amqp/amqp-limits.js";
import { QuireError } from "../../../../src/base/errors.js";
import { Outbox } from "../../../../src/protocols/amqp/channel/outbox.js";
import { UnconfirmedMemory } from "../../../../src/protocols/amqp/connection/unconfirmed-memory.js";
import { FakeClock, settle } from "../../../support/fake-clock.js";

const DISK_FULL = new QuireError("DISK_FULL", "full");

/** A queue whose batches the test answers. */
function fakeQueue() {
  const batches = [];
  const publish = (copies) =>
    new Promise((resolve) => {
      const answer = (error?) => {
        resolve(new Map(error === undefined ? [] : copies.map((_, at) => [at, error])));
        return settle();
      };
      batches.push({ bodies: copies.map(({ message }) => message.tag), answer });
    });
  return { batches, publish, backlog: () => undefined };
}

function setUp() {
  const clock = new FakeClock();
  const [outcomes, holds] = [[], []];
  const hold = (until, reason?) => holds.push({ until, reason });
  const port = { routing: { clock }, isOpen: true, hold, connection: { unconfirmed: new UnconfirmedMemory(hold) } };
  const outbox = new Outbox(port, { finished: (tag, refusal) => outcomes.push([tag, refusal?.error.reason]), flush() {} });
  const publish = (queues, ...tags) => {
    for (const tag of tags) outbox.add({ message: { tag, body: Buffer.alloc(0), properties: {} }, queues, delayed: new Set() }, tag);
    outbox.flush({});
  };
  const nextAttempt = () => {
    clock.advance(amqpLimits.fullDiskRetryMs);
    return settle();
  };
  return { port, outbox, outcomes, holds, publish, nextAttempt, queue: fakeQueue() };
}

test("a message is finished when all its queues have answered, and one refusal is its outcome", async () => {
  const { outcomes, publish, queue } = setUp();
  const other = fakeQueue();
  publish([queue, other], 1);
  await other.batches[0].answer(new QuireError("QUEUE_FULL", "full"));
  assert.deepEqual(outcomes, []);
  await queue.batches[0].answer();
  assert.deepEqual(outcomes, [[1, "QUEUE_FULL"]]);
});

test("a full disk blocks the publisher, and its messages are written in order when there is space", async () => {
  const { outbox, outcomes, holds, publish, nextAttempt, queue } = setUp();
  publish([queue], 1, 2);
  publish([queue], 3);
  await queue.batches[0].answer(DISK_FULL);
  publish([queue], 4);
  await queue.batches[1].answer(DISK_FULL);
  await nextAttempt();
  await queue.batches[2].answer(DISK_FULL);
  assert.deepEqual([outcomes, holds.map(({ reason }) => reason)], [[], ["low on disk"]]);
  await nextAttempt();
  assert.deepEqual(queue.batches[3].bodies, [1, 2, 3, 4]);
  await queue.batches[3].answer();
  await holds[0].until;
  assert.deepEqual([outcomes.flat().filter(Boolean), outbox.settled()], [[1, 2, 3, 4], undefined]);
});

test("messages that met a full disk are refused if a later one was written, so that none overtakes another", async () => {
  const { outcomes, publish, nextAttempt, queue } = setUp();
  publish([queue], 1);
  publish([queue], 2);
  await queue.batches[0].answer(DISK_FULL);
  await queue.batches[1].answer();
  await nextAttempt();
  assert.deepEqual([outcomes.flat(), queue.batches.length], [[1, "DISK_FULL", 2, undefined], 2]);
});

test("a closed channel stops waiting for disk space", async () => {
  const { port, outbox, outcomes, publish, nextAttempt, queue } = setUp();
  publish([queue], 1);
  await queue.batches[0].answer(DISK_FULL);
  port.isOpen = false;
  await nextAttempt();
  await queue.batches[1].answer(DISK_FULL);
  await outbox.settled();
  assert.deepEqual(outcomes, [[1, "DISK_FULL"]]);
});

test("publishes pause while small messages keep much memory, in their headers or their read buffers", async () => {
  const headers = [["a", { type: "A", value: Array(amqpLimits.unconfirmedBytes / 1_024).fill({ type: "V" }) }]];
  for (const messageOf of [
    () => ({ body: Buffer.alloc(0), properties: { headers } }),
    () => ({ body: Buffer.alloc(amqpLimits.unconfirmedBytes / 8).subarray(0, 1), properties: {} }),
  ]) {
    const { outbox, holds, queue } = setUp();
    const add = (tag) => outbox.add({ message: messageOf(), queues: [queue], delayed: new Set() }, tag);
    for (let tag = 1; tag < 8; tag++) add(tag);
    assert.equal(holds.length, 0);
    add(8);
    assert.equal(holds.length, 1);
    outbox.flush({});
    await queue.batches[0].answer();
    await holds[0].until;
  }
});
