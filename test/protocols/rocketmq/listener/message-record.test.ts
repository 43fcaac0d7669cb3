import assert from "node:assert/strict";
import { test } from "node:test";
import { deflateSync, gzipSync } from "node:zlib";
import { deadLetterHeaders } from "../../../../src/base/queues/dead-letter-headers.ts";
import { messageOf, recordOf } from "../../../../src/protocols/rocketmq/listener/message-record.ts";
import {
  Code,
  DigestType,
  Encoding,
  type Init,
  type Message,
  MessageType,
  messagingService,
  protoTimeOf,
  type SystemProperties,
} from "../../../../src/protocols/rocketmq/listener/messages.ts";
import type { PlainRecord } from "../../../../src/server/routing/plain-record.ts";

const NOW_MS = Date.UTC(2030, 0);
const PLACE = { topic: { name: "shop%orders", resourceNamespace: "" }, partition: 2, offset: 7 };
const ORIGIN = {
  topic: "shop.orders",
  partition: 2,
  offset: 7,
  "timestamp-ms": NOW_MS,
  group: "Mail",
  attempts: 1,
  error: "",
  reason: "failed",
  "job-id": "a",
};
const BODY = Buffer.from("abc");

function overTheWire(message: Init<Message>) {
  const { requestSerialize, requestDeserialize } = messagingService.SendMessage;
  return requestDeserialize(requestSerialize({ messages: [message] })).messages[0] as Message & {
    systemProperties: SystemProperties;
  };
}
const sent = (system: Init<SystemProperties>, rest: Init<Message> = {}): PlainRecord =>
  recordOf(overTheWire({ body: BODY, systemProperties: { messageId: "id", ...system }, ...rest }), {
    nowMs: NOW_MS,
    bodyBytesMax: 1_000,
  });
const received = (record: PlainRecord, place = PLACE) =>
  overTheWire(messageOf({ timestampMs: NOW_MS, ...record }, place));
const asDeadLetter = (record: PlainRecord) =>
  received(
    { ...record, headers: deadLetterHeaders(record.headers, ORIGIN), timestampMs: 5 },
    { topic: { ...PLACE.topic, name: "%DLQ%Mail" }, partition: 0, offset: 0 },
  );
const headersOf = (texts: Record<string, string>) =>
  Object.entries(texts).map(([key, text]) => ({ key, value: Buffer.from(text, "latin1") }));
function assertHas(actual: object, expected: object): void {
  for (const [name, value] of Object.entries(expected))
    assert.equal(JSON.stringify(Reflect.get(actual, name)), JSON.stringify(value), name);
}

test("a message keeps all its fields and 128 properties, also as a dead letter", () => {
  const times = { bornTimestamp: protoTimeOf(1_234), deliveryTimestamp: protoTimeOf(NOW_MS + 1) };
  const system = {
    messageId: "id",
    tag: "Paid",
    keys: ["a", "b"],
    bornHost: "host",
    traceContext: "00-1",
    messageGroup: "é",
    priority: 12,
    ...times,
  };
  const userProperties = Object.fromEntries(Array.from({ length: 128 }, (_, at) => [`p${at}`, "é".repeat(at)]));
  const record = sent(system, { userProperties });
  assert.deepEqual([String(record.key), record.job?.priority, record.job?.deliverAtMs], ["é", 9, NOW_MS + 1]);
  assert.deepEqual({ ...received(record).userProperties }, userProperties);
  for (const message of [received(record), asDeadLetter(record)]) {
    assertHas(message.systemProperties, {
      ...system,
      bodyDigest: { type: DigestType.MD5, checksum: "900150983CD24FB0D6963F7D28E17F72" },
    });
    assertHas(message.userProperties, userProperties);
  }
  assertHas(asDeadLetter(record).systemProperties, { deadLetterQueue: { topic: "shop%orders", messageId: "id" } });
  for (const keys of [[], [""], ["a b", "c"], ['["a"]']])
    assert.deepEqual(received(sent({ keys })).systemProperties.keys, keys);
});

test("user properties with reserved names arrive, and set no header", () => {
  const userProperties = {
    "rocketmq-tag": "a",
    "mqtt-retain": "true",
    "amqp-user-id": "b",
    "quire-dead-letter-topic": "c",
    "": "d",
  };
  const record = sent({}, { userProperties });
  assert.deepEqual(
    record.headers.map(({ key }) => key),
    ["rocketmq-message-id", "rocketmq-properties"],
  );
  const message = received(record);
  assert.deepEqual({ ...message.userProperties }, userProperties);
  assert.ok(!message.systemProperties.tag && !message.systemProperties.deadLetterQueue);
});

test("a compressed body is stored plain", () => {
  for (const compress of [gzipSync, deflateSync])
    assert.deepEqual(sent({ bodyEncoding: Encoding.GZIP }, { body: compress(BODY) }).value, BODY);
});

test("any record becomes a message that clients can decode", () => {
  const odd = {
    "rocketmq-delivery-ms": "9".repeat(16),
    "rocketmq-born-ms": "x",
    "rocketmq-priority": "2147483648",
    "rocketmq-keys": "[1]",
  };
  const headers = headersOf({
    ...odd,
    bytes: "\xff",
    "rocketmq-tag": "Paid",
    "rocketmq-properties": '{"half":"\\ud800","n":1}',
  });
  const { systemProperties, userProperties, body } = received({ key: Buffer.of(0xfe), headers, timestampMs: 8e15 });
  const bornTimestamp = protoTimeOf(Date.UTC(10_000, 0) - 1);
  assertHas(systemProperties, {
    tag: "Paid",
    keys: ["[1]"],
    messageGroup: "base64:/g==",
    bornTimestamp,
    bodyEncoding: Encoding.IDENTITY,
  });
  assert.ok(!systemProperties.deliveryTimestamp && !systemProperties.priority);
  assert.deepEqual([{ ...userProperties }, body.length], [{ bytes: "base64:/w==", half: "\ufffd" }, 0]);
});

test("a record of another writer has an id of its own, which its dead letter keeps", () => {
  const record = { headers: [] };
  const places = [
    PLACE,
    { ...PLACE, offset: 8 },
    { ...PLACE, partition: 3 },
    { ...PLACE, topic: { ...PLACE.topic, resourceNamespace: "b" } },
  ];
  const ids = [...places.map((place) => received(record, place)), received({ ...record, timestampMs: 1 })].map(
    (each) => each.systemProperties.messageId,
  );
  assert.equal(new Set(ids).size, 5);
  assert.equal(asDeadLetter(record).systemProperties.messageId, ids[0]);
});

test("each bad field has its code", () => {
  const cases: [keyof typeof Code, Init<SystemProperties>, Init<Message>?][] = [
    ["ILLEGAL_MESSAGE_ID", {}, { systemProperties: null }],
    ["ILLEGAL_MESSAGE_ID", { messageId: "a".repeat(97) }],
    ["ILLEGAL_MESSAGE_TAG", { tag: "a|b" }],
    ["ILLEGAL_MESSAGE_TAG", { tag: " " }],
    ["ILLEGAL_MESSAGE_KEY", { keys: ["a\n"] }],
    ["ILLEGAL_MESSAGE_GROUP", { messageGroup: "\0" }],
    ["ILLEGAL_MESSAGE_GROUP", { messageType: MessageType.FIFO }],
    ["ILLEGAL_MESSAGE_PROPERTY_KEY", {}, { userProperties: { TAGS: "a" } }],
    ["MESSAGE_PROPERTIES_TOO_LARGE", {}, { userProperties: { a: "a".repeat(32_768) } }],
    ["ILLEGAL_DELIVERY_TIME", { messageType: MessageType.DELAY }],
    ["ILLEGAL_DELIVERY_TIME", { deliveryTimestamp: protoTimeOf(Date.UTC(2032, 0)) }],
    [
      "MESSAGE_PROPERTY_CONFLICT_WITH_TYPE",
      { messageType: MessageType.TRANSACTION, deliveryTimestamp: protoTimeOf(NOW_MS) },
    ],
    ["BAD_REQUEST", { priority: -1 }],
    ["NOT_IMPLEMENTED", { liteTopic: "a" }],
    ["MESSAGE_BODY_EMPTY", {}, { body: Buffer.alloc(0) }],
    ["MESSAGE_BODY_TOO_LARGE", {}, { body: Buffer.alloc(1_001) }],
    ["MESSAGE_BODY_TOO_LARGE", { bodyEncoding: Encoding.GZIP }, { body: gzipSync(Buffer.alloc(1_001)) }],
    ["MESSAGE_CORRUPTED", { bodyEncoding: Encoding.GZIP }],
  ];
  for (const [code, system, rest] of cases) assert.throws(() => sent(system, rest), { code: Code[code] }, code);
});
