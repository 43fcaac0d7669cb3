import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { Writable } from "node:stream";
import { type TestContext, test } from "node:test";
import type { ServerDuplexStream } from "@grpc/grpc-js";
import { KIB } from "../../../src/base/limits.ts";
import { peerService } from "../../../src/core/links/peer-service.ts";
import { openBidi } from "../../../src/wire/call.ts";
import { dial } from "../../../src/wire/channel/grpc-channel.ts";
import { partsWriter } from "../../../src/wire/channel/parts-writer.ts";
import { peerChannelOptions, peerServerOptions } from "../../../src/wire/channel-options.ts";
import { GrpcServer } from "../../../src/wire/server/grpc-server.ts";
import { listen, until } from "../../core/links/peer-harness.ts";

/** Opens a stream whose first message the server has answered. */
async function answeredCall(t: TestContext) {
  const received: Buffer[] = [];
  const server = new GrpcServer(peerServerOptions);
  const Bulk = (call: ServerDuplexStream<Buffer, Buffer>): void => {
    call.once("data", (hello: Buffer) => call.on("data", (message: Buffer) => received.push(message)).write(hello));
  };
  server.addService({ Bulk: peerService.Bulk }, { Bulk });
  t.after(() => server.forceShutdown());
  const channel = dial(`127.0.0.1:${await listen(server, 0)}`, peerChannelOptions);
  t.after(() => channel.close());
  const call = openBidi(channel, peerService.Bulk).on("error", () => {});
  call.write(Buffer.from("hello"));
  await once(call, "data");
  return { call, received, server };
}

test("messages of any size arrive whole and in order, without the copies of grpc-js", async (t) => {
  const { call, received } = await answeredCall(t);
  const copyingWrite = t.mock.method(call, "write");
  const write = partsWriter(call);
  const sizes = [[], [0], [1, 2], [4 * KIB], [4 * KIB, 1], [70, 600 * KIB, 70, 500 * KIB], [3], [900 * KIB, 0]];
  const messages = sizes.map((parts) => parts.map((bytes) => randomBytes(bytes)));
  const outcomes = await Promise.all(messages.map((parts) => new Promise((resolve) => write(parts, resolve))));
  await until(() => received.length === messages.length, "all messages have arrived");
  assert.deepEqual(outcomes.filter(Boolean), []);
  assert.deepEqual(
    received,
    messages.map((parts) => Buffer.concat(parts)),
  );
  assert.equal(copyingWrite.mock.callCount(), 0);
});

test("a write to a lost connection ends with an error", async (t) => {
  const { call, server } = await answeredCall(t);
  const write = partsWriter(call);
  server.forceShutdown();
  await once(call, "error");
  for (const bytes of [1, 64 * KIB])
    assert.ok((await new Promise((resolve) => write([Buffer.alloc(bytes)], resolve))) instanceof Error);
});

test("a call without an HTTP/2 stream gets the joined message", async () => {
  const written: string[] = [];
  const call = new Writable({ objectMode: true, write: (message, _, done) => done(void written.push(`${message}`)) });
  await new Promise((resolve) => partsWriter(call)([Buffer.from("a"), Buffer.from("b")], resolve));
  assert.deepEqual(written, ["ab"]);
});
