import assert from "node:assert/strict";
import http2 from "node:http2";
import net from "node:net";
import { test } from "node:test";
import { Client, credentials, type ServerWritableStream } from "@grpc/grpc-js";
import { limits } from "../../../src/base/limits.ts";
import { systemClock } from "../../../src/base/system-ports.ts";
import { peerServerOptions } from "../../../src/wire/channel-options.ts";
import { GrpcServer, stopServer } from "../../../src/wire/server/grpc-server.ts";
import { listen, until } from "../../core/links/peer-harness.ts";

test("the server grants its wide receive window to streams and to the connection", async () => {
  const server = new GrpcServer(peerServerOptions);
  const port = await listen(server, 0);
  const session = http2.connect(`http://127.0.0.1:${port}`);
  try {
    session.on("error", () => {});
    await until(
      () => session.remoteSettings.initialWindowSize === limits.flowControlWindowBytes,
      "each stream has the wide window",
    );
    await until(
      () => session.state.remoteWindowSize === limits.flowControlWindowBytes,
      "the connection has the wide window",
    );
  } finally {
    session.close();
    server.forceShutdown();
  }
});

test("a connection is closed if it is silent before its HTTP/2 settings", async (t) => {
  const server = new GrpcServer({ ...peerServerOptions, silenceMsMax: 100 });
  t.after(() => server.forceShutdown());
  const port = await listen(server, 0);
  const silent = [Buffer.alloc(0), Buffer.from("PRI * HTTP/2.0")].map((bytes) => {
    const socket = net.connect(port, "127.0.0.1").on("error", () => {});
    socket.resume();
    socket.write(bytes);
    return socket;
  });
  await until(() => silent.every((socket) => socket.closed), "the silent connections are closed");
});

test("a stop does not wait for a client that never closes its side", async (t) => {
  const server = new GrpcServer(peerServerOptions);
  const socket = net
    .connect({ port: await listen(server, 0), host: "127.0.0.1", allowHalfOpen: true })
    .on("error", () => {});
  t.after(() => socket.destroy());
  await until(() => server.connections === 1, "the server has accepted the connection");
  let hasStopped = false;
  void stopServer(server, systemClock, 0).then(() => {
    hasStopped = true;
  });
  await until(() => hasStopped, "the server stops");
});

test("a connection that has sent its HTTP/2 settings may be silent", async (t) => {
  const server = new GrpcServer({ ...peerServerOptions, silenceMsMax: 100 });
  t.after(() => server.forceShutdown());
  const port = await listen(server, 0);
  // A stall can close a connection before its settings arrive. The answer to a ping shows that they have.
  const open = async (): Promise<http2.ClientHttp2Session> => {
    const opened = http2.connect(`http://127.0.0.1:${port}`).on("error", () => {});
    const isOpen = await new Promise((resolve) =>
      opened.once("close", resolve).once("connect", () => opened.ping((error) => resolve(error === null))),
    );
    return isOpen ? opened : open();
  };
  const session = await open();
  t.after(() => session.close());
  // This connection opens after the session and is closed after the same silence, so the session's limit has passed
  // too.
  const later = net.connect(port, "127.0.0.1").on("error", () => {});
  later.resume();
  await until(() => later.closed, "a later silent connection is closed");
  assert.equal(session.closed || session.destroyed, false);
});

test("a stream sends its messages in order, and needs no turn of the event loop for each", async () => {
  const same = (bytes: Buffer) => bytes;
  const codecs = {
    requestSerialize: same,
    requestDeserialize: same,
    responseSerialize: same,
    responseDeserialize: same,
  };
  const method = { path: "/test.Numbers/Count", requestStream: false, responseStream: true, ...codecs };
  const numbers = Array.from({ length: 200 }, (_, number) => String(number));
  const turnsWithWrites = new Set<number>();
  let turn = 0;
  const count = () => {
    turn += 1;
    counting = setImmediate(count);
  };
  let counting = setImmediate(count);
  const server = new GrpcServer(peerServerOptions);
  const Count = (call: ServerWritableStream<Buffer, Buffer>) => {
    for (const number of numbers) call.write(Buffer.from(number), () => turnsWithWrites.add(turn));
    call.end();
  };
  server.addService({ Count: method }, { Count });
  const client = new Client(`127.0.0.1:${await listen(server, 0)}`, credentials.createInsecure(), {
    "grpc.enable_http_proxy": 0,
  });
  try {
    const received = await client.makeServerStreamRequest(method.path, same, same, Buffer.alloc(0)).toArray();
    assert.deepEqual(received.map(String), numbers);
    assert.ok(turnsWithWrites.size <= 2, `the writes ended in ${turnsWithWrites.size} turns`);
  } finally {
    clearImmediate(counting);
    client.close();
    server.forceShutdown();
  }
});
