import assert from "node:assert/strict";
import { once } from "node:events";
import http2 from "node:http2";
import { connect } from "node:net";
import { type TestContext, test } from "node:test";
import { gzipSync } from "node:zlib";
import type * as grpc from "@grpc/grpc-js";
import { KIB, limits, MIB } from "../../../src/base/limits.ts";
import { systemClock } from "../../../src/base/system-ports.ts";
import { dial } from "../../../src/wire/channel/grpc-channel.ts";
import { publicServerOptions } from "../../../src/wire/channel-options.ts";
import { connectionOf } from "../../../src/wire/server/call-connection.ts";
import { bindServer, GrpcServer } from "../../../src/wire/server/grpc-server.ts";
import { type StrangerLimits, strangerLimits } from "../../../src/wire/server/stranger-limits.ts";
import { fromGrpcError } from "../../../src/wire/status.ts";
import type { PortTls } from "../../../src/wire/tls/tls-gate.ts";
import type { ServerConnection } from "../../../src/wire/transport.ts";
import { FakeClock } from "../../support/fake-clock.ts";
import { until } from "../../support/until.ts";
import { connectRaw, HTTP2_PREFACE, materialOf, ours, pemOf, read } from "../tls/tls-fixture.ts";

const [UNARY, BIDI, HEALTH_WATCH, REFLECTION] = [
  "/test.S/Unary",
  "/test.S/Bidi",
  "/grpc.test.S/Watch",
  "/grpc.test.S/Reflect",
];
const same = (bytes: Buffer): Buffer => bytes;
const method = (path: string, requestStream: boolean, responseStream: boolean) => ({
  ...{ path, requestStream, responseStream },
  ...{ requestSerialize: same, requestDeserialize: same, responseSerialize: same, responseDeserialize: same },
});

/** Returns a gRPC message that announces `length` bytes and has `sent` of them. */
function message(length: number, sent = length): Buffer {
  const bytes = Buffer.alloc(5 + sent);
  bytes.writeUInt32BE(length, 1);
  return bytes;
}

async function serve(context: TestContext, own: Partial<StrangerLimits> = {}, ownTls: Partial<PortTls> = {}) {
  const clock = new FakeClock();
  const source = { material: materialOf(ours.broker(1)) };
  const tls: PortTls = {
    audience: "clients",
    source,
    acceptsPlaintext: true,
    clock: systemClock,
    onFailure() {},
    ...ownTls,
  };
  const server = new GrpcServer(publicServerOptions, {
    tls,
    strangers: { clock, limits: { ...strangerLimits, ...own } },
  });
  const [unaryCalls, streams] = [[] as grpc.Metadata[], [] as grpc.ServerDuplexStream<Buffer, Buffer>[]];
  const keep = (call: (typeof streams)[number]): number => streams.push(call);
  server.addService(
    {
      unary: method(UNARY, false, false),
      bidi: method(BIDI, true, true),
      watch: method(HEALTH_WATCH, false, true),
      reflect: method(REFLECTION, true, true),
    },
    {
      unary: (call: grpc.ServerUnaryCall<Buffer, Buffer>, done: grpc.sendUnaryData<Buffer>) =>
        unaryCalls.push(call.metadata) && done(null, call.request),
      ...{ bidi: keep, watch: keep, reflect: (call: (typeof streams)[number]) => keep(call.resume()) },
    },
  );
  const port = await bindServer(server, "127.0.0.1:0", "listen");
  context.after(() => server.forceShutdown());
  const open = (scheme = "https", options: http2.SecureClientSessionOptions = {}) => {
    const session = http2
      .connect(`${scheme}://127.0.0.1:${port}`, { ca: read(ours.caFile), ...options })
      .on("error", () => {});
    context.after(() => session.destroy());
    return session;
  };
  return { server, port, clock, unaryCalls, streams, open };
}

/** Starts a call. `status` is the code and the message of gRPC after the stream has closed. */
function call(session: http2.ClientHttp2Session, path: string, headers: object = {}) {
  const stream = session
    .request({ ":method": "POST", ":path": path, "content-type": "application/grpc", ...headers })
    .on("error", () => {});
  let text = "";
  const note = (fields: http2.IncomingHttpHeaders): void => {
    if ("grpc-status" in fields) text = `${fields["grpc-status"]} ${decodeURI(String(fields["grpc-message"]))}`;
  };
  stream.on("response", note).on("trailers", note).resume();
  return { stream, status: until(() => stream.closed).then(() => text) };
}

function complete(session: http2.ClientHttp2Session, bytes = 10, headers: object = {}): Promise<string> {
  const { stream, status } = call(session, UNARY, headers);
  stream.end(message(bytes));
  return status;
}

test("each call knows its own connection", async (context) => {
  const { open, unaryCalls } = await serve(context);
  const sessions = [open("https", pemOf(ours.user("ada"))), open("http"), open()];
  for (const session of [...sessions, ...sessions]) assert.equal(await complete(session), "0 OK");
  const seen = unaryCalls
    .map(connectionOf)
    .map(({ isEncrypted, certificate }) => `${isEncrypted} ${certificate?.user}`);
  const expected = ["true ada", "false undefined", "true undefined"];
  assert.deepEqual(seen, [...expected, ...expected]);
});

test("connections whose handshakes overlap keep their own address, traffic and certificate, and closing one spares the others", async (context) => {
  const { server, port, open, unaryCalls } = await serve(context);
  const accepted: ServerConnection[] = [];
  server.onConnection((connection) => accepted.push(connection));
  const users = [undefined, "ada", undefined];
  const sockets = users.map(() => connect(port, "127.0.0.1").on("error", () => {}));
  await Promise.all(sockets.map((socket) => once(socket, "connect")));
  // The server accepts in order, so all sockets have arrived when a later one has been answered.
  assert.equal(await complete(open("http")), "0 OK");
  const addresses = sockets.map(({ localPort }) => `127.0.0.1:${localPort}`);
  const sessions = users.map((user, at) =>
    open("https", { socket: sockets[at], ...(user && pemOf(ours.user(user))) } as http2.SecureClientSessionOptions),
  );
  for (const [at, session] of sessions.entries()) assert.equal(await complete(session, at * 100 * KIB), "0 OK");

  const listed = addresses.map((address) => accepted.find((connection) => connection.address === address));
  const amounts = listed.map(
    (one) =>
      one && [one.traffic.bytesRead, one.traffic.bytesWritten].map((bytes) => Math.round(bytes / (100 * KIB))).join(),
  );
  assert.deepEqual(amounts, ["0,0", "1,1", "2,2"]);
  const certified = unaryCalls.slice(1).map((headers) => connectionOf(headers).certificate?.user);
  assert.deepEqual(certified, users);
  listed[0]?.destroy();
  await until(() => sessions[0]?.destroyed === true);
  for (const session of sessions.slice(1)) assert.equal(await complete(session), "0 OK");
  server.forceShutdown();
  await until(() => sessions.every(({ destroyed }) => destroyed));
});

test("a connection with TLS has the wide receive window and the limit of streams", async (context) => {
  const session = (await serve(context)).open();
  assert.equal(await complete(session, 2 * MIB), "0 OK");
  assert.equal(session.remoteSettings.initialWindowSize, limits.flowControlWindowBytes);
  assert.equal(session.remoteSettings.maxConcurrentStreams, strangerLimits.streamsPerConnection);
});

test("a client without TLS gets ENCRYPTION_REQUIRED from a port that requires TLS", async (context) => {
  const { port, unaryCalls } = await serve(context, {}, { acceptsPlaintext: false });
  const channel = dial(`127.0.0.1:${port}`, {});
  context.after(() => channel.close());
  const error = fromGrpcError(
    await new Promise((resolve) => channel.makeUnaryRequest(UNARY, same, same, Buffer.alloc(100_000), resolve)),
  );
  assert.equal(error.reason, "ENCRYPTION_REQUIRED");
  assert.match(error.message, /accepts only connections with TLS; connect with TLS/);
  assert.equal(unaryCalls.length, 0);
});

test("too large headers fail their call, and not the connection", async (context) => {
  const session = (await serve(context)).open();
  assert.match(
    await complete(session, 10, { authorization: "x".repeat(33 * KIB) }),
    /^3 the headers of the call have \d+ bytes; the limit is 32768/,
  );
  assert.equal(await complete(session, 10, { authorization: "x".repeat(30 * KIB) }), "0 OK");
});

test("calls that have not reached a login end after the time limit, and are not carried out", async (context) => {
  const { open, clock, unaryCalls, streams } = await serve(context);
  const session = open();
  const [partial, unended, unread, reflection] = [
    call(session, UNARY),
    call(session, UNARY),
    call(session, BIDI),
    call(session, REFLECTION),
  ];
  const [admitted, watch, refused, unknown] = [
    call(session, BIDI),
    call(session, HEALTH_WATCH),
    call(session, BIDI),
    call(session, "/test.S/Unknown"),
  ];
  partial.stream.write(message(100, 10));
  unended.stream.write(message(10));
  watch.stream.end(message(0));
  await until(() => streams.length === 5);
  const [, second, third] = streams.filter((stream) => stream.getPath() === BIDI);
  second?.on("data", (bytes) => second.write(bytes));
  third?.emit("error", { code: 16, details: "who are you" });
  assert.equal(await complete(session), "0 OK");
  clock.advance(strangerLimits.requestMs);
  for (const { status } of [partial, unended, unread, reflection])
    assert.match(await status, /^4 the request did not arrive completely within 30000 ms/);
  assert.deepEqual([await refused.status, (await unknown.status).split(" ")[0]], ["16 who are you", "12"]);
  admitted.stream.write(message(1));
  await once(admitted.stream, "data");
  assert.deepEqual([watch.stream.closed, unaryCalls.length], [false, 1]);
  for (const { stream } of [admitted, watch]) stream.close();
});

test("unfinished requests share a limited memory, in which the oldest give way", async (context) => {
  const { open, clock } = await serve(context, { unfinishedBytes: 3 * MIB });
  const session = open();
  // The handler of the bidirectional stream does not read, like one that waits for a login.
  for (const path of [UNARY, BIDI]) {
    const stalled = call(open(), path);
    await new Promise((resolve) => stalled.stream.write(message(3 * MIB, 2 * MIB), resolve));
    await until(async () => (await complete(session, 1.5 * MIB)) === "0 OK" && stalled.stream.closed);
    assert.match(await stalled.status, /^8 requests that have not arrived completely use 3145728 bytes/);
  }
  for (let count = 0; count < 4; count++) assert.equal(await complete(session, MIB), "0 OK");
  await until(() => clock.timers === 3, "only the timers of the connections are left");
});

test("a request that exceeds the memory with its own bytes gets its refusal", async (context) => {
  const { open } = await serve(context, { unfinishedBytes: MIB });
  for (const path of [UNARY, BIDI]) {
    const { stream, status } = call(open(), path);
    stream.write(message(3 * MIB, 2 * MIB));
    assert.match(await status, /^8 requests that have not arrived completely/);
  }
});

test("a compressed request is served, and counts with its decompressed size until it is complete", async (context) => {
  const { open, unaryCalls } = await serve(context, { unfinishedBytes: 3 * MIB });
  const body = gzipSync(Buffer.alloc(2 * MIB));
  const compressed = Buffer.concat([message(body.length, 0).fill(1, 0, 1), body]);
  const session = open();
  const start = () => call(session, UNARY, { "grpc-encoding": "gzip" });
  const [first, second] = [start(), start()];
  for (const { stream } of [first, second]) stream.write(compressed);
  assert.match(await first.status, /^8 requests that have not arrived completely/);
  second.stream.end();
  assert.equal(await second.status, "0 OK");
  const many = Array.from({ length: 10 }, start);
  for (const { stream } of many) stream.end(compressed);
  assert.deepEqual(new Set(await Promise.all(many.map(({ status }) => status))), new Set(["0 OK"]));
  assert.equal(unaryCalls.length, 11);
});

test("a connection without calls is closed, even if the client never closes its side", async (context) => {
  const { server, port, clock, open, streams } = await serve(context);
  const [idle, busy] = [open(), open()];
  const { stream } = call(busy, BIDI);
  const stubborn = connect({ host: "127.0.0.1", port, allowHalfOpen: true }).on("error", () => {});
  context.after(() => stubborn.destroy());
  stubborn.resume().write(HTTP2_PREFACE);
  await until(() => server.connections === 3 && streams.length === 1);
  streams[0]?.resume();
  await until(() => clock.timers === 3, "only the timers of the connections are left");
  clock.advance(strangerLimits.idleMs);
  await until(() => idle.destroyed && stubborn.readableEnded);
  clock.advance(strangerLimits.idleMs);
  await until(() => server.connections === 1 && clock.timers === 1);
  assert.deepEqual([busy.closed, stream.closed], [false, false]);
  stream.close();
});

test("above the limit, the oldest connection without a login is closed, even if it watches the health", async (context) => {
  const { server, open, streams } = await serve(context, { connections: 2 });
  const watch = async (scheme: string) => {
    const [session, count] = [open(scheme), streams.length];
    call(session, HEALTH_WATCH).stream.end(message(0));
    await until(() => streams.length > count);
    return session;
  };
  const user = await watch("https");
  server.loggedIn(streams[0]?.getPeer() ?? "");
  const strangers = [await watch("https"), await watch("http"), await watch("https"), await watch("https")];
  await until(() => strangers.slice(0, 2).every(({ destroyed }) => destroyed));
  for (const session of [user, ...strangers.slice(2)]) assert.equal(await complete(session), "0 OK");
});

test("a server that stops does not wait for connections without a handshake", async (context) => {
  const clock = new FakeClock();
  const { server, port } = await serve(context, {}, { clock });
  connectRaw(context, port);
  await until(() => clock.timers === 1);
  await new Promise((resolve) => server.tryShutdown(resolve));
});
