// The tests of this folder share a process. Its young generation must not grow before those that measure memory.
import "../../../fuzz/memory.ts";
import assert from "node:assert/strict";
import { test } from "node:test";
import { PROTOCOL_HEADER } from "../../../../src/protocols/amqp/listener/codec/frames.ts";
import { drawFrom, mutate } from "../../../fuzz/mutator.ts";
import { seeds } from "../../../fuzz/seeds.ts";
import { ListenerScene } from "../listener/connection/listener-scene.ts";
import { methodFrame } from "../support/raw-client.ts";
import { amqpMethods, amqpPublishes } from "./amqp-targets.ts";

const CONNECTIONS_PER_SEED = 25;

const OPENING = [
  PROTOCOL_HEADER,
  methodFrame(0, "connection.start-ok", { mechanism: "PLAIN", response: Buffer.from("\0guest\0guest") }),
  methodFrame(0, "connection.tune-ok"),
  methodFrame(0, "connection.open", { vhost: "/" }),
  methodFrame(1, "channel.open"),
  methodFrame(2, "channel.open"),
];

test("an AMQP connection with damaged or misplaced frames ends without a fault of the broker, and leaves nothing behind", async () => {
  const usual = [1, 2].flatMap((id) => [
    ...amqpPublishes(id),
    ...(["queue.declare", "basic.ack", "channel.close"] as const).map((kind) => methodFrame(id, kind)),
  ]);
  const any = [0, 1, 2].flatMap(amqpMethods);
  for (const seed of seeds) {
    const draw = drawFrom(seed);
    const scene = await ListenerScene.start();
    scene.onEvent = () =>
      draw(2) === 0 ? undefined : new Promise((resolve) => scene.net.world.after(draw(20), "test", resolve));
    for (let round = 0; round < CONNECTIONS_PER_SEED; round++) {
      const pick = (frames: readonly Buffer[]): Buffer => frames[draw(frames.length)] as Buffer;
      const frames = [...OPENING, ...Array.from({ length: 12 }, () => pick(draw(8) === 0 ? any : usual))];
      const socket = scene.net.client.ports.connectSocket("server:5672").on("error", () => {});
      socket.resume().end(Buffer.concat(frames.map((frame) => (draw(16) === 0 ? mutate([frame], draw) : frame))));
    }
    await scene.settle();
    const closed = scene.events.filter((event) => /^\d+ close$/.test(event)).length;
    const left = {
      connections: scene.connections,
      faults: scene.closes("internal"),
      bytes: scene.sockets.budget.bytes,
      channels: scene.ports.length - closed,
    };
    assert.deepEqual(
      left,
      { connections: 0, faults: 0, bytes: 0, channels: 0 },
      `TEST_FUZZ_SEED=${seed}: ${scene.warnings}`,
    );
    assert.ok(scene.messages.length > 0);
  }
});
