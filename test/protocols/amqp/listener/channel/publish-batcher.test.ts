import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../../../src/base/errors.ts";
import { PublishBatcher } from "../../../../../src/protocols/amqp/listener/channel/publish-batcher.ts";
import type { Content } from "../../../../../src/protocols/amqp/listener/codec/methods.ts";
import { UnconfirmedMemory } from "../../../../../src/protocols/amqp/listener/connection/unconfirmed-memory.ts";
import { amqpLimits } from "../../../../../src/protocols/amqp/model/amqp-limits.ts";
import type { FieldTable } from "../../../../../src/protocols/amqp/model/field-table.ts";
import type { AmqpQueue, Published, Refusals } from "../../../../../src/protocols/amqp/service/amqp-queue.ts";
import { FakeClock, settle } from "../../../../support/fake-clock.ts";
import { fakeSessionCall } from "../../../../support/fake-session-call.ts";
import { immediateLane } from "../../../../support/immediate-lane.ts";
import { at } from "../../support/specs.ts";

const DISK_FULL = new QuireError("DISK_FULL", "full");
const { call } = fakeSessionCall();

/** A queue whose batches the test answers. */
function fakeQueue() {
  const batches: { readonly tags: number[]; answer(error?: QuireError): Promise<unknown> }[] = [];
  const publish = (copies: readonly Published[]) =>
    new Promise<Refusals>((resolve) => {
      const answer = (error?: QuireError) => {
        resolve(new Map(error === undefined ? [] : copies.map((_, at) => [at, error])));
        return settle();
      };
      batches.push({ tags: copies.map(({ message }) => Number(message.routingKey)), answer });
    });
  const batch = (at: number) => batches[at] ?? assert.fail(`the queue has only ${batches.length} batches`);
  return { batches, batch, publish, spec: at("q"), backlog: (): Promise<void> | undefined => undefined };
}

type FakeQueue = ReturnType<typeof fakeQueue>;

function setUp() {
  const clock = new FakeClock();
  const outcomes: [number, string | undefined][] = [];
  const holds: { readonly until: Promise<unknown>; readonly reason: string | undefined }[] = [];
  const hold = (until: Promise<unknown>, reason?: string) => void holds.push({ until, reason });
  const turns: (() => void)[] = [];
  const lane = { ...immediateLane, turn: () => new Promise<void>((resolve) => turns.push(resolve)) };
  const topology = { isCurrent: true, queue: () => undefined };
  const connection = { unconfirmed: new UnconfirmedMemory(hold), lane };
  const port = { routing: { clock, amqp: { topology } }, isOpen: true, hold, connection };
  const nextTurn = () => {
    for (const resolve of turns.splice(0)) resolve();
    return settle();
  };
  const batcher = new PublishBatcher(port, {
    finished: (tag, refusal) => outcomes.push([tag, refusal?.error.reason]),
    flush() {},
  });
  const add = (
    queues: readonly FakeQueue[],
    tag: number,
    content: Content = { body: Buffer.alloc(0), properties: {} },
  ) =>
    batcher.add(
      {
        message: { exchange: "", routingKey: `${tag}`, ...content },
        queues: queues as unknown as AmqpQueue[],
        delayed: new Set(),
      },
      tag,
    );
  const publish = (queues: readonly FakeQueue[], ...tags: number[]) => {
    for (const tag of tags) add(queues, tag);
    batcher.flush(call);
  };
  const nextAttempt = () => {
    clock.advance(amqpLimits.fullDiskRetryMs);
    return settle();
  };
  return { port, batcher, outcomes, holds, add, publish, nextAttempt, nextTurn, topology, queue: fakeQueue() };
}

test("a message is finished when all its queues have answered, and one refusal is its outcome", async () => {
  const { outcomes, publish, queue } = setUp();
  const other = fakeQueue();
  publish([queue, other], 1);
  await other.batch(0).answer(new QuireError("QUEUE_FULL", "full"));
  assert.deepEqual(outcomes, []);
  await queue.batch(0).answer();
  assert.deepEqual(outcomes, [[1, "QUEUE_FULL"]]);
});

test("a full disk blocks the publisher, and its messages are written in order when there is space", async () => {
  const { batcher, outcomes, holds, publish, nextAttempt, queue } = setUp();
  publish([queue], 1, 2);
  publish([queue], 3);
  await queue.batch(0).answer(DISK_FULL);
  publish([queue], 4);
  await queue.batch(1).answer(DISK_FULL);
  await nextAttempt();
  await queue.batch(2).answer(DISK_FULL);
  assert.deepEqual([outcomes, holds.map(({ reason }) => reason)], [[], ["low on disk"]]);
  await nextAttempt();
  assert.deepEqual(queue.batch(3).tags, [1, 2, 3, 4]);
  await queue.batch(3).answer();
  await (holds[0] ?? assert.fail("the publisher is held")).until;
  assert.deepEqual([outcomes.flat().filter(Boolean), batcher.settled()], [[1, 2, 3, 4], undefined]);
});

test("messages that met a full disk are refused if a later one was written, so that none overtakes another", async () => {
  const { outcomes, publish, nextAttempt, queue } = setUp();
  publish([queue], 1);
  publish([queue], 2);
  await queue.batch(0).answer(DISK_FULL);
  await queue.batch(1).answer();
  await nextAttempt();
  assert.deepEqual([outcomes.flat(), queue.batches.length], [[1, "DISK_FULL", 2, undefined], 2]);
});

test("a closed channel stops waiting for disk space", async () => {
  const { port, batcher, outcomes, publish, nextAttempt, queue } = setUp();
  publish([queue], 1);
  await queue.batch(0).answer(DISK_FULL);
  port.isOpen = false;
  await nextAttempt();
  await queue.batch(1).answer(DISK_FULL);
  await batcher.settled();
  assert.deepEqual(outcomes, [[1, "DISK_FULL"]]);
});

test("publishes pause while small messages keep much memory, in their headers or their read buffers", async () => {
  const headers: FieldTable = [
    ["a", { type: "A", value: Array(amqpLimits.unconfirmedBytes / 1_024).fill({ type: "V" }) }],
  ];
  for (const contentOf of [
    () => ({ body: Buffer.alloc(0), properties: { headers } }),
    () => ({ body: Buffer.alloc(amqpLimits.unconfirmedBytes / 8).subarray(0, 1), properties: {} }),
  ]) {
    const { batcher, holds, add, queue } = setUp();
    for (let tag = 1; tag < 8; tag++) add([queue], tag, contentOf());
    assert.equal(holds.length, 0);
    add([queue], 8, contentOf());
    assert.equal(holds.length, 1);
    batcher.flush(call);
    await queue.batch(0).answer();
    await (holds[0] ?? assert.fail("the publisher is held")).until;
  }
});

const fakeQueues = (count: number): FakeQueue[] => Array.from({ length: count }, fakeQueue);
const reached = (queues: readonly FakeQueue[]): number => queues.filter(({ batches }) => batches.length > 0).length;

test("a message reaches many queues in turns, and later messages join the batches that still wait", async () => {
  const { batcher, outcomes, publish, nextTurn } = setUp();
  const queues = fakeQueues(100);
  publish(queues, 1);
  const first = reached(queues);
  assert.ok(first > 1 && first < 50, `${first} queues in the first turn`);
  publish(queues, 2);
  let isSettled = false;
  void batcher.settled()?.then(() => (isSettled = true));
  await nextTurn();
  assert.ok(reached(queues) > first && reached(queues) <= 2 * first, "the next turn reaches as many at most");
  for (const queue of queues.slice(0, first)) await queue.batch(0).answer();
  for (let turn = 0; turn < 5; turn++) await nextTurn();
  assert.deepEqual(
    queues.map(({ batches }) => batches.map(({ tags }) => tags)),
    queues.map((_, at) => (at < first ? [[1], [2]] : [[1, 2]])),
  );
  assert.deepEqual([outcomes, isSettled], [[], false]);
  await Promise.all(queues.map(({ batches }) => batches.at(-1)?.answer()));
  assert.deepEqual([outcomes.map(([tag]) => tag), isSettled], [[1, 2], true]);
});

test("no further queue gets a message while the writes have a backlog, and the publisher soon waits too", async () => {
  const { holds, add, publish, queue } = setUp();
  const other = fakeQueue();
  let release = (): void => {};
  queue.backlog = () => new Promise((resolve) => (release = resolve));
  publish([queue, other], 1);
  add([other], 2, { body: Buffer.alloc(amqpLimits.joiningBytes), properties: {} });
  await settle();
  assert.deepEqual([other.batches.length, holds.length], [0, 1]);
  release();
  await holds[0]?.until;
  assert.deepEqual(other.batch(0).tags, [1, 2]);
});

test("a publisher pauses when it has routed the copies of one step", () => {
  const { holds, add } = setUp();
  const queues = fakeQueues(amqpLimits.routedCopiesPerStep / 2);
  add(queues, 1);
  assert.equal(holds.length, 0);
  add(queues, 2);
  assert.equal(holds.length, 1);
});

test("a batch that waits for its turn does not overtake a message that has met a full disk", async () => {
  const { publish, nextAttempt, queue } = setUp();
  const other = fakeQueue();
  let release = (): void => {};
  other.backlog = () => new Promise((resolve) => (release = resolve));
  publish([queue], 1);
  publish([other, queue], 2);
  await queue.batch(0).answer(DISK_FULL);
  publish([queue], 3);
  release();
  await other.batch(0).answer();
  await nextAttempt();
  assert.deepEqual(
    queue.batches.map(({ tags }) => tags),
    [[1], [1, 2, 3]],
  );
});

test("a message that was routed with old metadata is refused if its queue is gone when its turn comes", async () => {
  const { outcomes, publish, topology, queue } = setUp();
  topology.isCurrent = false;
  publish([queue], 1);
  await settle();
  assert.deepEqual([outcomes, queue.batches.length], [[[1, "QUEUE_NOT_FOUND"]], 0]);
});
