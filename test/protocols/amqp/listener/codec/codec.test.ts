import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { readBodySize, readProperties } from "../../../../../src/protocols/amqp/listener/codec/content-header.ts";
import { FrameReader } from "../../../../../src/protocols/amqp/listener/codec/frame-reader.ts";
import { FrameWriter } from "../../../../../src/protocols/amqp/listener/codec/frame-writer.ts";
import { readMethod } from "../../../../../src/protocols/amqp/listener/codec/method-codec.ts";
import { type Domain, METHODS, type MethodKind } from "../../../../../src/protocols/amqp/listener/codec/methods.ts";
import { textField } from "../../../../../src/protocols/amqp/model/field-table.ts";
import type { MessageProperties } from "../../../../../src/protocols/amqp/model/message.ts";
import { headerFrameBytes } from "../../../../../src/protocols/amqp/model/message-bytes.ts";
import * as fc from "../../../../support/fast-check.ts";
import { encoded, frameOf, methodFrame, methodOf } from "../../support/raw-client.ts";

const require = createRequire(import.meta.url);
/** The codec of amqplib, which is generated from RabbitMQ's specification. */
const theirs: {
  info(id: number): {
    readonly name: string;
    readonly args: readonly { readonly name: string; readonly type: string }[];
  };
  encodeMethod(id: number, channel: number, fields: object): Buffer;
  encodeProperties(id: number, channel: number, size: number, fields: object): Buffer;
} = require(join(dirname(require.resolve("amqplib")), "lib/defs.js"));

const EMPTY: Readonly<Record<string, unknown>> = { bit: false, short: 0, shortstr: "", longstr: Buffer.alloc(0) };
const THEIR_NAMES: Readonly<Record<string, string>> = { noWait: "nowait", vhost: "virtualHost" };

/** Returns a value for us and the same for amqplib. It differs from those of the neighbouring fields. */
function sampleOf(domain: Domain, at: number): [unknown, unknown] {
  if (domain === "table") return [[["key", textField(`v${at}`)]], { key: `v${at}` }];
  const value = {
    bit: at % 2 === 0,
    octet: 200 + at,
    short: 60_000 + at,
    long: 2 ** 31 + at,
    longlong: 2 ** 40 + at,
    shortstr: `é${at}`,
    longstr: Buffer.of(at),
  }[domain];
  return [value, value];
}

function payloadsOf(chunks: readonly Buffer[], payloadBytesMax = 4_096): Buffer[] {
  const reader = new FrameReader(payloadBytesMax);
  return chunks.flatMap((chunk) => {
    const payloads: Buffer[] = [];
    reader.add(chunk);
    for (let frame = reader.next(); frame !== undefined; frame = reader.next())
      payloads.push(frame.bytes.subarray(frame.start, frame.end));
    return payloads;
  });
}

test("each method has the name and the bytes that amqplib gives it", () => {
  // The bits of this one are a single reserved octet here.
  for (const kind of (Object.keys(METHODS) as MethodKind[]).filter((each) => each !== "access.request")) {
    const { classId, methodId, fields } = METHODS[kind];
    const id = (classId << 16) | methodId;
    const { name, args } = theirs.info(id);
    assert.equal(kind.replace(/[.-]/g, ""), name.toLowerCase());
    const [ours, other]: Record<string, unknown>[] = [
      {},
      Object.fromEntries(args.map((arg) => [arg.name, EMPTY[arg.type]])),
    ];
    assert.ok(ours && other);
    for (const [at, [field, domain]] of Object.entries<Domain>(fields).entries()) {
      if (!field.startsWith("_")) [ours[field], other[THEIR_NAMES[field] ?? field]] = sampleOf(domain, at);
    }
    const frame = theirs.encodeMethod(id, 7, other);
    assert.deepEqual(methodFrame(7, kind, ours), frame, kind);
    assert.deepEqual(readMethod(frame, 7, frame.length - 1), { kind, ...ours });
  }
});

test("each property has the bytes that amqplib gives it, alone and with all others", () => {
  const texts = [
    "contentType",
    "contentEncoding",
    "correlationId",
    "replyTo",
    "expiration",
    "messageId",
    "type",
    "userId",
    "appId",
    "clusterId",
  ];
  const all: MessageProperties = {
    ...Object.fromEntries(texts.map((name) => [name, `ü ${name}`])),
    deliveryMode: 2,
    priority: 0,
    timestamp: 5n,
    headers: [["a", textField("b")]],
  };
  for (const properties of [
    {},
    all,
    ...Object.entries(all).map(([name, value]): MessageProperties => ({ [name]: value })),
  ]) {
    const frame = theirs.encodeProperties(60, 1, 0, {
      ...properties,
      headers: properties.headers && { a: "b" },
      timestamp: properties.timestamp && 5,
    });
    const written = encoded((writer) =>
      writer.content(1, methodOf("basic.publish"), { properties, body: Buffer.alloc(0) }),
    );
    assert.deepEqual(written, Buffer.concat([methodFrame(1, "basic.publish"), frame]));
    assert.deepEqual([readProperties(frame.subarray(7, -1)), headerFrameBytes(properties)], [properties, frame.length]);
  }
});

test("a body is cut to fit frame_max, and a large one is not copied", () => {
  for (const size of [1, 4_000, 4_001, 4_088, 4_089, 100_000]) {
    const body = Buffer.alloc(size, "abcdefg");
    const writer = new FrameWriter(4_096);
    writer.content(1, methodOf("basic.deliver"), { properties: {}, body });
    const [bytes, parts] = [writer.bytes, writer.take()];
    const [, header, ...pieces] = payloadsOf(parts, 4_088);
    assert.deepEqual(
      [readBodySize(header as Buffer), Buffer.concat(pieces), bytes],
      [size, body, Buffer.concat(parts).length],
    );
    assert.equal(
      parts.some(({ buffer }) => buffer === body.buffer),
      size > 4_000,
    );
  }
});

test("a value that cannot be encoded leaves no bytes behind", () => {
  const writer = new FrameWriter(4_096);
  assert.throws(() =>
    writer.content(1, methodOf("basic.deliver"), { properties: { appId: "x".repeat(256) }, body: Buffer.alloc(1) }),
  );
  assert.deepEqual(writer.take(), []);
});

test("frames are the same however their bytes are cut", async () => {
  const property = fc.property(fc.array(fc.uint8Array({ maxLength: 40 })), fc.array(fc.nat(30)), (arrays, sizes) => {
    const payloads = arrays.map((array) => Buffer.from(array));
    let rest = Buffer.concat(payloads.map((payload) => frameOf(3, 1, payload)));
    const chunks = sizes.map((size) => {
      const chunk = rest.subarray(0, size);
      rest = rest.subarray(size);
      return chunk;
    });
    assert.deepEqual(payloadsOf([...chunks, rest]), payloads);
  });
  await fc.assert(property, { seed: 1 });
});
