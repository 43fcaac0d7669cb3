import assert from "node:assert/strict";
import { test } from "node:test";
import type { Packet } from "mqtt-packet";
import { QuireError } from "../../../../../src/base/errors.ts";
import { KIB, MIB } from "../../../../../src/base/limits.ts";
import type { Lane } from "../../../../../src/base/scheduler/scheduler.ts";
import { keepBusy } from "../../../../support/busy-broker.ts";
import { publishPacket } from "../../support/raw-client.ts";
import { deliveryOf, ListenerScene } from "./listener-scene.ts";

const DENIED = new QuireError("PERMISSION_DENIED", "no rule allows this client to use that name");
const SUBSCRIBE: Packet = { cmd: "subscribe", messageId: 9, subscriptions: [{ topic: "a", qos: 1 }] };
const publishes = (qos: 0 | 1 | 2, ...ids: number[]): Packet[] =>
  ids.map((messageId) => publishPacket(`m${messageId}`, "", { qos, messageId }));

test("acknowledgements leave in the order of arrival, and none follows a refusal in MQTT 3.1.1", async () => {
  for (const protocolVersion of [4, 5] as const) {
    const scene = await ListenerScene.start();
    const client = await scene.connect({ protocolVersion });
    const held = scene.hold("publish");
    await scene.exchange(client, ...publishes(1, 1, 2), ...publishes(2, 3));
    held[2]?.();
    assert.deepEqual(await scene.exchange(client), []);
    held[1]?.(DENIED);
    held[0]?.();
    assert.deepEqual(
      await scene.exchange(client),
      protocolVersion === 5 ? ["puback 1", "puback 2 0x87", "pubrec 3"] : ["puback 1", "end"],
    );
  }
});

test("a refusal has a reason string if the client wants it and has room for it, and QoS 0 is refused by DISCONNECT", async () => {
  const scene = await ListenerScene.start();
  scene.onEvent = (event, finish) => finish(event === "open" ? undefined : DENIED);
  for (const [at, properties] of [{}, { requestProblemInformation: false }, { maximumPacketSize: 40 }].entries()) {
    const client = await scene.connect({ properties });
    client.send(SUBSCRIBE, ...publishes(1, 1));
    for (const kind of ["suback", "puback"] as const)
      assert.equal(
        (await scene.net.until(client.next(kind))).properties?.reasonString,
        at === 0 ? DENIED.message : undefined,
      );
    assert.deepEqual(await scene.exchange(client, SUBSCRIBE, { cmd: "pubrel", messageId: 2 }, ...publishes(0, 0)), [
      "suback 9 0x80",
      "pubcomp 2 0x92",
      "disconnect 0x87",
      "end",
    ]);
  }
});

test("acknowledgements and pings overtake the requests behind a SUBSCRIBE, but no PUBREL overtakes its message", async () => {
  const scene = await ListenerScene.start();
  const client = await scene.connect();
  const held = scene.hold("subscribe");
  client.send(
    SUBSCRIBE,
    ...publishes(2, 1),
    { cmd: "pubrel", messageId: 1 },
    { cmd: "pubrec", messageId: 7, reasonCode: 0x80 },
  );
  assert.deepEqual(
    await scene.exchange(client, { cmd: "pubrec", messageId: 404 }, { cmd: "pingreq" }, Buffer.of(0, 0)),
    ["pubrel 404 0x92", "pingresp"],
  );
  held[0]?.();
  assert.deepEqual(await scene.exchange(client), ["suback 9 0x1", "pubrec 1", "pubcomp 1", "disconnect 0x81", "end"]);
  assert.deepEqual(scene.events, ["subscribe", "refusal 7", "pubrec 404", "publish m1", "release 1", "close send"]);
});

test("beyond the Receive Maximum, a client waits for the broker's answers, but is refused if it owes PUBREL", async () => {
  const scene = await ListenerScene.start({ settings: { receiveMax: 2 } });
  const client = await scene.connect();
  const held = scene.hold("publish");
  await scene.exchange(client, ...publishes(1, 1, 2, 3));
  assert.equal(held.length, 2);
  scene.hold("nothing");
  for (const finish of held) finish();
  assert.deepEqual(await scene.exchange(client), ["puback 1", "puback 2", "puback 3"]);
  const answers = await scene.exchange(
    client,
    ...publishes(2, 1, 2, 2),
    { cmd: "pubrel", messageId: 1 },
    ...publishes(2, 3, 4),
  );
  assert.deepEqual(answers, ["pubrec 1", "pubrec 2", "pubrec 2", "pubcomp 1", "pubrec 3", "disconnect 0x93", "end"]);
});

test("an alias of the client stands for its newest name, on its own connection", async () => {
  const scene = await ListenerScene.start();
  const aliased = (name: string, topicAlias = 1) => publishPacket(name, "", { properties: { topicAlias } });
  await scene.exchange(await scene.connect(), ...["a", "", "b", ""].map((name) => aliased(name)));
  assert.deepEqual(scene.events, ["publish a", "publish a", "publish b", "publish b"]);
  assert.deepEqual(await scene.exchange(await scene.connect(), aliased("")), ["disconnect 0x82", "end"]);
  for (const alias of [0, 65])
    assert.deepEqual(await scene.exchange(await scene.connect(), aliased("a", alias)), ["disconnect 0x94", "end"]);
});

test("deliveries use the aliases and the packet size that the client allows, and leave with one write", async (t) => {
  const scene = await ListenerScene.start();
  const client = await scene.connect({ properties: { topicAliasMaximum: 1, maximumPacketSize: 40 } });
  const write = t.mock.method(scene.accepted[0] ?? assert.fail(), "write");
  const deliver = (name: string, bytes = 0) =>
    scene.last.client.deliver(deliveryOf({ name, payload: Buffer.alloc(bytes) }));
  assert.deepEqual(
    [deliver("a", 35), deliver("a", 34), deliver("a"), deliver("b"), deliver("a")],
    [false, true, true, true, true],
  );
  await scene.settle();
  assert.deepEqual(
    client.received.map(
      (packet) => packet.cmd === "publish" && `${packet.topic}${packet.properties?.topicAlias ?? ""}`,
    ),
    ["a", "a1", "b", "1"],
  );
  assert.equal(write.mock.callCount(), 1);
});

test("a backlog stops the reading, and that time does not count against the keep-alive", async () => {
  const scene = await ListenerScene.start();
  const client = await scene.connect({ keepalive: 1 });
  let proceed = (): void => {};
  scene.backlog = new Promise((resolve) => (proceed = resolve));
  client.send(...Array(1_000).fill(publishPacket("a", Buffer.alloc(KIB))));
  await scene.tick(10);
  assert.equal(scene.messages.length, 1);
  assert.ok(Number(scene.accepted[0]?.bytesRead) < 320 * KIB);
  scene.backlog = undefined;
  proceed();
  assert.deepEqual([await scene.exchange(client), scene.messages.length], [[], 1_000]);
});

test("a client that does not read is congested until it does, and is closed when memory is short", async () => {
  const scene = await ListenerScene.start({ limits: { unsentBytes: KIB } });
  const client = await scene.connect();
  const large = deliveryOf({ payload: Buffer.alloc(MIB, "abc") }, { qos: 1, packetId: 1 });
  client.socket.pause();
  scene.last.client.deliver(large);
  await scene.exchange(client, ...publishes(1, 1));
  assert.deepEqual([scene.last.client.isCongested, scene.events], [true, ["publish m1"]]);
  client.socket.resume();
  assert.deepEqual((await scene.net.until(client.next("publish"))).payload, large.message.payload);
  assert.deepEqual([scene.last.client.isCongested, scene.events.at(-1)], [false, "drained"]);
  client.socket.pause();
  scene.last.client.deliver(large);
  await scene.tick(6);
  assert.deepEqual([scene.closes("too_slow"), scene.listener.connections], [1, 0]);
});

test("a flood gives way to other work, and stops when its answers are not read", async () => {
  const scene = await ListenerScene.start();
  const client = await scene.connect();
  const socket = scene.accepted[0] ?? assert.fail();
  socket.push(Buffer.alloc(40_000, "40020001", "hex"));
  assert.ok(scene.events.length > 0 && scene.events.length <= 2_048);
  await scene.settle();
  assert.equal(scene.events.length, 10_000);
  client.socket.pause();
  await scene.exchange(client, Buffer.alloc(2 * MIB, "c000", "hex"));
  assert.ok(socket.bytesRead < MIB, `${socket.bytesRead} bytes`);
});

test("large packets wait for memory, small ones do not, and half a packet loses its memory to others", async () => {
  const scene = await ListenerScene.start({ limits: { unfinishedBytes: MIB } });
  for (const _ of [1, 2]) await scene.exchange(await scene.connect(), Buffer.from("30808030", "hex"));
  const large = await scene.connect({ keepalive: 1 });
  assert.deepEqual(
    await scene.exchange(large, publishPacket("a", Buffer.alloc(500 * KIB), { qos: 1, messageId: 1 })),
    [],
  );
  assert.deepEqual(await scene.exchange(await scene.connect(), ...publishes(1, 1)), ["puback 1"]);
  await scene.tick(6);
  assert.deepEqual(
    [await scene.exchange(large), scene.closes("too_slow"), scene.sockets.budget.bytes],
    [["puback 1"], 1, MIB / 2],
  );
});

test("a client is not closed while its CONNECT, its ping or its deliveries wait for their turn", async () => {
  const scene = await ListenerScene.start({ limits: { unsentBytes: KIB, stalledMs: 2_000, loginMs: 2_000 } });
  const [pinging, reader] = [await scene.connect({ keepalive: 1 }), await scene.connect()];
  await scene.settle();
  const free = keepBusy(scene.fixture.clock, (scene.last.client as unknown as { lane: Lane }).lane);
  pinging.send({ cmd: "pingreq" });
  scene.last.client.deliver(deliveryOf({ payload: Buffer.alloc(2 * KIB) }));
  const connected = scene.dial().connect();
  await scene.tick(6);
  assert.deepEqual([reader.received, scene.listener.connections, scene.closes("too_slow")], [[], 3, 0]);
  free();
  await scene.net.until(Promise.all([connected, pinging.next("pingresp"), reader.next("publish")]));
});
