import assert from "node:assert/strict";
import { test } from "node:test";
import { ByteQueue } from "../../../../../src/base/algorithms/byte-queue.ts";
import type { BytePipeEvents } from "../../../../../src/base/byte-pipe.ts";
import { MIB } from "../../../../../src/base/limits.ts";
import type { AmqpMessage } from "../../../../../src/protocols/amqp/model/message.ts";
import {
  packMessage,
  unpackMessage,
} from "../../../../../src/protocols/amqp/service/temporary/queue/packed-message.ts";
import { FrameReader, writeFrame } from "../../../../../src/protocols/amqp/service/temporary/relay/frames.ts";
import { Link } from "../../../../../src/protocols/amqp/service/temporary/relay/link.ts";
import type { GuestNotes, OwnerNotes } from "../../../../../src/protocols/amqp/service/temporary/relay/notes.ts";
import {
  type QueueOwner,
  RemoteQueue,
} from "../../../../../src/protocols/amqp/service/temporary/relay/remote-queue.ts";
import { FakeClock, settle } from "../../../../support/fake-clock.ts";
import * as fc from "../../../../support/fast-check.ts";
import { messageTo, queueSpec } from "../../support/specs.ts";

const MESSAGES: AmqpMessage[] = [
  { exchange: "", routingKey: "", properties: {}, body: Buffer.alloc(0) },
  {
    exchange: "é",
    routingKey: "k",
    properties: { headers: [], correlationId: "\udcff", timestamp: 2n ** 64n - 1n },
    body: Buffer.from("body"),
  },
  {
    exchange: "x",
    routingKey: "k",
    properties: { headers: [["n", { type: "s", value: -2 }]], priority: 0 },
    body: Buffer.from([0]),
    isDeadLetter: true,
  },
  {
    exchange: "x",
    routingKey: "k",
    properties: {},
    body: Buffer.alloc(0),
    copies: [["BCC", { type: "A", value: [] }]],
  },
];

test("frames arrive unchanged, wherever their bytes are cut", () =>
  fc.assert(
    fc.property(fc.array(fc.subarray(MESSAGES)), fc.integer({ min: 1, max: 300 }), (batches, chunkBytes) => {
      const [bytes, reader, received] = [new ByteQueue(), new FrameReader(), [] as AmqpMessage[][]];
      for (const batch of batches) writeFrame(bytes, { id: 0, content: {}, messages: batch.map(packMessage) });
      while (bytes.length > 0) {
        reader.push(bytes.take(Math.min(bytes.length, chunkBytes)));
        for (let frame = reader.next(); frame !== undefined; frame = reader.next())
          received.push(frame.messages.map(unpackMessage));
      }
      assert.deepEqual(received, batches);
    }),
  ));

function linkToTest() {
  const seen = { chunks: [] as (() => void)[], events: [] as string[], pipe: undefined as BytePipeEvents | undefined };
  const link = new Link<GuestNotes, OwnerNotes>(
    new FakeClock(),
    (events) => {
      seen.pipe = events;
      return { send: (_bytes, sent) => void seen.chunks.push(sent), close: () => void seen.events.push("closed") };
    },
    { receive() {}, ended: () => void seen.events.push("ended"), drained: () => void seen.events.push("drained") },
  );
  return { link, seen };
}

test("the notes of a turn travel together, and a link is congested until the other broker reads", async () => {
  const { link, seen } = linkToTest();
  for (let count = 0; count < 100; count++) link.tell({ kind: "ping" });
  await settle();
  assert.equal(seen.chunks.length, 1);
  link.tell({ kind: "ping" }, [
    packMessage({ exchange: "", routingKey: "", properties: {}, body: Buffer.alloc(4 * MIB) }),
  ]);
  await settle();
  assert.deepEqual([link.isCongested, seen.events], [true, []]);
  for (const sent of seen.chunks) sent();
  assert.deepEqual([link.isCongested, seen.events], [false, ["drained"]]);
});

test("bytes that are no frame end the link and its requests", async () => {
  for (const bytes of [
    Buffer.alloc(8, 0xff),
    Buffer.from("\0\0\0\x01\0\0\0\0{"),
    Buffer.from("\0\0\0\x12\0\0\0\0[0,{},[[{},-1,1]]]x"),
  ]) {
    const { link, seen } = linkToTest();
    const answer = link.ask({ kind: "ping" });
    seen.pipe?.receive(bytes);
    await assert.rejects(answer, { wasSent: true });
    assert.deepEqual(seen.events, ["closed", "ended"]);
  }
});

test("a large message for many queues is refused before it can end the link", async () => {
  const { link, seen } = linkToTest();
  const owner = { nodeId: 2, parts: {}, connect: () => link } as unknown as QueueOwner;
  const queue = new RemoteQueue(owner, { id: 1, spec: queueSpec("q"), ownerConnection: undefined });
  const message = { ...messageTo(""), body: Buffer.alloc(16 * MIB) };
  const answers = Array.from({ length: 40 }, () => queue.publish([{ message, delayMs: 0 }]));
  await settle();
  assert.deepEqual(seen.events, []);
  assert.equal((await answers.at(-1))?.get(0)?.reason, "THROTTLED");
});
