/** The channel of the heartbeat thread behaves like that of grpc-js, against a server of grpc-js. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { type TestContext, test } from "node:test";
import * as grpc from "@grpc/grpc-js";
import { QuireError } from "../../../src/base/errors.ts";
import { systemClock } from "../../../src/base/system-ports.ts";
import { callUnary, openBidi } from "../../../src/wire/call.ts";
import { dial } from "../../../src/wire/channel/grpc-channel.ts";
import { clientChannelOptions } from "../../../src/wire/channel-options.ts";
import { dialHttp2 } from "../../../src/wire/http2/http2-channel.ts";
import type { BidiMethod, UnaryMethod } from "../../../src/wire/method.ts";
import { fromGrpcError, toServiceError } from "../../../src/wire/status.ts";

const serialize = (text: string): Buffer => Buffer.from(text);
const codecs = {
  requestSerialize: serialize,
  requestDeserialize: String,
  responseSerialize: serialize,
  responseDeserialize: String,
};
const Ask = { ...codecs, path: "/Test/Ask", requestStream: false, responseStream: false };
const Echo = { ...codecs, path: "/Test/Echo", requestStream: true, responseStream: true };
const ask = Ask as unknown as UnaryMethod<string, string>;
const echo = Echo as unknown as BidiMethod<string, string>;
const inAMinute = (): number => systemClock.wallMs() + 60_000;
const REFUSAL = new QuireError("TOPIC_NOT_FOUND", "there is no topic ü 100%; create it", { details: { topic: "ü" } });

async function serve(t: TestContext, port = 0) {
  const server = new grpc.Server();
  const streams: grpc.ServerDuplexStream<string, string>[] = [];
  t.after(() => server.forceShutdown());
  server.addService(
    { Ask, Echo },
    {
      Ask({ request, metadata }: grpc.ServerUnaryCall<string, string>, done: grpc.sendUnaryData<string>) {
        if (request === "refuse") done(toServiceError(REFUSAL));
        else if (request !== "wait") done(null, `${request} for ${metadata.get("who")}`);
      },
      Echo(call: grpc.ServerDuplexStream<string, string>) {
        streams.push(call);
        call.on("data", (text) => call.write(text)).on("end", () => call.end());
      },
    },
  );
  const bound = await new Promise<number>((resolve, reject) =>
    server.bindAsync(`127.0.0.1:${port}`, grpc.ServerCredentials.createInsecure(), (error, at) =>
      error === null ? resolve(at) : reject(error),
    ),
  );
  return { port: bound, server, streams };
}

for (const [name, dialWith] of Object.entries({ "node:http2": dialHttp2, "grpc-js": dial })) {
  const open = (t: TestContext, port: number, options: grpc.ChannelOptions = {}) => {
    const channel = dialWith(`127.0.0.1:${port}`, { ...clientChannelOptions, ...options });
    t.after(() => channel.close());
    return channel;
  };

  test(`${name}: a call carries metadata, and ends with its answer, the server's error, its deadline or a cancel`, async (t) => {
    const channel = open(t, (await serve(t)).port);
    const metadata = new grpc.Metadata();
    metadata.set("who", "ann");
    assert.equal(await callUnary(channel, ask, "tea", { metadata, deadline: inAMinute() }), "tea for ann");
    const { reason, message, details } = REFUSAL;
    await assert.rejects(callUnary(channel, ask, "refuse"), { reason, message, details });
    await assert.rejects(callUnary(channel, ask, "wait", { deadline: systemClock.wallMs() + 20 }), {
      reason: "DEADLINE",
    });
    await assert.rejects(callUnary(channel, ask, "wait", { signal: AbortSignal.abort() }), { reason: "CANCELLED" });
    await assert.rejects(callUnary(channel, { ...ask, path: "/Test/Other" }, ""), { status: "UNIMPLEMENTED" });
  });

  test(`${name}: a stream keeps the order of small, empty and large messages, and then ends`, async (t) => {
    const call = openBidi(open(t, (await serve(t)).port), echo);
    const sent = ["a", "", "b".repeat(300_000), "c"];
    for (const text of sent) call.write(text);
    assert.deepEqual(await call.end().toArray(), sent);
  });

  test(`${name}: the server learns of a cancelled stream, and a response above the limit ends its stream`, async (t) => {
    const { port, streams } = await serve(t);
    const channel = open(t, port, { "grpc.max_receive_message_length": 10 });
    const cancelled = openBidi(channel, echo).on("error", () => undefined);
    cancelled.write("a");
    await once(cancelled, "data");
    cancelled.cancel();
    await once(streams[0] ?? assert.fail(), "cancelled");
    const large = openBidi(channel, echo).resume();
    large.write("a".repeat(11));
    assert.equal(fromGrpcError((await once(large, "error"))[0]).message, "a message has 11 bytes; the limit is 10");
  });

  test(`${name}: a stream ends when the broker stops answering pings`, async (t) => {
    const { port } = await serve(t);
    const sockets: Socket[] = [];
    const relay = createServer((near) => {
      const far = connect(port, "127.0.0.1");
      sockets.push(near, far);
      for (const socket of sockets) socket.on("error", () => undefined);
      near.pipe(far).pipe(near);
    });
    await once(relay.listen(0, "127.0.0.1"), "listening");
    t.after(() => {
      for (const socket of sockets) socket.destroy();
      relay.close();
    });
    const pings = { "grpc.keepalive_time_ms": 50, "grpc.keepalive_timeout_ms": 50 };
    const call = openBidi(open(t, (relay.address() as AddressInfo).port, pings), echo).resume();
    const failed = once(call, "error");
    call.write("a");
    // On a busy machine, the pings may end the stream before its answer.
    await Promise.race([once(call, "data").catch(() => undefined), failed]);
    for (const socket of sockets) socket.unpipe();
    assert.equal(fromGrpcError((await failed)[0]).reason, "BROKER_UNREACHABLE");
  });
}

test("a channel reports a broker that is gone, finds it when it is back, and refuses calls after its close", async (t) => {
  const { port, server } = await serve(t);
  const channel = dialHttp2(`127.0.0.1:${port}`, clientChannelOptions);
  const call = openBidi(channel, echo);
  call.write("a");
  await once(call, "data");
  server.forceShutdown();
  assert.equal(fromGrpcError((await once(call, "error"))[0]).reason, "BROKER_UNREACHABLE");
  await assert.rejects(callUnary(channel, ask, "tea"), { reason: "BROKER_UNREACHABLE" });
  await assert.rejects(channel.ready(inAMinute()), { reason: "BROKER_UNREACHABLE" });
  await serve(t, port);
  await channel.ready(inAMinute());
  assert.equal(await callUnary(channel, ask, "tea"), "tea for ");
  channel.close();
  await assert.rejects(channel.ready(inAMinute()), { reason: "CANCELLED" });
  await assert.rejects(callUnary(channel, ask, "tea"), /shut down/);
});
