import assert from "node:assert/strict";
import { once } from "node:events";
import http2 from "node:http2";
import { type TestContext, test } from "node:test";
import type * as grpc from "@grpc/grpc-js";
import { status } from "@grpc/grpc-js";
import { createMethodTable } from "../../../src/api/method-table.ts";
import { QuireError } from "../../../src/base/errors.ts";
import { MIB } from "../../../src/base/limits.ts";
import { publicServerOptions } from "../../../src/wire/channel-options.ts";
import { encode } from "../../../src/wire/protobuf/proto-writer.ts";
import { bytesField } from "../../../src/wire/protobuf/tags.ts";
import { bindServer, GrpcServer } from "../../../src/wire/server/grpc-server.ts";
import { largeRequestLimits } from "../../../src/wire/server/large-requests.ts";
import { largeResponseLimits } from "../../../src/wire/server/large-responses.ts";
import { strangerLimits } from "../../../src/wire/server/stranger-limits.ts";
import { FakeClock } from "../../support/fake-clock.ts";
import { until } from "../../support/until.ts";

const [SEND, OTHER] = ["/quire.v1.ProduceService/Send", "/quire.v1.FetchService/Subscribe"];
const same = (bytes: Buffer): Buffer => bytes;
const method = (path: string) => ({
  ...{ path, requestStream: true, responseStream: true },
  ...{ requestSerialize: same, requestDeserialize: same, responseSerialize: same, responseDeserialize: same },
});

/**
 * Returns a gRPC message for `Send`, with one record whose field has this size. Field 1 is the key, and 2 the value.
 */
function request(bytes: number, field = 2): Buffer {
  const body = encode((sink) => {
    sink.begin(bytesField(3));
    sink.bytes(bytesField(field), Buffer.alloc(bytes));
    sink.end();
  }, undefined);
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(body.length, 1);
  return Buffer.concat([prefix, body]);
}

const LARGE = request(4 * MIB);

/** Starts a server with room for one large request and one large response. Its handlers pause after each request. */
async function serve(context: TestContext) {
  const clock = new FakeClock();
  const server = new GrpcServer(
    { ...publicServerOptions, largeBytesMax: 6 * MIB },
    { strangers: { clock, limits: strangerLimits } },
  );
  const streams: grpc.ServerDuplexStream<Buffer, Buffer>[] = [];
  const received: number[] = [];
  let checks = 0;
  server.beforeLargeRequest(async ({ metadata }) => {
    checks += 1;
    if (metadata.get("stranger").length > 0) throw new QuireError("PERMISSION_DENIED", "log in");
  });
  const keep = (call: (typeof streams)[number]): void => {
    streams.push(call);
    call
      .on("error", () => {})
      .on("data", ({ length }: Buffer) => received.push(Math.round(length / MIB)) && call.pause());
  };
  const methods = {
    send: { ...method(SEND), contentPath: createMethodTable().get(SEND)?.contentPath },
    other: method(OTHER),
  };
  server.addService(methods, { send: keep, other: keep });
  const port = await bindServer(server, "127.0.0.1:0", "listen");
  context.after(() => server.forceShutdown());
  /** `code` is the status of a call that has ended before its first response. */
  const call = (path: string, data: Buffer, headers: http2.OutgoingHttpHeaders = {}) => {
    const session = http2.connect(`http://127.0.0.1:${port}`).on("error", () => {});
    context.after(() => session.destroy());
    const stream = session
      .request({ ":method": "POST", ":path": path, "content-type": "application/grpc", ...headers })
      .on("error", () => {});
    stream.write(data);
    return {
      stream,
      code: once(stream, "response").then(
        ([answer]) => Number(answer["grpc-status"]),
        () => Number.NaN,
      ),
    };
  };
  return { clock, streams, received, call, untilChecked: (count: number) => until(() => checks === count) };
}

test("a large request waits until the handler has finished with an earlier one, and usual requests pass it", async (context) => {
  const { clock, streams, received, call, untilChecked } = await serve(context);
  call(SEND, LARGE);
  await until(() => received.length === 1);
  call(SEND, LARGE);
  await untilChecked(2);
  for (const count of [2, 3, 4]) {
    call(SEND, request(2 * MIB));
    await until(() => received.length >= count);
  }
  assert.deepEqual(received, [4, 2, 2, 2]);

  streams[0]?.resume();
  clock.advance(largeRequestLimits.sweepMs);

  await until(() => received.length === 5);
});

test("a large request that stalls loses its memory to one that waits", async (context) => {
  const { clock, received, call, untilChecked } = await serve(context);
  const stalled = call(SEND, LARGE.subarray(0, 100));
  await untilChecked(1);
  call(SEND, LARGE);
  await untilChecked(2);

  clock.advance(largeRequestLimits.arrivalMs + largeRequestLimits.sweepMs);

  assert.equal(await stalled.code, status.DEADLINE_EXCEEDED);
  await until(() => received.length === 1);
});

test("a large request that stalls after a response gets its refusal in the trailers", async (context) => {
  const { clock, streams, received, call, untilChecked } = await serve(context);
  const { stream } = call(SEND, request(1));
  let code: unknown;
  stream.on("trailers", (trailers) => (code = trailers["grpc-status"])).resume();
  await until(() => received.length === 1);
  streams[0]?.resume().write(Buffer.alloc(1));
  await once(stream, "data");
  stream.write(LARGE.subarray(0, 100));
  await untilChecked(1);
  call(SEND, LARGE);
  await untilChecked(2);

  clock.advance(largeRequestLimits.arrivalMs + largeRequestLimits.sweepMs);

  await until(() => stream.destroyed);
  assert.equal(code, String(status.DEADLINE_EXCEEDED));
});

test("a refused request does not reach its handler while the refusal waits behind unread responses", async (context) => {
  const { clock, streams, received, call, untilChecked } = await serve(context);
  const { stream } = call(SEND, request(1));
  await until(() => received.length === 1);
  streams[0]?.resume().write(Buffer.alloc(MIB));
  await once(stream, "response");
  stream.write(LARGE.subarray(0, 100));
  await untilChecked(1);
  call(SEND, LARGE.subarray(0, 100));
  await untilChecked(2);
  clock.advance(largeRequestLimits.arrivalMs + largeRequestLimits.sweepMs);

  await new Promise((resolve) => stream.write(LARGE.subarray(100), resolve));
  const [trailers] = await once(stream.resume(), "trailers");

  assert.deepEqual([trailers["grpc-status"], received], [String(status.DEADLINE_EXCEEDED), [0]]);
});

test("a large request takes no memory while its handler reads no further", async (context) => {
  const { clock, streams, received, call, untilChecked } = await serve(context);
  const { stream } = call(SEND, request(1));
  await until(() => received.length === 1);
  const paused = streams[0] ?? assert.fail();
  const send = async (chunk: Buffer): Promise<void> => {
    await new Promise((resolve) => stream.write(chunk, resolve));
    await new Promise((resolve) => stream.session?.ping(resolve));
  };
  while (paused.readableLength < paused.readableHighWaterMark) await send(request(1));
  await send(LARGE.subarray(0, 100));
  stream.write(LARGE.subarray(100));

  call(SEND, LARGE);
  await until(() => received.includes(4));

  clock.advance(largeRequestLimits.arrivalMs);
  streams[1]?.resume();
  paused.on("data", () => paused.resume()).resume();
  await untilChecked(2);
  await until(() => received.filter((mebibytes) => mebibytes === 4).length === 2);
});

test("strangers, other methods, and fields other than values keep the usual limit", async (context) => {
  const { received, call } = await serve(context);
  const calls = [
    call(SEND, LARGE.subarray(0, 100), { stranger: "yes" }),
    call(OTHER, LARGE.subarray(0, 100)),
    call(SEND, request(4 * MIB, 1)),
  ];
  assert.deepEqual(await Promise.all(calls.map(({ code }) => code)), [
    status.PERMISSION_DENIED,
    status.RESOURCE_EXHAUSTED,
    status.RESOURCE_EXHAUSTED,
  ]);
  assert.deepEqual(received, []);
});

test("a large response without room ends its call, until a client that does not read has had its time", async (context) => {
  const { clock, streams, call } = await serve(context);
  const respond = async (count: number) => {
    const started = call(OTHER, request(1));
    await until(() => streams.length === count);
    streams.at(-1)?.write(Buffer.alloc(5 * MIB));
    await started.code;
    return started.stream;
  };
  await respond(1);
  const [trailers] = await once((await respond(2)).resume(), "trailers");
  assert.match(decodeURI(trailers["grpc-message"]), /large responses of \d+ bytes wait/);

  clock.advance(largeResponseLimits.readMs);

  await once(await respond(3), "data");
  await until(() => streams[0]?.cancelled === true);
});
