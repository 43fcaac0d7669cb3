import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import http2 from "node:http2";
import net from "node:net";
import { after, before, test } from "node:test";
import { gzipSync } from "node:zlib";
import * as grpc from "@grpc/grpc-js";
import type { Topic } from "../../src/client/index.ts";
import { STEADY_LEADERS } from "../support/in-process-cluster.ts";
import { WAIT_MS_MAX } from "../support/until.ts";
import { memoryOf, TestCluster } from "./test-cluster.ts";

const MIB = 1024 * 1024;
/** The broker that gets the invalid connections. */
const TARGET = 1;
const MEMORY_GROWTH_MAX = 160 * MIB;
const PREFACE = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");

let cluster: TestCluster;
let topic: Topic<string>;
let pid = 0;
let memoryBefore = 0;

before(async () => {
  cluster = await TestCluster.start({ flags: STEADY_LEADERS });
  await cluster.untilComplete();
  topic = (await cluster.connect()).topic<string>("served");
  await topic.create({ partitions: 3 });
  pid = cluster.broker(TARGET).pid;
  await topic.transferLeader(0, TARGET);
  await checkService();
  memoryBefore = memoryOf(pid).residentBytes;
});
after(() => cluster[Symbol.asyncDispose]());

/** Returns the ports for clients and for brokers. */
function ports(): number[] {
  const words = cluster.broker(TARGET).commandLine.split(" ");
  return ["--listen", "--peer-listen"].map((flag) => Number(words[words.indexOf(flag) + 1]?.split(":")[1]));
}

/**
 * Checks that the process of the broker still runs and accepts records, that the cluster is complete, and that its
 * memory is limited.
 */
async function checkService(): Promise<void> {
  assert.equal(cluster.broker(TARGET).pid, pid);
  for (let sent = 0; sent < 20; sent++) await topic.send(`record ${sent}`, { partition: 0 });
  if (memoryBefore === 0) return;
  await cluster.untilComplete();
  const grown = memoryOf(pid).peakBytes - memoryBefore;
  assert.ok(grown < MEMORY_GROWTH_MAX, `memory grew by ${Math.round(grown / MIB)} MiB`);
}

/** Sends bytes to a port and waits until the broker closes the connection, at most half a second. */
async function sendBytes(port: number, bytes: Buffer): Promise<void> {
  const socket = net.connect(port, "127.0.0.1");
  socket.on("error", () => {});
  const closed = new Promise((resolve) => socket.once("close", resolve));
  socket.resume();
  socket.write(bytes);
  const patience = setTimeout(() => socket.destroy(), 500);
  await closed;
  clearTimeout(patience);
}

/** Returns an HTTP/2 frame, whose length field may be wrong. */
function frame(type: number, flags: number, stream: number, payload: Buffer, length = payload.length): Buffer {
  const head = Buffer.alloc(9);
  head.writeUIntBE(length, 0, 3);
  head[3] = type;
  head[4] = flags;
  head.writeUInt32BE(stream, 5);
  return Buffer.concat([head, payload]);
}

test("random bytes and invalid HTTP/2 frames disturb neither port", async () => {
  const settings = frame(4, 0, 0, Buffer.alloc(0));
  const repeated = (bytes: Buffer, times: number): Buffer => Buffer.concat(Array.from({ length: times }, () => bytes));
  const garbage = [
    Buffer.from("GET / HTTP/1.1\r\nHost: quire\r\n\r\n"),
    Buffer.from("160301020001000001fc0303", "hex"),
    randomBytes(64 * 1024),
    Buffer.concat([PREFACE, randomBytes(64 * 1024)]),
    Buffer.concat([PREFACE, settings, frame(0, 0, 1, Buffer.alloc(100), 0xffffff)]),
    Buffer.concat([PREFACE, settings, frame(1, 4, 1, randomBytes(200))]),
    Buffer.concat([
      PREFACE,
      settings,
      frame(1, 0, 1, Buffer.alloc(10)),
      repeated(frame(9, 0, 1, Buffer.alloc(1_000)), 200),
    ]),
    Buffer.concat([PREFACE, settings, repeated(frame(6, 0, 0, Buffer.alloc(8)), 5_000)]),
    Buffer.concat([PREFACE, repeated(settings, 5_000)]),
    Buffer.concat([PREFACE, settings, repeated(frame(8, 0, 0, Buffer.from([0x7f, 255, 255, 255])), 10)]),
  ];
  for (const port of ports())
    await Promise.all(garbage.flatMap((bytes) => [sendBytes(port, bytes), sendBytes(port, bytes)]));
  await checkService();
});

/** Calls a method with encoded messages. Returns the status code. */
async function call(port: number, path: string, ...messages: readonly Buffer[]): Promise<number> {
  const client = new grpc.Client(`127.0.0.1:${port}`, grpc.credentials.createInsecure(), {
    "grpc.enable_http_proxy": 0,
    "grpc.max_send_message_length": -1,
    "grpc.use_local_subchannel_pool": 1,
  });
  const raw = (bytes: Buffer): Buffer => bytes;
  const stream = client.makeBidiStreamRequest(path, raw, raw, { deadline: Date.now() + WAIT_MS_MAX });
  const code = new Promise<number>((resolve) => stream.on("status", (status) => resolve(status.code)));
  stream.on("error", () => {});
  stream.resume();
  for (const message of messages) stream.write(message);
  stream.end();
  const result = await code;
  client.close();
  return result;
}

test("invalid requests to the port for brokers are refused, and each reason is logged once", async () => {
  const [, peerPort = 0] = ports();
  const service = "/quire.internal.v1.PeerService";
  const hello = (text: string): Buffer =>
    Buffer.concat([Buffer.from([10, text.length + 4, 8, 1, 18, text.length]), Buffer.from(text)]);
  for (let round = 0; round < 15; round++) {
    for (const stream of ["Bulk", "Control"]) {
      assert.equal(await call(peerPort, `${service}/${stream}`, randomBytes(200)), grpc.status.INVALID_ARGUMENT);
      assert.equal(
        await call(peerPort, `${service}/${stream}`, hello("another cluster")),
        grpc.status.FAILED_PRECONDITION,
      );
    }
    assert.notEqual(
      await call(peerPort, `${service}/Found`, Buffer.concat([Buffer.from([10, 100]), randomBytes(100)])),
      0,
    );
    assert.notEqual(await call(peerPort, `${service}/RegisterBroker`, Buffer.from([10, 2, 8, 0])), 0);
    assert.equal(await call(peerPort, `${service}/Nothing`, randomBytes(10)), grpc.status.UNIMPLEMENTED);
    // Brokers forward only unary requests to this port.
    assert.equal(
      await call(peerPort, "/quire.v1.ClusterService/WatchMetadata", Buffer.alloc(0)),
      grpc.status.UNIMPLEMENTED,
    );
  }
  const cutOff = cluster.logOf(TARGET).filter(({ msg }) => msg === "refused an invalid stream on the port for brokers");
  assert.deepEqual(cutOff.map(({ reason }) => reason).sort(), ["CLUSTER_MISMATCH", "INVALID_FIELD"]);
  await checkService();
});

/** Makes a gRPC call over plain HTTP/2. Returns the status, or "reset" without one. */
async function callOverHttp2(
  port: number,
  path: string,
  headers: http2.OutgoingHttpHeaders,
  body: Buffer,
): Promise<string> {
  const session = http2.connect(`http://127.0.0.1:${port}`);
  session.on("error", () => {});
  const stream = session.request({
    ":method": "POST",
    ":path": path,
    "content-type": "application/grpc",
    te: "trailers",
    ...headers,
  });
  let status = "reset";
  const read = (fields: http2.IncomingHttpHeaders): void => {
    status = String(fields["grpc-status"] ?? status);
  };
  stream
    .on("response", read)
    .on("trailers", read)
    .on("error", () => {});
  stream.resume();
  stream.end(body);
  await new Promise((resolve) => stream.once("close", resolve));
  session.destroy();
  return status;
}

test("messages above the size limit are refused without using memory, whether their length is real, declared or compressed", async () => {
  const [port = 0, peerPort = 0] = ports();
  const tooLarge = String(grpc.status.RESOURCE_EXHAUSTED);
  const compressed = gzipSync(Buffer.alloc(300 * MIB), { level: 9 });
  for (const [at, path] of [
    [port, "/quire.v1.ProduceService/Append"],
    [port, "/quire.v1.ProduceService/Produce"],
    [peerPort, "/quire.internal.v1.PeerService/Bulk"],
  ] as const) {
    assert.equal(await call(at, path, Buffer.alloc(12 * MIB)), grpc.status.RESOURCE_EXHAUSTED, path);
    assert.equal(await callOverHttp2(at, path, {}, Buffer.from([0, 0xff, 0xff, 0xff, 0xff, 1, 2, 3])), tooLarge, path);
    const packed = Buffer.concat([Buffer.from([1, 0, 0, 0, 0]), compressed]);
    packed.writeUInt32BE(compressed.length, 1);
    assert.equal(await callOverHttp2(at, path, { "grpc-encoding": "gzip" }, packed), tooLarge, `${path}, compressed`);
  }
  await checkService();
});

/** Opens a connection and sends bytes. Resolves when the broker has accepted it, which its HTTP/2 settings show. */
async function connectAndSend(port: number, bytes: Buffer): Promise<{ socket: net.Socket; closed: Promise<unknown> }> {
  const socket = net.connect(port, "127.0.0.1").on("error", () => {});
  const closed = new Promise((resolve) => socket.once("close", resolve));
  socket.write(bytes);
  await once(socket, "data");
  return { socket: socket.resume(), closed };
}

/** Opens 200 connections to each port. A system queues only a limited number of connections for a listener. */
const connectMany = (bytes: Buffer) =>
  Promise.all(ports().flatMap((port) => Array.from({ length: 200 }, () => connectAndSend(port, bytes))));

test("thousands of idle connections are accepted, and disturb no client", async (t) => {
  // A connection that has sent its settings has no time limit, so all of them are open at once on a machine of any
  // speed.
  const greeting = Buffer.concat([PREFACE, frame(4, 0, 0, Buffer.alloc(0))]);
  const sockets: net.Socket[] = [];
  t.after(() => sockets.map((socket) => socket.destroy()));
  while (sockets.length < 2_000) sockets.push(...(await connectMany(greeting)).map(({ socket }) => socket));
  await checkService();
  const open = sockets.filter(({ closed }) => !closed).length;
  assert.ok(open > 1_900, `${open} connections are open`);
});

test("silent connections are accepted and closed after a time limit", async () => {
  const startMs = performance.now();
  const connections = [...(await connectMany(Buffer.alloc(0))), ...(await connectMany(PREFACE.subarray(0, 10)))];
  await Promise.race(connections.map(({ closed }) => closed));
  assert.ok(performance.now() - startMs > 4_000, "no connection is closed long before the limit of 5 s");
  await Promise.all(connections.map(({ closed }) => closed));
  await checkService();
});

test("the invalid connections caused no error and only few log lines", () => {
  const bad = cluster.logOf(TARGET).filter(({ level }) => level === "warn" || level === "error");
  // Each of the three mistakes about ports is logged once a minute.
  const aboutPorts = bad.filter(({ msg }) => msg === "a client uses the wrong port").length;
  assert.ok(aboutPorts <= 6, JSON.stringify(bad, null, 1));
  assert.ok(bad.length - aboutPorts <= 4, JSON.stringify(bad, null, 1));
});
