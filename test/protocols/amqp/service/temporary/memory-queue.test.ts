import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../../../src/base/errors.ts";
import { nodeId } from "../../../../../src/base/ids.ts";
import { KIB, MIB } from "../../../../../src/base/limits.ts";
import { textField } from "../../../../../src/protocols/amqp/model/field-table.ts";
import type { MessageProperties } from "../../../../../src/protocols/amqp/model/message.ts";
import type { QueueRules } from "../../../../../src/protocols/amqp/model/topology.ts";
import type { Delivery, Disposition } from "../../../../../src/protocols/amqp/service/amqp-queue.ts";
import { MemoryBudget } from "../../../../../src/protocols/amqp/service/temporary/queue/memory-budget.ts";
import { MemoryQueue } from "../../../../../src/protocols/amqp/service/temporary/queue/memory-queue.ts";
import { ownSessionCall } from "../../../../../src/server/routing/streams/own-session-call.ts";
import { FakeClock, settle } from "../../../../support/fake-clock.ts";
import { fakeSessionCall } from "../../../../support/fake-session-call.ts";
import * as fc from "../../../../support/fast-check.ts";
import { ScenarioConsumer } from "../../scenarios/stored-queue-support.ts";

const call = ownSessionCall();
const numberOf = ({ message }: Pick<Delivery, "message">): number => Number.parseInt(String(message.body), 10);

function fixture(rules: Partial<QueueRules> = {}, { autoDelete = false, budget = new MemoryBudget(MIB) } = {}) {
  const clock = new FakeClock();
  const state = { dead: [] as string[], isTargetFull: false, isDeleted: false };
  const queue: MemoryQueue = new MemoryQueue({
    spec: { vhost: "/", name: "q", durable: false, exclusive: false, autoDelete, arguments: [] },
    rules: { type: "classic", overflow: "drop-head", priorityMax: 0, singleActiveConsumer: false, ...rules },
    ...{ ownerConnection: undefined, ownerNodeId: nodeId(1), clock, budget },
    async sendLetters(letters) {
      if (state.isTargetFull)
        return new Map(letters.map((_letter, position) => [position, new QuireError("QUEUE_FULL", "full")]));
      state.dead.push(...letters.map((letter) => `${numberOf(letter)} ${letter.reason}`));
      return new Map();
    },
    async unused() {
      state.isDeleted = true;
      queue.end();
    },
  });
  /** Returns the reason of the refusal. */
  const publish = async (
    body: number | Buffer,
    properties: MessageProperties = {},
    delayMs = 0,
  ): Promise<string | undefined> => {
    const message = {
      exchange: "",
      routingKey: "q",
      properties,
      body: typeof body === "number" ? Buffer.from(String(body)) : body,
    };
    return (await queue.publish([{ message, delayMs }])).get(0)?.reason;
  };
  const consume = (options: ConstructorParameters<typeof ScenarioConsumer>[0] = {}, by = call): ScenarioConsumer => {
    const consumer = new ScenarioConsumer(options);
    consumer.subscription = queue.subscribe(consumer, by);
    consumer.subscription.offer();
    return consumer;
  };
  return { clock, queue, state, budget, publish, consume };
}

const optional = (max: number) => fc.option(fc.nat(max), { nil: undefined });
const STEP = fc.oneof(
  {
    weight: 3,
    arbitrary: fc.record({
      kind: fc.constant("publish" as const),
      priority: fc.nat(3),
      ttlMs: optional(30),
      delayMs: fc.constantFrom(0, 0, 15),
    }),
  },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant("get" as const) }) },
  fc.record({
    kind: fc.constant("settle" as const),
    pick: fc.nat(),
    how: fc.constantFrom<Disposition>("ack", "requeue", "requeue", "reject", "release"),
  }),
  fc.record({ kind: fc.constant("wait" as const), ms: fc.nat(12) }),
);
const RULES = fc.record({
  ttlMs: optional(40),
  lengthMax: optional(6),
  deliveryLimit: optional(1),
  priorityMax: fc.nat(2),
  overflow: fc.constantFrom<QueueRules["overflow"]>("drop-head", "reject-publish", "reject-publish-dlx"),
});

test("a queue behaves like a sorted list, and its memory is free after its end", () =>
  fc.assert(
    fc.property(
      RULES,
      fc.array(STEP, { maxLength: 60, size: "max" }),
      async ({ ttlMs = 1e9, lengthMax = 1e9, deliveryLimit = 1e9, ...rules }, steps) => {
        const { clock, queue, state, budget, publish } = fixture({
          ...rules,
          messageTtlMs: ttlMs,
          lengthMax,
          deliveryLimit,
        });
        const getter = queue.getter(undefined, call);
        type Item = { value: number; priority: number; ttlMs: number; atMs: number; place: number; returns: number };
        const model = {
          ready: [] as Item[],
          delayed: [] as Item[],
          held: [] as [Item, Delivery][],
          dead: [] as string[],
          nowMs: 0,
          places: 0,
        };
        const trim = (): void => {
          model.ready.sort((a, b) => b.priority - a.priority || a.place - b.place);
          while (rules.overflow === "drop-head" && model.ready.length > lengthMax)
            model.dead.push(`${model.ready.shift()?.value} maxlen`);
        };
        const tidy = (): void => {
          const isExpired = (item: Item): boolean => item.atMs + item.ttlMs <= model.nowMs;
          model.dead.push(...model.ready.filter(isExpired).map(({ value }) => `${value} expired`));
          model.ready = model.ready.filter((item) => !isExpired(item));
          trim();
        };
        const append = (item: Item): void => {
          model.ready.push({ ...item, place: ++model.places });
          trim();
          tidy();
        };
        for (const [value, step] of steps.entries()) {
          if (step.kind === "publish") {
            const refusal = await publish(
              value,
              { priority: step.priority, ...(step.ttlMs !== undefined && { expiration: String(step.ttlMs) }) },
              step.delayMs,
            );
            const isFull = step.delayMs === 0 && rules.overflow !== "drop-head" && model.ready.length >= lengthMax;
            assert.equal(refusal, isFull ? "QUEUE_FULL" : undefined);
            const priority = Math.min(step.priority, rules.priorityMax);
            const item = {
              value,
              priority,
              ttlMs: Math.min(ttlMs, step.ttlMs ?? ttlMs),
              atMs: model.nowMs + step.delayMs,
              place: 0,
              returns: 0,
            };
            if (isFull && rules.overflow === "reject-publish-dlx") model.dead.push(`${value} maxlen`);
            if (step.delayMs > 0) model.delayed.push(item);
            else if (!isFull) append(item);
          } else if (step.kind === "get") {
            const [got, item] = [await getter.get(), model.ready.shift()];
            assert.deepEqual(
              got && [numberOf(got.delivery), got.delivery.redelivered, got.remaining],
              item && [item.value, item.returns > 0, model.ready.length],
            );
            if (got && item) model.held.push([item, got.delivery]);
          } else if (step.kind === "settle") {
            for (const [item, delivery] of model.held.splice(step.pick % model.held.length, 1)) {
              await getter.settle([delivery], step.how);
              if (step.how === "reject") model.dead.push(`${item.value} rejected`);
              else if (step.how === "requeue" && ++item.returns > deliveryLimit)
                model.dead.push(`${item.value} delivery_limit`);
              else if (step.how !== "ack") model.ready.push(item);
              tidy();
            }
          } else {
            for (let ms = 0; ms < step.ms; ms++) {
              clock.advance(1);
              model.nowMs += 1;
              tidy();
              while (model.delayed[0]?.atMs === model.nowMs) append(model.delayed.shift() as Item);
            }
          }
          assert.deepEqual(queue.counts, {
            ready: model.ready.length,
            unacknowledged: model.held.length,
            consumers: 0,
          });
        }
        queue.end();
        await settle();
        assert.deepEqual([state.dead.sort(), budget.usedBytes, clock.timers], [model.dead.sort(), 0, 0]);
      },
    ),
  ));

test("consumers take turns, and a lower priority gets only what the higher ones have no room for", async () => {
  const { publish, consume } = fixture();
  const consumers = [consume({ priority: -1 }), consume({ prefetch: 2 }), consume({ prefetch: 2 })];
  for (const value of [1, 2, 3, 4, 5]) await publish(value);
  await consumers[2]?.settle("ack");
  await publish(6);
  assert.deepEqual(
    consumers.map(({ values }) => values),
    [[5], [1, 3], [2, 4, 6]],
  );
});

test("the successor of a single active consumer gets its unsettled messages first", async () => {
  const { publish, consume } = fixture({ singleActiveConsumer: true });
  const [first, second] = [consume({ prefetch: 1 }), consume()];
  for (const value of [1, 2]) await publish(value);
  assert.deepEqual([first.values, second.values], [[1], []]);
  await first.subscription.close();
  assert.deepEqual(
    second.seen.map(({ value, redelivered }) => `${value} ${redelivered}`),
    ["1 true", "2 false"],
  );
});

test("an exclusive consumer is the only one", async () => {
  const { consume } = fixture();
  const shared = consume();
  assert.throws(() => consume({ exclusive: true }), { reason: "EXCLUSIVE_CONSUMER" });
  await shared.subscription.cancel();
  consume({ exclusive: true });
  assert.throws(() => consume(), { reason: "EXCLUSIVE_CONSUMER" });
});

test("with a TTL of 0, only a waiting consumer gets a message", async () => {
  const { publish, consume, state } = fixture({ messageTtlMs: 0 });
  await publish(1);
  const consumer = consume({ prefetch: 1 });
  for (const value of [2, 3]) await publish(value);
  await consumer.settle("requeue");
  await settle();
  assert.deepEqual([consumer.values, state.dead], [[2], ["1 expired", "3 expired", "2 expired"]]);
});

test("a message behind the head expires on time without any request, and a policy's lower limit applies at once", async () => {
  const { clock, queue, publish, state } = fixture();
  for (const [value, expiration] of ["9000", "100", "9000"].entries()) await publish(value, { expiration });
  clock.advance(100);
  await settle();
  assert.deepEqual(state.dead, ["1 expired"]);
  queue.rules = { ...queue.rules, lengthBytesMax: 1 };
  await settle();
  assert.deepEqual(state.dead, ["1 expired", "0 maxlen"]);
});

for (const autoDelete of [false, true]) {
  test(`an unused queue with ${autoDelete ? "auto-delete" : "x-expires"} waits for its delayed messages, but not for later ones`, async () => {
    const { clock, queue, publish, consume, state } = fixture(autoDelete ? {} : { expiresMs: 100 }, { autoDelete });
    await publish(1, {}, 1_000);
    assert.throws(() => queue.checkDeletion({ ifUnused: false, ifEmpty: true }), /not empty: delayed/);
    await consume().subscription.cancel();
    clock.advance(999);
    const returned = consume();
    clock.advance(1);
    assert.deepEqual(returned.values, [1]);

    await publish(2, {}, 1_000);
    await returned.subscription.cancel();
    clock.advance(999);
    await publish(3, {}, 1_000);
    assert.ok(!state.isDeleted);
    clock.advance(1);
    assert.ok(state.isDeleted);
  });
}

test("x-expires counts from the last consumer, get or declaration, and not from a count", async () => {
  const { clock, queue, consume, state } = fixture({ expiresMs: 100 });
  const consumer = consume();
  clock.advance(500);
  for (const use of [
    () => consumer.subscription.cancel(),
    () => queue.getter(undefined, call).get(),
    () => queue.touch(),
  ]) {
    await use();
    clock.advance(99);
    await queue.count();
  }
  clock.advance(1);
  assert.ok(state.isDeleted);
});

test("an auto-delete queue ends with its last consumer, also when the call ends", async () => {
  const { consume, state } = fixture({}, { autoDelete: true });
  const session = fakeSessionCall();
  const [first] = [consume(), consume({}, session.call)];
  await first.subscription.cancel();
  assert.ok(!state.isDeleted);
  session.end();
  assert.ok(state.isDeleted);
});

test("a stuck queue takes half of the budget, and another queue still accepts messages", async () => {
  const budget = new MemoryBudget(MIB);
  const [stuck, other] = [fixture({}, { budget }), fixture({}, { budget })];
  while ((await stuck.publish(Buffer.alloc(10 * KIB))) === undefined);
  assert.ok(budget.usedBytes > 0.48 * MIB && budget.usedBytes < 0.52 * MIB);
  assert.equal(await other.publish(Buffer.alloc(400 * KIB)), undefined);
  await stuck.queue.purge();
  assert.equal(await stuck.publish(1), undefined);
});

test("a waiting message keeps no larger buffer alive", async () => {
  const { publish, consume } = fixture();
  const socket = Buffer.alloc(64 * KIB, "7");
  await publish(socket.subarray(0, 1), { headers: [["h", { type: "S", value: socket.subarray(0, 1) }]] });
  const { body, properties } = consume().unsettled[0]?.message ?? assert.fail();
  assert.deepEqual(properties, { headers: [["h", textField("7")]] });
  for (const bytes of [body, (properties.headers?.[0]?.[1] as { value: Buffer } | undefined)?.value])
    assert.ok((bytes?.buffer.byteLength ?? KIB) < 16);
});

test("dead letters wait in the queue's memory while their target refuses them", async () => {
  const { clock, publish, state, budget } = fixture({ lengthMax: 0 });
  state.isTargetFull = true;
  for (const value of [1, 2]) await publish(value);
  await settle();
  assert.ok(budget.usedBytes > 0);
  state.isTargetFull = false;
  clock.advance(1_000);
  await settle();
  assert.deepEqual([state.dead, budget.usedBytes], [["1 maxlen", "2 maxlen"], 0]);
});

test("a queue does not expire while its dead letters wait for their target", async () => {
  const { clock, publish, state } = fixture({ lengthMax: 0, expiresMs: 5_000 });
  state.isTargetFull = true;
  await publish(1);
  for (let seconds = 0; seconds < 20; seconds++) {
    await settle();
    state.isTargetFull = seconds < 10;
    clock.advance(1_000);
  }
  assert.deepEqual([state.dead, state.isDeleted], [["1 maxlen"], true]);
});

test("a quota paces the deliveries", async () => {
  const { clock, publish, consume } = fixture();
  const session = fakeSessionCall(clock);
  session.setQuota({ recordsOutPerSecond: 10 });
  for (let value = 0; value < 100; value++) await publish(value);
  const consumer = consume({}, session.call);
  assert.ok(consumer.values.length < 50);
  clock.advance(20_000);
  assert.equal(consumer.values.length, 100);
});

test("a dead letter that dies again waits for the next turn of the event loop", async () => {
  const { queue, state } = fixture({ lengthMax: 0 });
  const nextTurn = new Promise((resolve) => setImmediate(() => resolve([...state.dead])));
  await queue.publish([
    {
      message: { exchange: "", routingKey: "q", properties: {}, body: Buffer.from("1"), isDeadLetter: true },
      delayMs: 0,
    },
  ]);
  assert.deepEqual(await nextTurn, []);
  await settle();
  assert.deepEqual(state.dead, ["1 maxlen"]);
});
