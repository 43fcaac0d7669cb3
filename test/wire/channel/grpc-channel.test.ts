import assert from "node:assert/strict";
import dns from "node:dns";
import { type TestContext, test } from "node:test";
import * as grpc from "@grpc/grpc-js";
import { dial } from "../../../src/wire/channel/grpc-channel.ts";
import { clientChannelOptions } from "../../../src/wire/channel-options.ts";

/** Less than the 30 s that gRPC waits by default between two look-ups of a name. */
const RECONNECT_MS_MAX = 20_000;
const bytes = (value: Buffer): Buffer => value;
const Where = { path: "/Test/Where", requestStream: false, responseStream: false } as const;
const method = {
  ...Where,
  requestSerialize: bytes,
  requestDeserialize: bytes,
  responseSerialize: bytes,
  responseDeserialize: bytes,
};

/** Starts a server that answers with its own address. */
async function serve(t: TestContext, host: string, port: number): Promise<{ port: number; server: grpc.Server }> {
  const server = new grpc.Server();
  t.after(() => server.forceShutdown());
  server.addService(
    { Where: method },
    { Where: (_call: unknown, done: grpc.sendUnaryData<Buffer>) => done(null, Buffer.from(host)) },
  );
  const bound = await new Promise<number>((resolve, reject) => {
    server.bindAsync(`${host}:${port}`, grpc.ServerCredentials.createInsecure(), (error, at) =>
      error === null ? resolve(at) : reject(error),
    );
  });
  return { port: bound, server };
}

test("a channel soon finds a server that returns with another address behind its name", async (t) => {
  let host = "127.0.0.2";
  t.mock.method(dns.promises, "lookup", async () => [{ address: host, family: 4 }]);
  const { port, server } = await serve(t, host, 0);
  const channel = dial(`broker.test:${port}`, clientChannelOptions);
  t.after(() => channel.close());
  const answer = (): Promise<string> =>
    new Promise((resolve) => {
      channel.makeUnaryRequest(Where.path, bytes, bytes, Buffer.alloc(0), (error, value) =>
        resolve(error?.details ?? String(value)),
      );
    });
  assert.equal(await answer(), "127.0.0.2");
  server.forceShutdown();
  host = "127.0.0.3";
  await serve(t, host, port);
  const deadlineMs = performance.now() + RECONNECT_MS_MAX;
  for (let seen = await answer(); seen !== host; seen = await answer()) {
    assert.ok(performance.now() < deadlineMs, seen);
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
});

test("a channel that is closed in the turn in which it begins to connect stays closed", async (t) => {
  const { port } = await serve(t, "127.0.0.1", 0);
  const channel = dial(`127.0.0.1:${port}`, clientChannelOptions);
  t.after(() => channel.close());
  const waiting = channel.ready(Number.POSITIVE_INFINITY);
  channel.close();
  await assert.rejects(waiting, { reason: "CANCELLED" });
  await new Promise(setImmediate);
  await assert.rejects(channel.ready(Number.POSITIVE_INFINITY), { reason: "CANCELLED" });
});
