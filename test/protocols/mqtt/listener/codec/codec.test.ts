import assert from "node:assert/strict";
import { test } from "node:test";
import { generate } from "mqtt-packet";
import type { Publish, Version } from "../../../../../src/protocols/mqtt/listener/codec/packets.ts";
import { encodePublish, SharedEncodings } from "../../../../../src/protocols/mqtt/listener/codec/write-packet.ts";
import { NO_PROPERTIES } from "../../../../../src/protocols/mqtt/model/message.ts";
import * as fc from "../../../../support/fast-check.ts";
import { connectPacket, publishPacket } from "../../support/raw-client.ts";
import { deliveryOf } from "../connection/listener-scene.ts";
import { conversation, PROPERTIES, readAll } from "./client-packets.ts";

const properties = {
  isUtf8: true,
  expirySeconds: 7,
  contentType: "é",
  responseName: "r",
  correlationData: Buffer.of(0, 255),
  user: [
    ["a", "1"],
    ["a", "2"],
  ],
} as const;
const fromHex = (hex: string): Buffer => Buffer.from(hex.replaceAll(" ", ""), "hex");
/** Puts the length behind the first byte. */
const framed = (hex: string): Buffer => Buffer.from([...fromHex(hex)].toSpliced(1, 0, fromHex(hex).length - 1));
const afterConnect = (protocolVersion: Version, bytes: Buffer, chunkBytes?: number) =>
  readAll(Buffer.concat([generate(connectPacket({ protocolVersion })), bytes]), chunkBytes).slice(1) as Publish[];

test("every packet of MQTT 5 is read with all its fields, wherever the bytes are cut", () => {
  const expected = [
    {
      ...{
        kind: "connect",
        dialect: { version: 5, isMqtt31: false, isBridge: false },
        clientId: "c",
        cleanStart: false,
        keepAliveSeconds: 300,
        user: "u",
        password: "p",
        authenticationMethod: undefined,
      },
      ...{ sessionExpirySeconds: 9, receiveMax: 5, packetBytesMax: 999, aliasMax: 2, wantsProblems: false },
      will: { delayMs: 3_000, message: { name: "w", payload: Buffer.from("gone"), qos: 2, retain: true, properties } },
    },
    {
      kind: "publish",
      packetId: 258,
      alias: 1,
      message: { name: "a", payload: Buffer.from("x"), qos: 2, retain: true, properties },
    },
    {
      kind: "subscribe",
      packetId: 3,
      requests: [
        {
          filter: "a/+/#",
          qos: 1,
          noLocal: true,
          retainAsPublished: true,
          sendsRetained: "if new",
          identifier: 20_000,
        },
      ],
    },
    { kind: "unsubscribe", packetId: 4, filters: ["a", "$share/g/#"] },
    { kind: "puback", packetId: 5, code: 0x87 },
    ...["pubrec", "pubrel", "pubcomp"].map((kind) => ({ kind, packetId: 258, code: 0 })),
    { kind: "pingreq" },
    { kind: "disconnect", code: 4, sessionExpirySeconds: 1 },
  ];
  for (let chunkBytes = 1; chunkBytes < 100; chunkBytes++)
    assert.deepEqual(readAll(Buffer.concat(conversation(5)), chunkBytes), expected);
  assert.equal(readAll(Buffer.concat(conversation(4))).length, expected.length);
});

test("PUBLISH is read and written like mqtt-packet does", async () => {
  const cases = fc.record({
    version: fc.constantFrom(4, 5),
    qos: fc.constantFrom(0, 1, 2),
    name: fc.constantFrom("a", "\ufeff/é/😀/\ufffd", "x".repeat(300)),
    size: fc.oneof(fc.nat(140), fc.integer({ min: 16_320, max: 16_400 })),
    retain: fc.boolean(),
    isRich: fc.boolean(),
  });
  const claim = fc.property(cases, ({ version, qos, name, size, retain, isRich }) => {
    const payload = Buffer.alloc(size, "payload");
    const oracle = (more: object) =>
      generate(
        publishPacket(name, payload, {
          qos,
          retain,
          messageId: 258,
          ...(isRich && { dup: qos > 0, properties: { ...PROPERTIES, ...more } }),
        }),
        {
          protocolVersion: version,
        },
      );
    const message = { name, payload, qos, retain, properties: isRich && version === 5 ? properties : NO_PROPERTIES };
    assert.deepEqual(afterConnect(version, oracle({}), 1_000)[0]?.message, message);
    const delivery = deliveryOf(message, {
      qos,
      retain,
      ...(isRich && { isDuplicate: true, expirySeconds: 2, identifiers: [1, 300] }),
    });
    const { start, behindId, largePayload, bytes } = encodePublish(delivery, version);
    const written = Buffer.concat(
      [start, behindId && Buffer.of(1, 2), behindId, largePayload].filter((part) => part !== undefined),
    );
    assert.deepEqual(
      [written, bytes],
      [oracle({ messageExpiryInterval: 2, subscriptionIdentifier: [1, 300] }), written.length],
    );
  });
  await fc.assert(claim, { seed: 1, numRuns: 300 });
});

test("user properties keep their order and their empty values, and an alias alone is no property of the message", () => {
  assert.equal(
    afterConnect(
      5,
      framed("30 000161 13 26 000162 0000 26 000161 0000 26 000162 000178"),
    )[0]?.message.properties.user?.join(";"),
    "b,;a,;b,x",
  );
  for (const hex of ["30 000161 00", "30 000161 03 230001"])
    assert.equal(afterConnect(5, framed(hex))[0]?.message.properties, NO_PROPERTIES);
});

test("a small payload does not keep a large read buffer in memory", () => {
  for (const chunkBytes of [200, 65_536]) {
    const publishes = afterConnect(
      4,
      Buffer.concat(Array(600).fill(generate(publishPacket("a", "x".repeat(100))))),
      chunkBytes,
    );
    // Node 26 adds a few bytes to a pool, to align it.
    assert.ok(publishes.every(({ message }) => message.payload.buffer.byteLength <= Buffer.poolSize + 64));
  }
});

test("subscribers share an encoding unless their packets differ in more than the id", () => {
  const [encodings, delivery] = [new SharedEncodings(), deliveryOf({}, { qos: 1 })];
  assert.equal(encodings.of(delivery, 5), encodings.of({ ...delivery, packetId: 9 }, 5));
  for (const other of [
    { qos: 2 },
    { retain: true },
    { isDuplicate: true },
    { identifiers: [1] },
    { identifiers: [1, 2] },
    { expirySeconds: 1 },
  ] as const) {
    for (const version of [4, 5] as const)
      assert.deepEqual(
        encodings.of({ ...delivery, ...other }, version),
        encodePublish({ ...delivery, ...other }, version),
      );
  }
});

test("an invalid packet is refused with its reason code", () => {
  const refused: [Version, string, number, RegExp][] = [
    [4, "30 0002c328", 0x81, /UTF-8/],
    [4, "30 0003eda080", 0x81, /UTF-8/],
    [4, "30 000100", 0x81, /NUL/],
    [4, "30 000261", 0x81, /beyond/],
    [4, "30 000123", 0x90, /contains/],
    [4, "30 0000", 0x82, /neither/],
    [4, "36 000161 0001", 0x81, /QoS/],
    [4, "38 000161", 0x81, /DUP/],
    [4, "32 000161 0000", 0x82, /packet id/],
    [4, "40 0001 00", 0x81, /behind/],
    [4, "60 0001", 0x81, /no packet/],
    [4, "82 0001", 0x82, /at least one/],
    [4, "82 0001 000161 04", 0x81, /reserved/],
    [4, "a2 0001 00026123", 0x81, /wildcard/],
    [5, "10", 0x82, /CONNECT/],
    [5, "f0", 0x82, /AUTH/],
    [5, "30 000161 8000", 0x81, /too many bytes/],
    [5, "30 000161 04 0101 0101", 0x82, /twice/],
    [5, "30 000161 02 0102", 0x82, /0 or 1/],
    [5, "30 000161 02 1701", 0x81, /cannot have/],
    [5, "30 000161 02 0b01", 0x82, /Identifier/],
    [5, "30 000161 04 08000123", 0x82, /Response/],
    [5, "30 000161 02 230001", 0x81, /beyond/],
    [5, "82 0001 02 0b00 000161 00", 0x82, /not be 0/],
    [5, "82 0001 00 000161 30", 0x82, /Retain Handling/],
    [5, "82 0001 00 000a2473686172652f672f61 04", 0x82, /No Local/],
    [5, "40 0001 01", 0x82, /reason code/],
  ];
  for (const [version, hex, code, message] of refused)
    assert.throws(() => afterConnect(version, framed(hex)), { code, message }, hex);
  assert.throws(() => afterConnect(4, fromHex("30 ffffff7f")), { code: 0x95 });
  assert.throws(() => afterConnect(4, fromHex("30 80808080")), /more than 4 bytes/);
  assert.throws(() => afterConnect(5, fromHex("c0 8000")), /more bytes than it needs/);
  assert.throws(
    () => afterConnect(4, generate({ cmd: "unsubscribe", messageId: 1, unsubscriptions: Array(4_097).fill("a") })),
    { code: 0x97 },
  );
  const connects = {
    "04 03 0000 0000": /reserved/,
    "04 22 0000 0000": /no will/,
    "04 42 0000 0000 0000": /user name/,
    "05 02 0000 03 210000 0000": /not be 0/,
    "06": /level 6/,
  };
  for (const [hex, message] of Object.entries(connects))
    assert.throws(() => readAll(framed(`10 00044d515454 ${hex}`)), message);
});
