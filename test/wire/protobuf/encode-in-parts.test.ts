import assert from "node:assert/strict";
import { once } from "node:events";
import { type TestContext, test } from "node:test";
import { Metadata, type ServerDuplexStream } from "@grpc/grpc-js";
import { KIB, MIB } from "../../../src/base/limits.ts";
import { dial } from "../../../src/wire/channel/grpc-channel.ts";
import { peerChannelOptions, peerServerOptions } from "../../../src/wire/channel-options.ts";
import { encode, encodeInParts, type Sink } from "../../../src/wire/protobuf/proto-writer.ts";
import { bytesField, varintField } from "../../../src/wire/protobuf/tags.ts";
import { GrpcServer } from "../../../src/wire/server/grpc-server.ts";
import { listen, until } from "../../core/links/peer-harness.ts";
import * as fc from "../../support/fast-check.ts";

function layout(sink: Sink, fields: readonly Buffer[]): void {
  for (const [at, field] of fields.entries()) {
    sink.begin(bytesField(1));
    sink.bytes(bytesField(2), field);
    sink.integer(varintField(3), at % 2);
    sink.end();
  }
}

const fieldsOf = (lengths: readonly number[]) =>
  lengths.map((length, at) => Buffer.alloc(length, `field ${at} of ${length} bytes`));

test("the parts of a message are the bytes of the whole message, and contain the large fields themselves", async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.constantFrom(0, 1, 200, 32 * KIB - 1, 32 * KIB, 300 * KIB), { maxLength: 6 }),
      (lengths) => {
        const fields = fieldsOf(lengths);
        const parts = encodeInParts(layout, fields);
        assert.ok(Buffer.concat(parts).equals(encode(layout, fields)));
        for (const field of fields) assert.equal(parts.includes(field), field.length >= 32 * KIB);
      },
    ),
    { seed: 1, numRuns: 100 },
  );
});

test("a field that would keep much larger memory alive is copied", () => {
  assert.equal(encodeInParts(layout, [Buffer.alloc(MIB).subarray(0, 32 * KIB)]).length, 1);
});

async function openStream(t: TestContext, serve: (call: ServerDuplexStream<Buffer, Buffer[]>) => void) {
  const serialize = (fields: Buffer[]) => encode(layout, fields);
  const same = (bytes: Buffer) => bytes;
  const codecs = {
    requestSerialize: serialize,
    requestDeserialize: same,
    responseSerialize: serialize,
    responseDeserialize: same,
  };
  const server = new GrpcServer(peerServerOptions);
  server.addService(
    { Send: { path: "/test.Parts/Send", requestStream: true, responseStream: true, ...codecs } },
    { Send: serve },
  );
  const channel = dial(`127.0.0.1:${await listen(server, 0)}`, peerChannelOptions);
  t.after(() => {
    channel.close();
    server.forceShutdown();
  });
  const call = channel.makeBidiStreamRequest<Buffer[], Buffer>("/test.Parts/Send", serialize, same, new Metadata());
  call.on("error", () => {});
  return { call, server };
}

test("large and small messages arrive in order in both directions, also beyond the window of the connection", async (t) => {
  const messages = [[40 * KIB], [3], [MIB, 5, 2 * MIB], [], [3 * MIB], [7, 64 * KIB, 64 * KIB], [1]].map(fieldsOf);
  const requests: Buffer[] = [];
  const { call } = await openStream(t, (served) => {
    served.on("data", (bytes: Buffer) => requests.push(bytes));
    // Large messages in both directions at once would block the connection: see "One direction" in the README of
    // src/wire.
    served.on("end", () => {
      for (const message of messages) served.write(message);
      served.end();
    });
  });
  const responses: Buffer[] = [];
  call.on("data", (bytes: Buffer) => responses.push(bytes));
  for (const message of messages) call.write(message);
  call.end();
  await once(call, "end");
  for (const received of [requests, responses]) {
    assert.deepEqual(
      received.map((bytes, at) => bytes.equals(encode(layout, messages[at] ?? []))),
      messages.map(() => true),
    );
  }
});

// With both senders at once, the connection can block so that neither side notices the end.
for (const sender of ["client", "server"] as const) {
  test(`a connection that closes while messages of the ${sender} wait ends the call on both sides`, async (t) => {
    const message = fieldsOf([MIB, MIB]);
    let state = "new";
    const { call, server } = await openStream(t, (served) => {
      state = "open";
      served.on("cancelled", () => (state = "ended"));
      if (sender === "server") for (let count = 0; count < 40; count++) served.write(message);
    });
    const failed = once(call, "error");
    if (sender === "client") for (let count = 0; count < 40; count++) call.write(message);
    await until(() => state === "open", "the server has the call");
    server.forceShutdown();
    await failed;
    await until(() => state === "ended", "the server's call has ended");
  });
}
