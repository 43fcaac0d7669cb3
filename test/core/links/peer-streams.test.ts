/** The connections for the streams that a broker passes on for clients, on real sockets. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { ServerDuplexStream } from "@grpc/grpc-js";
import { KIB, limits, MIB } from "../../../src/base/limits.ts";
import { noOpMetrics } from "../../../src/base/ports.ts";
import { systemClock } from "../../../src/base/system-ports.ts";
import { PeerStreams } from "../../../src/core/links/peer-streams.ts";
import { dial } from "../../../src/wire/channel/grpc-channel.ts";
import { peerServerOptions } from "../../../src/wire/channel-options.ts";
import type { BidiMethod } from "../../../src/wire/method.ts";
import { bindServer, createServer } from "../../../src/wire/server/grpc-server.ts";
import { brokerAt, FakeView } from "../../support/fake-view.ts";

const same = (bytes: unknown): Buffer => bytes as Buffer;
const codecs = { requestSerialize: same, requestDeserialize: same, responseSerialize: same, responseDeserialize: same };
const method: BidiMethod<Buffer, Buffer> = {
  path: "/test.Service/Bytes",
  requestStream: true,
  responseStream: true,
  ...codecs,
};

async function startPeer(context: TestContext, serve: (call: ServerDuplexStream<Buffer, Buffer>) => void) {
  const server = createServer(peerServerOptions);
  server.addService({ Bytes: method }, { Bytes: serve });
  const to = {
    ...brokerAt(2, "unused:1"),
    peerAddress: `127.0.0.1:${await bindServer(server, "127.0.0.1:0", "peerListen")}`,
  };
  const view = new FakeView(1, [to]);
  const streams = new PeerStreams({
    dial,
    clock: systemClock,
    metrics: noOpMetrics,
    view,
    windowBytes: limits.tunnelWindowBytes,
  });
  context.after(() => {
    streams.close();
    server.forceShutdown();
  });
  return (receive: (message: Buffer) => void) => streams.open(to, method, { receive, ended: () => {} });
}

test("a stream that is not read holds its window and a few messages, and delays no other stream", async (context) => {
  const message = Buffer.alloc(128 * KIB);
  const accepted: number[] = [];
  const open = await startPeer(context, (call) => {
    const at = accepted.push(0) - 1;
    const written = (error?: Error | null): void => {
      if (error || call.cancelled) return;
      accepted[at] = (accepted[at] ?? 0) + message.length;
      call.write(message, written);
    };
    call.write(message, written);
  });
  await new Promise<void>((resolve) => {
    const slow = open(() => resolve(slow.read(false)));
  });
  // Both streams share the connection equally, so the first one is blocked long before the second one is through.
  await new Promise<void>((resolve) => {
    let left = (16 * MIB) / message.length;
    const fast = open(() => --left === 0 && resolve(fast.cancel()));
  });
  assert.ok((accepted[0] ?? 0) <= limits.tunnelWindowBytes + 4 * message.length, `${accepted[0]} bytes`);
});

test("large messages in both directions do not block the connection", async (context) => {
  const [message, count] = [Buffer.alloc(2 * MIB), 8];
  const open = await startPeer(context, (call) => {
    for (let at = 0; at < count; at++) call.write(message);
    let left = count;
    call.on("data", () => --left === 0 && call.write(message));
  });
  const exchange = (): Promise<void> =>
    new Promise((resolve) => {
      let left = count + 1;
      const stream = open(() => --left === 0 && resolve());
      for (let at = 0; at < count; at++) stream.send(message);
    });
  await Promise.all([exchange(), exchange(), exchange()]);
});
