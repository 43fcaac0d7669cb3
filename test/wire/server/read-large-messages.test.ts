import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { Readable } from "node:stream";
import { type TestContext, test } from "node:test";
import type { ServerDuplexStream } from "@grpc/grpc-js";
import { KIB, MIB } from "../../../src/base/limits.ts";
import { peerService } from "../../../src/core/links/peer-service.ts";
import { openBidi } from "../../../src/wire/call.ts";
import { dial } from "../../../src/wire/channel/grpc-channel.ts";
import { peerChannelOptions, peerServerOptions } from "../../../src/wire/channel-options.ts";
import { GrpcServer } from "../../../src/wire/server/grpc-server.ts";
import { readLargeMessages } from "../../../src/wire/server/read-large-messages.ts";
import { listen, until } from "../../core/links/peer-harness.ts";

interface Transfer {
  readonly sent: readonly Buffer[];
  /** The number of streams on the connection. Each gets all messages. */
  readonly streams?: number;
  onMessage?(call: Readable): void;
}

/** Asserts that all messages are intact at the end. Returns the chunks that have taken the ordinary way. */
async function transfer(t: TestContext, { sent, streams = 1, onMessage }: Transfer): Promise<Buffer[]> {
  const push = t.mock.method(Readable.prototype, "push");
  const received: Buffer[][] = [];
  const server = new GrpcServer(peerServerOptions);
  const Bulk = (call: ServerDuplexStream<Buffer, Buffer>): void => {
    const messages: Buffer[] = [];
    received.push(messages);
    readLargeMessages(call);
    call.on("data", (message: Buffer) => {
      messages.push(message);
      onMessage?.(call);
    });
  };
  server.addService({ Bulk: peerService.Bulk }, { Bulk });
  t.after(() => server.forceShutdown());
  const channel = dial(`127.0.0.1:${await listen(server, 0)}`, peerChannelOptions);
  t.after(() => channel.close());
  const calls = Array.from({ length: streams }, () => openBidi(channel, peerService.Bulk).on("error", () => {}));
  await until(() => received.length === streams, "the streams are open");
  for (const message of sent) for (const call of calls) call.write(message);
  await until(() => received.every(({ length }) => length === sent.length), "all messages have arrived");
  for (const messages of received) assert.deepEqual(messages, sent);
  return push.mock.calls.filter((call) => "respond" in (call.this as object)).map((call) => call.arguments[0]);
}

const isFreed = (chunk: Buffer): boolean => chunk.buffer.byteLength === 0;
const mixed = (): Buffer[] =>
  [900 * KIB, 0, 3, 16 * KIB - 5, 32 * KIB - 5, ...Array(20).keys(), 200 * KIB].map((bytes) => randomBytes(bytes));

test("the 64 chunks of a large message bypass the stream, apart from a few", async (t) => {
  const { length } = await transfer(t, { sent: [randomBytes(MIB)] });
  assert.ok(length > 0 && length < 16, `${length} chunks`);
});

test("the read buffers of a connection's only stream are freed, and its messages stay intact", async (t) => {
  assert.ok((await transfer(t, { sent: [mixed(), mixed(), mixed()].flat() })).some(isFreed));
});

test("streams that share a connection keep their read buffers", async (t) => {
  assert.ok(!(await transfer(t, { sent: [mixed(), mixed()].flat(), streams: 2 })).some(isFreed));
});

test("messages beyond the receive window arrive whole and in order at a handler that pauses", async (t) => {
  const onMessage = (call: Readable): void => {
    call.pause();
    setImmediate(() => call.resume());
  };
  await transfer(t, { sent: Array.from({ length: 5 }, mixed).flat(), onMessage });
});
