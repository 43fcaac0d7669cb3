import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { QuireError } from "../../../../src/base/errors.ts";
import {
  type FieldValue,
  fieldOf,
  integerOf,
  longField,
  textField,
} from "../../../../src/protocols/amqp/model/field-table.ts";
import type { StoredQueueInfo } from "../../../../src/protocols/amqp/model/topology.ts";
import type { Delivery } from "../../../../src/protocols/amqp/service/amqp-queue.ts";
import type { AmqpRouting } from "../../../../src/protocols/amqp/service/amqp-routing.ts";
import { StreamQueue } from "../../../../src/protocols/amqp/service/stream-queue.ts";
import { startBrokers, until } from "../../../server/routing/streams/follow-fixture.ts";
import { settle } from "../../../support/fake-clock.ts";

const READ_ORDERS = { operation: "read", resource: "topic", name: "orders" } as const;

function startStream(context: TestContext, { ownsTopic = true } = {}) {
  const brokers = startBrokers(context);
  const stored = { info: { vhost: "/", name: "events", topic: "orders", ownsTopic } as StoredQueueInfo | undefined };
  const stream = new StreamQueue(brokers.routing as AmqpRouting, () => stored.info);
  const consume = async (start: FieldValue | undefined, room = 100) => {
    const consumer = {
      ...{ description: "", exclusive: false, room, seen: [] as string[], ended: [] as string[] },
      arguments: start === undefined ? [] : [["x-stream-offset", start] as const],
      deliver(deliveries: readonly Delivery[]) {
        consumer.room -= deliveries.length;
        for (const { message } of deliveries)
          consumer.seen.push(`${integerOf(fieldOf(message.properties.headers, "x-stream-offset"))}${message.body}`);
      },
      cancelled: ({ reason }: QuireError) => void consumer.ended.push(reason),
      lost: ({ reason }: QuireError) => void consumer.ended.push(`lost ${reason}`),
    };
    return Object.assign(consumer, { subscription: await stream.consume(consumer, brokers.call) });
  };
  return { ...brokers, replica: brokers.lead(1), stored, stream, consume };
}

test("each form of x-stream-offset fixes its start before the first offer", async (context) => {
  const { replica, consume, clock } = startStream(context);
  const nowMs = clock.wallMs();
  replica.add(["a", "b"], nowMs - 7_200_000);
  replica.add(["c", "d"], nowMs - 60_000);
  const cases: [FieldValue | undefined, string][] = [
    [undefined, "4e 5f"],
    [textField("next"), "4e 5f"],
    [textField("first"), "0a 1b 2c 3d 4e 5f"],
    [textField("last"), "3d 4e 5f"],
    [{ type: "b", value: 1 }, "1b 2c 3d 4e 5f"],
    [longField(5), "5f"],
    [textField("1h"), "2c 3d 4e 5f"],
    [{ type: "T", value: BigInt(nowMs / 1_000 - 61) }, "2c 3d 4e 5f"],
  ];
  const consumers = await Promise.all(cases.map(([start]) => consume(start)));
  replica.add(["e", "f"], nowMs);
  for (const { subscription } of consumers) subscription.offer();
  await until(() => consumers.every(({ seen }) => seen.at(-1) === "5f"));
  assert.deepEqual(
    consumers.map(({ seen }) => seen.join(" ")),
    cases.map(([, expected]) => expected),
  );
  await assert.rejects(consume(textField("soon")), { reason: "PRECONDITION_FAILED" });
});

test("a consumer gets no more than its room, and nothing after its cancellation", async (context) => {
  const { replica, consume } = startStream(context);
  replica.add(["a", "b", "c", "d"]);
  const consumer = await consume(textField("first"), 2);
  consumer.subscription.offer();
  await until(() => consumer.seen.length > 0);
  consumer.room += 1;
  consumer.subscription.offer();
  await until(() => consumer.seen.length > 2);
  consumer.room += 1;
  consumer.subscription.offer();
  await consumer.subscription.cancel();
  await settle();
  assert.deepEqual([consumer.seen, consumer.ended], [["0a", "1b", "2c"], []]);
});

test("a consumer that retention has overtaken continues at the oldest message, and counts leave out the deleted ones", async (context) => {
  const { replica, consume, stream, call } = startStream(context);
  for (const value of ["a", "b", "c"]) replica.add([value]);
  const consumer = await consume(textField("first"));
  await settle();
  replica.drop(2);
  consumer.subscription.offer();
  await until(() => consumer.seen.length + consumer.ended.length > 0);
  assert.deepEqual([consumer.seen, consumer.ended, (await stream.count(call)).ready], [["2c"], [], 1]);
});

test("the deletion of a stream cancels a consumer without room, although an adopted topic stays", async (context) => {
  const { consume, stored, view, stream, call } = startStream(context, { ownsTopic: false });
  const consumer = await consume(undefined, 0);
  consumer.subscription.offer();
  stored.info = undefined;
  view.addTopic("other", 1);
  await settle();
  assert.deepEqual(consumer.ended, ["QUEUE_NOT_FOUND"]);
  await assert.rejects(stream.count(call), { reason: "QUEUE_NOT_FOUND" });
});

test("a denial of the topic ends a consumer, whether the stream owns the topic or has adopted it", async (context) => {
  for (const ownsTopic of [true, false]) {
    const { consume, deny } = startStream(context, { ownsTopic });
    const consumer = await consume(undefined, 0);
    consumer.subscription.offer();
    deny(READ_ORDERS);
    await settle();
    assert.deepEqual(consumer.ended, ["PERMISSION_DENIED"]);
    await assert.rejects(consume(undefined), { reason: "PERMISSION_DENIED" });
  }
});

test("a stream refuses get and purge", async (context) => {
  const { stream } = startStream(context);
  assert.throws(() => stream.getter(), { reason: "UNSUPPORTED" });
  await assert.rejects(stream.purge(), { reason: "UNSUPPORTED" });
});
