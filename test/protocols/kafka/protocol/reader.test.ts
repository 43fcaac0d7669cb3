import assert from "node:assert/strict";
import { test } from "node:test";
import { DescribeGroups } from "../../../../src/protocols/kafka/protocol/generated/describe-groups.ts";
import { Heartbeat } from "../../../../src/protocols/kafka/protocol/generated/heartbeat.ts";
import { MalformedMessageError } from "../../../../src/protocols/kafka/protocol/malformed-message-error.ts";
import { KafkaReader, REQUEST_ELEMENTS_MAX } from "../../../../src/protocols/kafka/protocol/reader.ts";
import { KafkaWriter } from "../../../../src/protocols/kafka/protocol/writer.ts";

function readerOf(hex: string, isFlexible = false): KafkaReader {
  return Object.assign(new KafkaReader(Buffer.from(hex.replaceAll(" ", ""), "hex")), { isFlexible });
}

const malformed = (text: RegExp) => (error: unknown) =>
  error instanceof MalformedMessageError && text.test(error.message);

test("a length beyond the message is refused before anything is read", () => {
  assert.throws(
    () => readerOf("7fffffff 00").array(() => assert.fail()),
    malformed(/2147483647 elements are announced, but only 1 bytes follow/),
  );
  assert.throws(() => readerOf("ffffffff0f 00", true).bytes(), malformed(/4294967294 bytes, but only 1 follow/));
  assert.throws(() => readerOf("0003 6162").string(), malformed(/3 bytes, but only 2 follow/));
  assert.throws(() => readerOf("01 00 05 00", true).skipTags(), malformed(/5 bytes, but only 1 follow/));
  assert.throws(() => readerOf("ffffffff1f").uvarint(), malformed(/more than 32 bits/));
  assert.throws(() => readerOf("ffff").string(), malformed(/null/));
  assert.throws(
    () => readerOf(`818002 ${"61".repeat(0x8000)}`, true).string(),
    malformed(/32768 bytes; the limit is 32767/),
  );
});

test("a string is refused if its invalid bytes would make it too long for a response", () => {
  assert.throws(() => readerOf(`3000 ${"ff".repeat(0x3000)}`).string(), malformed(/not UTF-8/));
  assert.equal(readerOf(`7ffe ${"c3a4".repeat(0x3fff)}`).string(), "ä".repeat(0x3fff));
});

test("a request with too many elements is refused, however small they are", () => {
  const read = (count: number) => {
    const writer = Object.assign(new KafkaWriter(), { isFlexible: true });
    writer.array(new Array<string>(count).fill(""), (name) => writer.string(name));
    writer.int16(0);
    return DescribeGroups.readRequest(new KafkaReader(writer.toBuffer()), 5);
  };
  assert.equal(read(REQUEST_ELEMENTS_MAX).groups.length, REQUEST_ELEMENTS_MAX);
  assert.throws(() => read(REQUEST_ELEMENTS_MAX + 1), malformed(/more than 100000 elements/));
});

test("unknown tagged fields are skipped, and a known one cannot be read beyond its size", () => {
  const reader = readerOf("0267 00000001 026d 00 02 05 02 aaaa 09 00 2a");
  assert.deepEqual(Heartbeat.readRequest(reader, 4), {
    groupId: "g",
    generationId: 1,
    memberId: "m",
    groupInstanceId: null,
  });
  assert.equal(reader.int8(), 42);
  const short = readerOf("01 00 02 0000 0000", true);
  assert.throws(() => short.tags(() => short.int32()), malformed(/4 bytes, but only 2 follow/));
});

test("a long that JavaScript cannot hold becomes the nearest safe integer", () => {
  const reader = readerOf("7fffffffffffffff 8000000000000000 ffffffffffffffff");
  assert.deepEqual(
    [reader.int64(), reader.int64(), reader.int64()],
    [Number.MAX_SAFE_INTEGER, Number.MIN_SAFE_INTEGER, -1],
  );
});

test("the bytes of records are neither copied when they are written nor when they are read", () => {
  const records = Buffer.alloc(10_000, 1);
  const writer = new KafkaWriter();
  writer.bytes(records);
  writer.int8(5);
  assert.equal(writer.finish()[1], records);
  const message = writer.toBuffer();
  const read = new KafkaReader(message).bytes();
  message.fill(2);
  assert.deepEqual(read, Buffer.alloc(10_000, 2));
});
