import assert from "node:assert/strict";
import { test } from "node:test";
import { KIB, MIB } from "../../../../../src/base/limits.ts";
import { FrameType } from "../../../../../src/protocols/amqp/listener/codec/frames.ts";
import type { FieldTable } from "../../../../../src/protocols/amqp/model/field-table.ts";
import { keepBusy } from "../../../../support/busy-broker.ts";
import { encoded, frameOf, methodOf, type RawClient } from "../../support/raw-client.ts";
import { gate, kindsOf, ListenerScene } from "./listener-scene.ts";

const HEARTBEAT = frameOf(FrameType.heartbeat, 0, Buffer.alloc(0));

const publishFrames = (channel: number, body: Buffer): Buffer =>
  encoded((writer) => writer.content(channel, methodOf("basic.publish"), { properties: {}, body }));

test("the broker sends heartbeats, and closes a connection after two silent intervals", async () => {
  const scene = await ListenerScene.start();
  const [silent, beating] = [await scene.connect({ heartbeat: 2 }), await scene.connect({ heartbeat: 2 })];
  await scene.tick(4);
  assert.deepEqual([silent.hasEnded, silent.heartbeats], [false, 4]);
  beating.write(HEARTBEAT);
  await scene.tick(1);
  assert.deepEqual([silent.hasEnded, beating.hasEnded, scene.connections], [true, false, 1]);
});

test("an open connection without heartbeats may be idle for ever, and an unfinished handshake may not", async () => {
  const scene = await ListenerScene.start({ limits: { idleMs: 2_000, loginMs: 2_000 } });
  const [open, unfinished] = [await scene.connect(), scene.dial()];
  await scene.tick(5);
  assert.deepEqual([open.hasEnded, open.heartbeats, unfinished.hasEnded], [false, 0, true]);
});

test("while publishes are held, acks pass, reading is bounded, heartbeats are not missed, and a long wait is announced", async () => {
  const scene = await ListenerScene.start();
  const client = await scene.connect({ heartbeat: 1 });
  const held = gate();
  scene.port.hold(held.promise);
  client.publish(1, "first", { routingKey: "a" });
  client.send(1, "basic.ack");
  for (let count = 0; count < 200; count++) client.publish(1, Buffer.alloc(20 * KIB, count));
  await scene.tick(5);
  assert.deepEqual([scene.events, kindsOf(client)], [["1 basic.ack"], []]);
  assert.ok(client.socket.writableLength > 2 * MIB, "the broker has stopped reading");
  assert.equal(scene.sockets.budget.bytes, 0);
  await scene.tick(1);
  assert.deepEqual(kindsOf(client), ["0 connection.blocked"]);
  held.open();
  await scene.settle();
  assert.deepEqual(kindsOf(client), ["0 connection.blocked", "0 connection.unblocked"]);
  assert.deepEqual(
    scene.messages.slice(1).map(({ body }) => body[0]),
    [...Array(200).keys()],
  );
});

test("a reason blocks a connection at once, and only a client with the capability gets the methods", async () => {
  const scene = await ListenerScene.start();
  const clients = [await scene.connect(), await scene.connect({ capabilities: [] })];
  for (const port of scene.ports) port.hold(Promise.reject(new Error("ignored")), "low on disk");
  await scene.settle();
  assert.deepEqual(clients.map(kindsOf), [["0 connection.blocked", "0 connection.unblocked"], []]);
});

test("a client that does not read congests its channels, can still acknowledge, and gets everything later", async () => {
  const scene = await ListenerScene.start();
  const client = await scene.connect();
  client.socket.pause();
  const body = Buffer.alloc(6 * MIB, "abc");
  scene.port.sendContent(methodOf("basic.deliver"), { properties: {}, body });
  client.send(1, "basic.ack");
  await scene.settle();
  assert.deepEqual([scene.port.isCongested, scene.events], [true, ["1 basic.ack"]]);
  client.socket.resume();
  assert.ok((await scene.net.until(client.next(1, "basic.deliver"))).content?.body.equals(body));
  assert.deepEqual([scene.port.isCongested, scene.events], [false, ["1 basic.ack", "1 drained"]]);
});

test("the requests of a client that never reads stop running, and its connection is closed when memory is short", async () => {
  const scene = await ListenerScene.start({ limits: { unsentBytes: MIB, stalledMs: 2_000 } });
  const client = await scene.connect();
  const content = { properties: {}, body: Buffer.alloc(MIB) };
  scene.onEvent = async (_event, port) => port.sendContent(methodOf("basic.get-ok"), content);
  client.socket.pause();
  for (let count = 0; count < 100; count++) client.send(1, "basic.get");
  await scene.settle();
  assert.ok(scene.events.length < 10, `${scene.events.length} requests have run`);
  await scene.tick(4);
  assert.deepEqual([scene.connections, scene.closes("too_slow")], [0, 1]);
});

test("a declared size takes no memory from other clients", async () => {
  const scene = await ListenerScene.start({ limits: { unfinishedBytes: MIB } });
  const start = publishFrames(1, Buffer.alloc(16 * MIB)).subarray(0, KIB);
  for (let count = 0; count < 3; count++) (await scene.connect()).write(start);
  (await scene.connect()).publish(1, Buffer.alloc(MIB));
  await scene.settle();
  assert.deepEqual([scene.messages.length, scene.sockets.budget.bytes], [1, 0]);
});

test("interleaved messages of several clients arrive whole, although together they exceed the budget", async () => {
  const scene = await ListenerScene.start({ limits: { unfinishedBytes: MIB } });
  const clients: RawClient[] = [];
  for (let count = 0; count < 3; count++) clients.push(await scene.connect({ channels: 2 }));
  const body = Buffer.alloc(MIB, "abcdefg");
  const [one, two] = [publishFrames(1, body), publishFrames(2, body)];
  // The last body frame has 64 bytes.
  for (const client of clients) client.write(one.subarray(0, -72), two, one.subarray(-72));
  await scene.settle();
  assert.deepEqual(
    [scene.messages.map((message) => message.body.equals(body)), scene.sockets.budget.bytes],
    [Array(6).fill(true), 0],
  );
});

test("a client that stops in the middle of a message is closed when another one needs its memory", async () => {
  const scene = await ListenerScene.start({ limits: { unfinishedBytes: MIB, stalledMs: 2_000 } });
  const [stalled, other] = [await scene.connect(), await scene.connect()];
  stalled.write(publishFrames(1, Buffer.alloc(2 * MIB)).subarray(0, -1));
  await scene.tick(4);
  assert.equal(stalled.hasEnded, false);
  other.publish(1, Buffer.alloc(MIB));
  await scene.settle();
  assert.equal(scene.messages.length, 0);
  await scene.tick(3);
  assert.deepEqual(
    [stalled.hasEnded, other.hasEnded, scene.messages.length, scene.sockets.budget.bytes],
    [true, false, 1, 0],
  );
});

test("large messages wait while others are being written, and nobody is closed for that", async () => {
  const scene = await ListenerScene.start({ limits: { unfinishedBytes: MIB, stalledMs: 1_000, requestMs: 1_000 } });
  const written = gate();
  scene.written = written.promise;
  for (const client of [await scene.connect(), await scene.connect()]) {
    client.publish(1, Buffer.alloc(3 * MIB));
    await scene.tick(3);
  }
  assert.deepEqual([scene.messages.length, scene.connections], [1, 2]);
  written.open();
  await scene.settle();
  assert.deepEqual([scene.messages.length, scene.sockets.budget.bytes], [2, 0]);
});

/** Has 4 KB on the wire, and 4,000 objects in memory. */
const MANY_VALUES: FieldTable = [["a", { type: "A", value: Array(4_000).fill({ type: "V" }) }]];

test("a connection is not read while a handler waits with a huge table or a large body", async () => {
  for (const send of [
    (client: RawClient, channel: number) => client.send(channel, "queue.declare", { arguments: MANY_VALUES }),
    (client: RawClient, channel: number) => client.publish(channel, "", { properties: { headers: MANY_VALUES } }),
    (client: RawClient, channel: number) => client.publish(channel, Buffer.alloc(200 * KIB)),
  ]) {
    const scene = await ListenerScene.start();
    const client = await scene.connect({ channels: 3 });
    const handled = gate();
    scene.onEvent = () => handled.promise;
    for (const channel of [1, 2, 3]) send(client, channel);
    await scene.settle();
    assert.equal(scene.events.length, 1);
    handled.open();
    await scene.settle();
    assert.deepEqual([scene.events.length, scene.sockets.budget.bytes], [3, 0]);
  }
});

test("a method of the connection does not wait in a paused channel with its table", async () => {
  const scene = await ListenerScene.start();
  const client = await scene.connect();
  const handled = gate();
  scene.onEvent = () => handled.promise;
  client.send(1, "queue.declare");
  assert.match(
    await scene.refusalOf(client.call(1, "connection.start-ok", { clientProperties: MANY_VALUES }, "connection.tune")),
    /^503 /,
  );
  handled.open();
});

test("a publisher that has used up the broker's slice is not read until the next turn", async () => {
  const scene = await ListenerScene.start();
  const client = await scene.connect();
  await scene.settle();
  const { clock } = scene.fixture;
  const { soon } = clock;
  const turns: (() => void)[] = [];
  clock.soon = (run) => void turns.push(run);
  scene.onEvent = () => void clock.advance(1);
  for (let count = 0; count < 200; count++) client.publish(1, Buffer.alloc(20 * KIB, count));
  await scene.settle();
  assert.ok(scene.messages.length < 20, `${scene.messages.length} messages in one turn`);
  assert.ok(client.socket.writableLength > 2 * MIB, "the broker has stopped reading");
  clock.soon = soon;
  for (const run of turns) run();
  await scene.settle();
  assert.deepEqual(
    scene.messages.map(({ body }) => body[0]),
    [...Array(200).keys()],
  );
});

test("a client that waits for its turn is not closed, although it holds memory, does not read, or has not opened", async () => {
  const limits = { unfinishedBytes: MIB, unsentBytes: MIB, stalledMs: 2_000, loginMs: 2_000 };
  const scene = await ListenerScene.start({ limits });
  const [large, other, reader] = [await scene.connect(), await scene.connect(), await scene.connect({ heartbeat: 1 })];
  const frames = publishFrames(1, Buffer.alloc(3 * MIB));
  large.write(frames.subarray(0, 2 * MIB));
  await scene.settle();
  other.publish(1, Buffer.alloc(MIB));
  reader.socket.pause();
  scene.port.sendContent(methodOf("basic.deliver"), { properties: {}, body: Buffer.alloc(2 * MIB) });
  await scene.settle();
  const free = keepBusy(scene.fixture.clock, scene.port.connection.lane);
  large.write(frames.subarray(2 * MIB));
  reader.write(HEARTBEAT);
  const opened = scene.dial().open();
  await scene.tick(6);
  assert.deepEqual([scene.messages.length, scene.connections], [0, 4]);
  free();
  await scene.net.until(opened);
  await scene.settle();
  assert.equal(scene.messages.length, 2);
});

test("a chunk of many small messages takes several turns, and none is lost if the client leaves meanwhile", async () => {
  const scene = await ListenerScene.start();
  const client = await scene.connect();
  const { clock } = scene.fixture;
  const { soon } = clock;
  let inTurn = 0;
  let inTurnMax = 0;
  clock.soon = (run) =>
    soon(() => {
      inTurn = 0;
      run();
    });
  scene.onEvent = () => {
    inTurnMax = Math.max(inTurnMax, ++inTurn);
    clock.advance(0.05);
    return undefined;
  };
  const bodies = Array.from({ length: 1_000 }, (_, at) => `${at}`);
  client.socket.end(Buffer.concat(bodies.map((body) => publishFrames(1, Buffer.from(body)))));
  await scene.settle();
  assert.deepEqual([scene.messages.map(({ body }) => String(body)), scene.connections], [bodies, 0]);
  assert.ok(inTurnMax <= 300, `${inTurnMax} messages in one turn`);
});
