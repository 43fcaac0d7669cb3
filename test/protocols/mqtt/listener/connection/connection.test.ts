import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../../../src/base/errors.ts";
import { connectPacket, publishPacket } from "../../support/raw-client.ts";
import { ListenerScene } from "./listener-scene.ts";

const DISCONNECT = { cmd: "disconnect" } as const;
const PING = { cmd: "pingreq" } as const;

test("CONNACK announces the broker's limits, and what it has changed", async () => {
  const scene = await ListenerScene.start({ settings: { keepAliveMsMax: 60_000 } });
  const limits = { receiveMaximum: 1_024, maximumPacketSize: 1_048_576, topicAliasMaximum: 64 };
  const { connack } = await scene.connect({ properties: { sessionExpiryInterval: 0xffff_ffff, receiveMaximum: 3 } });
  assert.deepEqual(connack?.properties, {
    ...limits,
    assignedClientIdentifier: "quire12",
    sessionExpiryInterval: 60,
    serverKeepAlive: 60,
  });
  assert.deepEqual([scene.last.request.clientId, scene.last.request.inflightMax], ["quire12", 3]);
  assert.deepEqual((await scene.connect({ clientId: "c", keepalive: 5 })).connack?.properties, limits);
  const old = await scene.connect({ protocolVersion: 4, clientId: "c", clean: false });
  assert.deepEqual(
    [old.connack?.sessionPresent, scene.last.request.expiryMs, scene.last.request.inflightMax],
    [true, 60_000, 64],
  );
});

test("CONNACK announces the size that a record can take", async () => {
  const scene = await ListenerScene.start({ settings: { packetBytesMax: 3_000_000 } });
  assert.equal((await scene.connect()).connack?.properties?.maximumPacketSize, 2_097_152);
});

test("a refused CONNECT gets the code of its version, and nothing behind it is handled", async () => {
  const scene = await ListenerScene.start();
  scene.onEvent = (_, finish) => finish(new QuireError("PERMISSION_DENIED", "no rule"));
  for (const [version, first, answer] of [
    [4, connectPacket({ protocolId: "MQIsdp", protocolVersion: 4, clientId: "c" }), "connack 0x1,end"],
    [4, connectPacket({ protocolId: "MQIsdp", protocolVersion: 3, clientId: "c" }), "connack 0x5,end"],
    [4, Buffer.from("100c00044d515454040000000000", "hex"), "connack 0x2,end"],
    [4, connectPacket({ protocolVersion: 4 }), "connack 0x5,end"],
    [4, Buffer.from("100c00044d515454040300000000", "hex"), "end"],
    [5, Buffer.from("100d00044d51545405030000000000", "hex"), "connack 0x81,end"],
    [5, PING, "end"],
    [5, connectPacket(), "connack 0x87,end"],
    [5, connectPacket({ clientId: "c".repeat(513) }), "connack 0x85,end"],
    [5, connectPacket({ properties: { authenticationMethod: "GS2-KRB5" } }), "connack 0x8c,end"],
    [5, connectPacket({ properties: { maximumPacketSize: 8 } }), "connack 0x95,end"],
  ] as const) {
    assert.equal(String(await scene.exchange(scene.dial(version), first, publishPacket("a", ""))), answer);
  }
  assert.deepEqual([scene.messages, scene.listener.connections], [[], 0]);
});

test("a CONNECT that fails for a transient reason gets no CONNACK, at which a client could give up", async () => {
  const scene = await ListenerScene.start();
  for (const [reason, ...answers] of [
    ["NOT_READY", "end", "end"],
    ["LEADER_UNKNOWN", "end", "end"],
    ["DEADLINE", "end", "end"],
    ["THROTTLED", "end", "end"],
    ["QUOTA_EXCEEDED", "connack 0x3,end", "connack 0x97,end"],
    ["FEATURE_LEVEL_UNSUPPORTED", "connack 0x3,end", "connack 0x88,end"],
    ["PERMISSION_DENIED", "connack 0x5,end", "connack 0x87,end"],
  ] as const) {
    scene.onEvent = (_, finish) => finish(new QuireError(reason, "refused"));
    for (const [at, protocolVersion] of ([4, 5] as const).entries()) {
      const answer = await scene.exchange(scene.dial(protocolVersion), connectPacket({ protocolVersion }));
      assert.equal(String(answer), answers[at], reason);
    }
  }
});

test("MQTT 3.1 may set unused flags and omit announced credentials, and gets no Session Present", async () => {
  const scene = await ListenerScene.start();
  const client = scene.dial(4);
  const bytes = (hex: string): Buffer => Buffer.from(hex.replaceAll(" ", ""), "hex");
  const connect = bytes("100f 00064d5149736470 03 e9 0000 000163");
  assert.deepEqual(await scene.exchange(client, connect), ["connack"]);
  assert.deepEqual([client.connack?.sessionPresent, scene.last.request.cleanStart], [false, false]);
  for (const [repeated, answer] of [
    ["8a06 0001 000161 00", "suback 1"],
    ["3c05 000161 0002", "pubrec 2"],
    ["6a02 0002", "pubcomp 2"],
    ["aa05 0003 000161", "unsuback 3"],
  ] as const)
    assert.deepEqual(await scene.exchange(client, bytes(repeated)), [answer]);
});

test("a login needs a valid secret and a small CONNECT, and its end sends the will", async () => {
  const scene = await ListenerScene.start({ guards: {} });
  scene.fixture.view.access.apply({ kind: "set-user", user: "ada" });
  const login = { username: "any", password: Buffer.from(scene.fixture.createToken("ada", 3_000).secret) };
  const client = await scene.connect(login);
  assert.deepEqual(await scene.exchange(scene.dial(), connectPacket({ username: "ada" })), ["connack 0x87", "end"]);
  await scene.exchange(scene.dial(), connectPacket({ ...login, will: { topic: "w", payload: Buffer.alloc(40_000) } }));
  assert.equal(scene.closes("too_large"), 1);
  await scene.tick(5);
  assert.deepEqual([await scene.exchange(client), scene.events], [["disconnect 0xa0", "end"], ["close send"]]);
});

test("a client that sends everything at once and leaves loses nothing, and has no will", async () => {
  for (const how of ["end", "reset"]) {
    const scene = await ListenerScene.start();
    const opens = scene.hold("open");
    const client = scene.dial();
    await scene.exchange(client, connectPacket(), publishPacket("a", Buffer.alloc(40_000)));
    await scene.exchange(client, publishPacket("b", ""), DISCONNECT);
    if (how === "end") client.close();
    else scene.net.network.faults.reset("client", "server");
    await scene.settle();
    opens[0]?.();
    await scene.settle();
    assert.deepEqual(
      [scene.events, scene.listener.connections],
      [["open", "start", "publish a", "publish b", "close discard"], 0],
      how,
    );
  }
});

test("after DISCONNECT, the socket stays open until the session is closed", async () => {
  const scene = await ListenerScene.start();
  const client = await scene.connect();
  const closes = scene.hold("close");
  assert.deepEqual(await scene.exchange(client, DISCONNECT, PING), []);
  closes[0]?.();
  assert.deepEqual([await scene.exchange(client), scene.listener.connections], [["end"], 0]);
});

test("DISCONNECT decides about the will and the expiry, unless it is invalid", async () => {
  const scene = await ListenerScene.start();
  const longer = { ...DISCONNECT, properties: { sessionExpiryInterval: 999 } };
  await scene.exchange(await scene.connect({ properties: { sessionExpiryInterval: 1 } }), longer);
  await scene.exchange(await scene.connect(), { ...DISCONNECT, reasonCode: 4 });
  assert.deepEqual(await scene.exchange(await scene.connect(), longer), ["disconnect 0x82", "end"]);
  assert.deepEqual(
    scene.opened.map(({ closing }) => closing),
    [{ will: "discard", expiryMs: 60_000 }, { will: "send" }, { will: "send" }],
  );
});

test("a takeover disconnects at once, and respects a DISCONNECT that still waits", async () => {
  const scene = await ListenerScene.start();
  const client = await scene.connect();
  scene.hold("");
  await scene.exchange(client, { cmd: "unsubscribe", messageId: 1, unsubscriptions: ["a"] }, DISCONNECT);
  scene.last.client.end(new QuireError("MEMBER_FENCED", "taken over"));
  assert.deepEqual(
    [await scene.exchange(client), scene.last.closing],
    [["disconnect 0x8e", "end"], { will: "discard" }],
  );
});

test("a broker that stops answers the messages in progress, postpones wills, and closes a session that opens late", async () => {
  const scene = await ListenerScene.start();
  const [client, late] = [await scene.connect(), scene.dial()];
  const held = scene.hold("");
  await scene.exchange(client, publishPacket("a", "", { qos: 1, messageId: 1 }));
  await scene.exchange(late, connectPacket());
  const stopped = scene.listener.stop(10_000);
  scene.hold("nothing");
  for (const finish of held) finish();
  assert.deepEqual(await scene.exchange(client), ["puback 1", "disconnect 0x8b", "end"]);
  assert.deepEqual(await scene.exchange(late), ["end"]);
  await stopped;
  assert.deepEqual(scene.events.slice(2), ["close postpone", "close send"]);
});

test("a client is disconnected after one and a half keep-alives without a packet, or without CONNECT", async () => {
  const scene = await ListenerScene.start({ limits: { loginMs: 5_000 } });
  const [client, unlimited, mute] = [await scene.connect({ keepalive: 4 }), await scene.connect(), scene.dial()];
  await scene.tick(6);
  assert.deepEqual(await scene.exchange(client, PING), ["pingresp"]);
  await scene.tick(6);
  assert.deepEqual(await scene.exchange(client, Buffer.of(0xc0)), []);
  await scene.tick(1);
  assert.deepEqual(await scene.exchange(client), ["disconnect 0x8d", "end"]);
  assert.deepEqual([scene.events, unlimited.hasEnded, mute.hasEnded], [["close send"], false, true]);
});

test("a refused client that keeps its socket open is dropped", async () => {
  const scene = await ListenerScene.start();
  const client = await scene.connect();
  client.socket.pause();
  client.send(connectPacket());
  await scene.tick(6);
  assert.deepEqual([scene.listener.connections, scene.closes("malformed")], [0, 1]);
});
