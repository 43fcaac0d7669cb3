// The tests of this folder share a process. Its young generation must not grow before those that measure memory.
import "../../../fuzz/memory.ts";
import assert from "node:assert/strict";
import { connect } from "node:net";
import { test } from "node:test";
import { generate } from "mqtt-packet";
import { QuireError } from "../../../../src/base/errors.ts";
import { freePorts } from "../../../../src/tools/local-cluster/free-ports.ts";
import { type Draw, drawFrom, mutate, pick } from "../../../fuzz/mutator.ts";
import { seeds } from "../../../fuzz/seeds.ts";
import { until } from "../../../support/until.ts";
import { conversation } from "../listener/codec/client-packets.ts";
import { ListenerScene } from "../listener/connection/listener-scene.ts";
import { publishPacket } from "../support/raw-client.ts";

const CONNECTIONS_PER_SEED = 40;
const TIGHT = { settings: { receiveMax: 2 }, limits: { unfinishedBytes: 100_000 } };
const DENIED = new QuireError("PERMISSION_DENIED", "denied");
const HEADERS = [
  "Upgrade: websocket",
  "Sec-WebSocket-Version: 13",
  `Sec-WebSocket-Key: ${"A".repeat(22)}==`,
  "Sec-WebSocket-Protocol: mqtt",
  "Origin: http://[::1]",
];
const UPGRADE = Buffer.from(`GET / HTTP/1.1\r\n${HEADERS.join("\r\n")}\r\n\r\n`);

/** A binary frame whose mask changes nothing. */
const framed = (bytes: Buffer): Buffer =>
  Buffer.concat([Buffer.of(0x82, 0xfe, bytes.length >> 8, bytes.length, 0, 0, 0, 0), bytes]);

function packetsOf(draw: Draw): Buffer[] {
  const protocolVersion = pick(draw, [4, 5] as const);
  const any = conversation(protocolVersion);
  const usual = [...any.slice(1, -1), generate(publishPacket("large", Buffer.alloc(60_000)), { protocolVersion })];
  return [...any.slice(0, 1), ...Array.from({ length: 16 }, () => pick(draw, draw(8) === 0 ? any : usual))];
}

const damaged = (parts: readonly Buffer[], draw: Draw): Buffer =>
  Buffer.concat(parts.map((part) => (draw(16) === 0 ? mutate([part], draw) : part)));

function assertNothingLeft(scene: ListenerScene, seed: number): void {
  const sessions = scene.opened.filter(({ closing }) => closing === undefined).length;
  const left = {
    connections: scene.listener.connections,
    faults: scene.closes("internal"),
    bytes: scene.sockets.budget.bytes,
    sessions,
  };
  assert.deepEqual(
    left,
    { connections: 0, faults: 0, bytes: 0, sessions: 0 },
    `TEST_FUZZ_SEED=${seed}: ${JSON.stringify(left)} ${scene.warnings}`,
  );
  assert.ok(scene.messages.length > 0);
}

test("an MQTT connection with damaged or misplaced packets ends without a fault of the broker, and leaves nothing behind", async () => {
  for (const seed of seeds) {
    const draw = drawFrom(seed);
    const scene = await ListenerScene.start(TIGHT);
    scene.onEvent = (_, finish) =>
      draw(2) === 0
        ? finish()
        : scene.net.world.after(draw(20), "test", () => finish(draw(8) === 0 ? DENIED : undefined));
    for (let round = 0; round < CONNECTIONS_PER_SEED; round++) {
      const socket = scene.net.client.ports.connectSocket("server:1883").on("error", () => {});
      socket.resume().end(damaged(packetsOf(draw), draw));
      if (draw(4) === 0) scene.net.world.after(draw(40), "test", () => scene.accepted[round]?.destroy());
    }
    await scene.settle();
    assertNothingLeft(scene, seed);
  }
});

// These sockets are real, because `ws` sets a timer of its own.
test("the same holds for a damaged WebSocket", async (t) => {
  for (const seed of seeds) {
    const [draw, [port = 0]] = [drawFrom(seed), await freePorts(1)];
    const scene = await ListenerScene.start({ ...TIGHT, listen: `127.0.0.1:${port}` });
    t.after(() => scene.stop());
    for (let round = 0; round < CONNECTIONS_PER_SEED; round++) {
      const socket = connect(port, "127.0.0.1").on("error", () => {});
      socket.resume().end(damaged([UPGRADE, ...packetsOf(draw).map(framed)], draw));
    }
    await until(
      () => scene.accepted.length === CONNECTIONS_PER_SEED && scene.listener.connections === 0,
      `the connections of TEST_FUZZ_SEED=${seed} end`,
    );
    assertNothingLeft(scene, seed);
  }
});
