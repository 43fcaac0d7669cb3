import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../../../src/base/errors.ts";
import { FrameType } from "../../../../../src/protocols/amqp/listener/codec/frames.ts";
import { amqpQueueNotFound } from "../../../../../src/protocols/amqp/model/amqp-refusals.ts";
import { frameOf, methodFrame, methodOf } from "../../support/raw-client.ts";
import { gate, kindsOf, ListenerScene } from "./listener-scene.ts";

const missing = amqpQueueNotFound({ vhost: "/", name: "q" });

/** The header of a body of this size. */
function headerFrame(size: bigint, properties = Buffer.alloc(2)): Buffer {
  const head = Buffer.alloc(12);
  head.writeBigUInt64BE(size, head.writeUInt16BE(60) + 2);
  return frameOf(FrameType.header, 1, Buffer.concat([head, properties]));
}

test("a handler's promise pauses its own channel only, whose methods keep their order", async () => {
  const scene = await ListenerScene.start();
  const client = await scene.connect({ channels: 2 });
  const declared = gate();
  scene.onEvent = (event) => (event === "1 queue.declare" ? declared.promise : undefined);
  client.send(1, "queue.declare");
  client.publish(1, "body", { routingKey: "a" });
  client.send(1, "basic.ack");
  client.send(2, "basic.qos");
  await scene.settle();
  assert.deepEqual(scene.events.splice(0), ["1 queue.declare", "2 basic.qos"]);
  declared.open();
  await scene.settle();
  assert.deepEqual([scene.events, String(scene.messages[0]?.body)], [["1 publish a", "1 basic.ack"], "body"]);
});

test("a soft error closes one channel after its parts, drops its later frames, and frees its number", async () => {
  const scene = await ListenerScene.start();
  const client = await scene.connect();
  const closed = gate();
  scene.onEvent = (event) => (event === "1 close" ? closed.promise : Promise.reject(missing));
  const consumer = scene.port.consumerCall("basic.consume");
  client.send(1, "queue.declare");
  client.publish(1, "dropped");
  await scene.settle();
  assert.deepEqual([kindsOf(client), consumer.signal.aborted], [[], false]);
  closed.open();
  const { replyCode, replyText, classId, methodId } = await scene.net.until(client.next(1, "channel.close"));
  assert.deepEqual([replyCode, replyText, classId, methodId], [404, "NOT_FOUND - no queue 'q' in vhost '/'", 50, 10]);
  client.publish(1, "dropped too");
  client.send(1, "channel.close-ok");
  await scene.net.until(client.call(1, "channel.open"));
  assert.deepEqual([scene.events, consumer.signal.aborted], [["1 queue.declare", "1 close"], true]);
});

test("if both sides close a channel at once, the client gets the error and its close-ok, and can use the number again", async () => {
  const scene = await ListenerScene.start();
  const client = await scene.connect();
  scene.onEvent = (event) => (event === "1 close" ? undefined : Promise.reject(missing));
  client.write(methodFrame(1, "queue.declare"), methodFrame(1, "channel.close"));
  await scene.settle();
  client.write(methodFrame(1, "channel.close-ok"), methodFrame(1, "channel.open"));
  await scene.settle();
  assert.deepEqual(kindsOf(client), ["1 channel.close", "1 channel.close-ok", "1 channel.open-ok"]);
});

test("close-ok waits for the publishes that were held, for the parts and for the exclusive queues", async () => {
  const scene = await ListenerScene.start();
  const client = await scene.connect();
  const held = gate();
  const { signal } = scene.port.publishCall();
  scene.port.hold(held.promise);
  client.publish(1, "", { routingKey: "a" });
  client.send(1, "basic.get");
  client.send(0, "connection.close");
  await scene.settle();
  assert.deepEqual([kindsOf(client), scene.events, signal.aborted], [[], [], false]);
  held.open();
  await scene.settle();
  assert.deepEqual(
    [kindsOf(client), scene.events],
    [["0 connection.close-ok"], ["1 publish a", "1 close", "exclusive queues end"]],
  );
  assert.deepEqual([scene.connections, signal.aborted, scene.port.connection.closed.aborted], [0, true, true]);
});

test("a client that vanishes loses no publish that has arrived", async () => {
  const scene = await ListenerScene.start();
  const client = await scene.connect();
  const held = gate();
  scene.port.hold(held.promise);
  client.publish(1, "", { routingKey: "a" });
  await scene.settle();
  client.close();
  await scene.settle();
  assert.deepEqual([scene.port.isCongested, scene.port.publishCall().signal.aborted], [true, false]);
  held.open();
  await scene.settle();
  assert.deepEqual([scene.events, scene.connections], [["1 publish a", "1 close", "exclusive queues end"], 0]);
});

test("a broker that stops sends its last confirms and then 320, and answers a close that crosses it", async () => {
  const scene = await ListenerScene.start();
  const client = await scene.connect();
  scene.onEvent = async (_event, port) => port.send(methodOf("basic.ack"));
  const stopped = scene.listener.stop(60_000);
  await scene.settle();
  client.send(0, "connection.close");
  await scene.net.until(stopped);
  assert.deepEqual(kindsOf(client), ["1 basic.ack", "0 connection.close", "0 connection.close-ok"]);
  assert.deepEqual([(await client.next(0, "connection.close")).replyCode, scene.warnings], [320, []]);
});

test("the broker's close does not wait long for a part, nor for a client that does not answer", async () => {
  const scene = await ListenerScene.start();
  const client = await scene.connect();
  scene.onEvent = () => gate().promise;
  scene.evict(new QuireError("NOT_READY", "the exclusive queue is lost"));
  await scene.tick(1);
  assert.deepEqual([kindsOf(client), client.hasEnded], [["0 connection.close"], false]);
  await scene.tick(6);
  assert.equal(client.hasEnded, true);
});

test("a body above the limit closes its channel with 406, after the earlier publishes", async () => {
  const scene = await ListenerScene.start();
  const client = await scene.connect({ channels: 2 });
  client.publish(1, "", { routingKey: "a" });
  client.write(methodFrame(1, "basic.publish"), headerFrame(2n ** 63n), frameOf(FrameType.body, 1, Buffer.alloc(10)));
  assert.match(
    await scene.refusalOf(client.next(1, "basic.ack")),
    /^406 PRECONDITION_FAILED - message size \d+ is larger than max size 16777216/,
  );
  await scene.net.until(client.call(2, "queue.declare"));
  assert.deepEqual(scene.events, ["1 publish a", "1 close", "2 queue.declare"]);
});

test("each breach of the protocol closes its connection with RabbitMQ's code, and no other connection", async () => {
  const publish = methodFrame(1, "basic.publish");
  const breaches: Record<string, [code: number, ...frames: Buffer[]]> = {
    "a wrong end marker": [501, Buffer.concat([publish.subarray(0, -1), Buffer.of(0)])],
    "a frame above frame_max": [501, frameOf(FrameType.body, 1, Buffer.alloc(5_000)).subarray(0, 7)],
    "an unknown type of frame": [501, frameOf(9, 1, Buffer.alloc(0))],
    "a cut method": [501, frameOf(FrameType.method, 1, publish.subarray(7, -2))],
    "a body above its declared size": [501, publish, headerFrame(1n), frameOf(FrameType.body, 1, Buffer.alloc(2))],
    "a table with an unknown type": [502, publish, headerFrame(0n, Buffer.from("2000" + "00000003" + "01613f", "hex"))],
    "an unknown method": [503, frameOf(FrameType.method, 1, Buffer.of(0, 99, 0, 1))],
    "a method of the broker": [503, methodFrame(1, "queue.declare-ok")],
    "a channel that is not open": [504, methodFrame(2, "basic.qos")],
    "a second channel.open": [504, methodFrame(1, "channel.open")],
    "a channel's method on channel 0": [504, methodFrame(0, "basic.qos")],
    "a method in place of content": [505, publish, publish],
    "a body without a header": [505, publish, frameOf(FrameType.body, 1, Buffer.alloc(1))],
    "a header without a method": [505, headerFrame(0n)],
    "content on channel 0": [505, frameOf(FrameType.body, 0, Buffer.alloc(1))],
    "a heartbeat on a channel": [505, frameOf(FrameType.heartbeat, 1, Buffer.alloc(0))],
    "stopping the flow": [540, methodFrame(1, "channel.flow", { active: false })],
  };
  const scene = await ListenerScene.start();
  const bystander = await scene.connect();
  for (const [breach, [code, ...frames]] of Object.entries(breaches)) {
    const client = await scene.connect({ frameMax: 4_096 });
    client.write(...frames);
    assert.equal((await scene.net.until(client.next(0, "connection.close"))).replyCode, code, breach);
    client.send(0, "connection.close-ok");
    await scene.settle();
    assert.deepEqual([client.hasEnded, scene.connections], [true, 1], breach);
  }
  await scene.net.until(bystander.call(1, "channel.flow", { active: true }));
  assert.deepEqual([scene.messages, scene.closes("internal")], [[], 0]);
});

test("a fault of a part closes the connection with 541, and is counted", async () => {
  const scene = await ListenerScene.start();
  const client = await scene.connect();
  scene.onEvent = (event) => (event === "1 close" ? undefined : Promise.reject(new TypeError("ä".repeat(300))));
  assert.match(
    await scene.refusalOf(client.call(1, "queue.declare")),
    /^541 INTERNAL_ERROR - unexpected failure: ä+\.\.\.$/,
  );
  assert.equal(scene.closes("internal"), 1);
});
