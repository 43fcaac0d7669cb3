import assert from "node:assert/strict";
import { test } from "node:test";
import type { Taker } from "../../../../../src/core/broker/queues/queues-port.ts";
import { amqpLimits } from "../../../../../src/protocols/amqp/model/amqp-limits.ts";
import { Consumers } from "../../../../../src/protocols/amqp/state/consumers/consumers.ts";
import { amqpGroup } from "../message-limits/amqp-group.ts";

const CONSUMERS = 300;

/** A queue with many consumers, which counts how often one of them is looked at. */
async function crowdedQueue(rules: Parameters<typeof amqpGroup>[0], room: number) {
  const group = await amqpGroup(rules);
  const { consumers } = group.dispatcher();
  assert.ok(consumers instanceof Consumers);
  const seen = { looks: 0, receivers: [] as number[] };
  const idOf = (number: number): string => `amqp.1.${number}`;
  const join = (number: number, priority = 0): Promise<boolean> => {
    let left = room;
    const taker: Taker = {
      ...{ description: "", leaseMs: 40_000_000, revoke() {}, remind() {}, end() {} },
      get workerId() {
        seen.looks += 1;
        return idOf(number);
      },
      get room() {
        seen.looks += 1;
        return left;
      },
      waiting: () => void seen.looks++,
      reserve(jobs) {
        left -= jobs;
      },
      deliver({ offsets }) {
        left -= offsets.length;
        seen.receivers.push(number);
      },
    };
    group.queue().attach(taker);
    return consumers.join(idOf(number), { priority, isExclusive: false });
  };
  const joined = Array.from({ length: CONSUMERS }, (_, number) => join(number));
  await group.pass();
  await Promise.all(joined);
  seen.looks = 0;
  return { ...group, consumers, seen, join, idOf };
}

const assertFewLooks = (looks: number): void => assert.ok(looks < CONSUMERS / 10, `${looks} looks at consumers`);

test("counting the consumers looks at none of them, and follows the workers of other protocols", async () => {
  const { consumers, seen, queue, consumer } = await crowdedQueue({}, 1);

  assert.equal(consumers.count, CONSUMERS + 1);
  assert.equal(seen.looks, 0);
  queue().detach(consumer, true);
  assert.equal(consumers.count, CONSUMERS);
});

test("a new leader counts the workers of other protocols that are connected already", async () => {
  const { failOver, dispatcher } = await crowdedQueue({}, 1);

  await failOver();

  assert.equal((dispatcher().consumers as Consumers).count, CONSUMERS + 1);
});

test("consumers that were lost with their broker leave room for as many new ones, but not for more", async (context) => {
  const { consumersPerQueue } = amqpLimits;
  Object.assign(amqpLimits, { consumersPerQueue: CONSUMERS });
  context.after(() => Object.assign(amqpLimits, { consumersPerQueue }));
  const { join, pass, queue } = await crowdedQueue({}, 1);
  const loseAll = (): void => {
    for (const taker of queue().takers) queue().detach(taker, false);
  };
  const refusal = { message: /the queue has 300 consumers, which is the limit/ };
  await assert.rejects(join(-1), refusal);
  loseAll();

  await Promise.all([...Array.from({ length: CONSUMERS }, (_, number) => join(CONSUMERS + number)), pass()]);

  await assert.rejects(join(-2), refusal);
  loseAll();
  await assert.rejects(join(-3), refusal);
});

for (const room of [0, 1]) {
  test(`a publish under a length limit looks at few of the consumers with room for ${room}`, async () => {
    const { publish, seen } = await crowdedQueue({ lengthMax: 10, overflow: "reject-publish" }, room);
    await publish(["first"]);
    seen.looks = 0;

    assert.equal(await publish(["second"]), undefined);

    assertFewLooks(seen.looks);
  });
}

test("a message in a topic with several partitions looks at few of the idle consumers", async () => {
  const { publish, seen, queue } = await crowdedQueue({}, 1);
  Object.defineProperty(queue(), "partitionCount", { value: 2 });

  await publish(["a"]);

  assert.deepEqual(seen.receivers, [0]);
  assertFewLooks(seen.looks);
});

test("a consumer that only stands by costs no visit of the others", async (context) => {
  const { publish, join, pass, dispatcher } = await crowdedQueue({ type: "quorum", singleActiveConsumer: true }, 1);
  await publish(["a", "b"]);
  const listed = dispatcher().state.served?.consumers ?? assert.fail();
  const visits = [context.mock.method(listed, "keys"), context.mock.method(listed, Symbol.iterator as never)];

  await Promise.all([join(CONSUMERS), pass()]);

  assert.deepEqual(
    visits.map(({ mock }) => mock.callCount()),
    [0, 0],
  );
});

test("a consumer of a higher priority takes over when the active one holds nothing, and the oldest follows it", async () => {
  const group = await crowdedQueue({ type: "quorum", singleActiveConsumer: true }, 1);
  const { publish, join, pass, dispatcher, consumers, seen, idOf } = group;
  const expire = (number: number) => Promise.all([dispatcher().leases.expireAll(idOf(number)), pass()]);
  await publish(["a", "b"]);

  await Promise.all([join(CONSUMERS, 5), join(CONSUMERS + 1), pass()]);
  assert.deepEqual(seen.receivers, [0]);
  await expire(0);
  assert.deepEqual(seen.receivers, [0, CONSUMERS]);
  await Promise.all([consumers.leave(idOf(0), false), consumers.leave(idOf(CONSUMERS), false), pass()]);
  assert.deepEqual(seen.receivers, [0, CONSUMERS, 1]);
});
