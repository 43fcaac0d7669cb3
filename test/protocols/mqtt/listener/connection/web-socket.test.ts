import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { generate } from "mqtt-packet";
import { type ClientOptions, createWebSocketStream, WebSocket } from "ws";
import { isTrustedOrigin } from "../../../../../src/protocols/mqtt/listener/connection/origins.ts";
import { freePorts } from "../../../../../src/tools/local-cluster/free-ports.ts";
import { until } from "../../../../support/until.ts";
import { connectPacket, publishPacket, RawClient } from "../../support/raw-client.ts";
import { deliveryOf, ListenerScene, type SceneOptions } from "./listener-scene.ts";

async function start(t: TestContext, options: SceneOptions = {}) {
  const [port = 0] = await freePorts(1);
  const scene = await ListenerScene.start({ ...options, listen: `127.0.0.1:${port}` });
  t.after(() => scene.stop());
  async function dial(clientOptions: ClientOptions = {}) {
    const webSocket = new WebSocket(`ws://127.0.0.1:${port}/any/path`, ["other", "mqtt"], clientOptions);
    await once(webSocket, "open");
    return { webSocket, client: new RawClient(createWebSocketStream(webSocket)) };
  }
  return { scene, port, dial };
}

test("packets may span frames and share them, and those before the close are handled [v3 6.0.0-1..2 6.0.0-4] [v5 6.0.0-1..2 6.0.0-4]", async (t) => {
  const { scene, dial } = await start(t);
  const { webSocket, client } = await dial();
  assert.equal(webSocket.protocol, "mqtt");
  webSocket.on("message", (_, isBinary) => assert.ok(isBinary));
  for (const byte of generate(connectPacket())) webSocket.send(Buffer.of(byte));
  await client.next("connack");
  const payload = Buffer.alloc(900_000, "abc");
  for (const _ of [1, 2]) {
    assert.equal(await client.publish("large", payload), 0);
    scene.last.client.deliver(deliveryOf(scene.messages.pop()));
    assert.deepEqual((await client.next("publish")).payload, payload);
    await until(() => !scene.last.client.isCongested);
  }
  client.send(...Array(3_000).fill(publishPacket("a", "")), { cmd: "disconnect" });
  webSocket.close();
  await until(() => scene.listener.connections === 0);
  assert.deepEqual(
    [scene.messages.length, scene.last.closing, scene.sockets.budget.bytes],
    [3_000, { will: "discard" }, 0],
  );
});

test("a client of MQTT 3.1 may offer its own subprotocol", async (t) => {
  const { port } = await start(t);
  const webSocket = new WebSocket(`ws://127.0.0.1:${port}`, ["mqttv3.1"]);
  await once(webSocket, "open");
  assert.equal(webSocket.protocol, "mqttv3.1");
  webSocket.terminate();
});

test("a text frame or an oversized message closes the connection [v3 6.0.0-1] [v5 6.0.0-1]", async (t) => {
  const { scene, dial } = await start(t);
  for (const message of ["0\x04\0\x01a\0", Buffer.alloc(3_000_000)]) {
    const { webSocket, client } = await dial();
    await client.connect();
    webSocket.send(message);
    await client.ended();
    await until(() => scene.listener.connections === 0);
  }
  assert.deepEqual([scene.closes("malformed"), scene.messages], [2, []]);
});

test("an unauthenticated connection cannot fill memory with an unfinished message", async (t) => {
  const { scene, dial } = await start(t, { guards: {} });
  const { webSocket, client } = await dial();
  webSocket.send(Buffer.alloc(100_000), { fin: false });
  await client.ended();
  assert.equal(scene.closes("too_large"), 1);
});

test("other HTTP requests are told what the port serves [v3 6.0.0-3] [v5 6.0.0-3]", async (t) => {
  const { port } = await start(t);
  const answerTo = (headers: string) => text(connect(port, "127.0.0.1").end(`GET / HTTP/1.1\r\n${headers}`));
  assert.match(await answerTo("\r\n"), /^HTTP\/1.1 400 .*subprotocol mqtt\n$/s);
  assert.match(await answerTo("Sec-WebSocket-Protocol: mqtt\r\n\r\n"), /^HTTP\/1.1 400 .*Upgrade header\n$/s);
  assert.match(await answerTo("x".repeat(20_000)), /^HTTP\/1.1 400 .*the limit\n$/s);
});

test("a foreign page gets neither anonymous access nor the user of a certificate, but may log in with a token", async (t) => {
  const open = await start(t);
  const secured = await start(t, {
    guards: {},
    security: { isEncrypted: true, certificate: { user: "ada", expiresMs: Number.MAX_SAFE_INTEGER } },
  });
  secured.scene.fixture.view.access.apply({ kind: "set-user", user: "ada" });
  const login = { username: "ada", password: Buffer.from(secured.scene.fixture.createToken("ada").secret) };
  const page = { origin: "https://other.example" };
  await assert.rejects((await open.dial(page)).client.connect(login), /0x87 .*mqtt\.origins$/);
  await assert.rejects((await secured.dial(page)).client.connect({ username: "ada" }), /0x87 .*mqtt\.origins/);
  await (await secured.dial(page)).client.connect(login);
  await (await secured.dial({ origin: "http://localhost:5173" })).client.connect();
});

test("a page on the broker's host is trusted, unless DNS rebinding could have put it there", () => {
  const trusts = (origin: string, host: string, ...origins: string[]) =>
    isTrustedOrigin({ origin, host }, { origins, hosts: ["known.example"] });
  for (const host of ["192.0.2.1", "[2001:db8::1]", "broker", "pi.local", "known.example"]) {
    assert.deepEqual(
      [trusts(`http://${host}:8080`, `${host}:1883`), trusts(`http://${host}`, "localhost")],
      [true, false],
      host,
    );
  }
  assert.equal(trusts("https://other.example", "other.example:1883"), true);
  for (const origin of ["http://other.example", "http://localhost.other.example", "null", "file://"]) {
    assert.deepEqual(
      [trusts(origin, "other.example"), trusts(origin, "", origin), trusts(origin, "", "*")],
      [false, true, true],
      origin,
    );
  }
});
