import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { type TestContext, test } from "node:test";
import { KIB, MIB } from "../../../src/base/limits.ts";
import { readInPlace } from "../../../src/server/listener/read-in-place.ts";
import { RequestBudget } from "../../../src/server/listener/request-budget.ts";
import { RequestReader } from "../../../src/server/listener/request-reader.ts";
import { until } from "../../core/links/peer-harness.ts";

function framed(body: Buffer): Buffer {
  const length = Buffer.alloc(4);
  length.writeInt32BE(body.length);
  return Buffer.concat([length, body]);
}

/** A connection whose server keeps all chunks and requests, and calls `onChunk` after each chunk. */
async function connection(t: TestContext, onChunk: (socket: Socket) => void = () => {}) {
  const server = createServer({ allowHalfOpen: true });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const client = connect((server.address() as AddressInfo).port, "127.0.0.1");
  const [socket] = (await once(server, "connection")) as [Socket];
  t.after(() => [client.destroy(), socket.destroy(), server.close()]);
  const reader = new RequestReader({ budget: new RequestBudget(64 * MIB), checkLength() {}, resume() {} });
  const chunks: Buffer[] = [];
  const requests: Buffer[] = [];
  socket.on("data", (chunk: Buffer) => {
    chunks.push(chunk);
    reader.add(chunk);
    for (let request = reader.next(); request !== undefined; request = reader.next()) requests.push(request);
    onChunk(socket);
  });
  readInPlace(socket, reader);
  return { client, socket, reader, chunks, requests };
}

test("a large request is read into its own memory, apart from its first chunks", async (t) => {
  const { client, chunks, requests } = await connection(t);
  const sent = randomBytes(MIB);
  client.write(framed(sent));
  await until(() => requests.length === 1, "the request has arrived");
  assert.deepEqual(requests, [sent]);
  const copied = chunks.filter(({ buffer }) => buffer !== requests[0]?.buffer);
  assert.ok(Buffer.concat(copied).length <= 128 * KIB);
});

test("connections that pause and read in turns keep their requests apart, and see their ends", async (t) => {
  const sizes = [MIB, 0, 5, 300, 16 * KIB, 200 * KIB, 7, 7, 16 * KIB - 4, 70 * KIB, 1];
  const pause = (socket: Socket): void => {
    socket.pause();
    setImmediate(() => socket.resume());
  };
  await Promise.all(
    [pause, undefined, undefined].map(async (onChunk) => {
      const { client, socket, requests } = await connection(t, onChunk);
      const sent = sizes.map((bytes) => randomBytes(bytes));
      client.end(Buffer.concat(sent.map(framed)));
      await once(socket, "end");
      assert.deepEqual(requests, sent);
    }),
  );
});

test("a paused socket is not read", async (t) => {
  const { client, socket, requests } = await connection(t, (paused) => requests.length > 0 && paused.pause());
  const other = await connection(t);
  client.write(Buffer.concat([framed(Buffer.alloc(MIB)), framed(Buffer.alloc(MIB))]));
  await until(() => requests.length === 1, "the first request has arrived");
  other.client.write(framed(Buffer.alloc(4 * MIB)));
  await until(() => other.requests.length === 1, "another connection has been read meanwhile");
  assert.ok(socket.bytesRead <= MIB + 64 * KIB);
});
