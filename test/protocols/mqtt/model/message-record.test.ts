import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../../../src/base/limits.ts";
import type { Message, UserProperty } from "../../../../src/protocols/mqtt/model/message.ts";
import {
  bytesOfRecord,
  messageOfRecord,
  recordOfMessage,
} from "../../../../src/protocols/mqtt/model/message-record.ts";
import { encodeRecords } from "../../../../src/server/routing/encode-batch.ts";

const many = Array.from({ length: 300 }, (_, at): UserProperty => [`n${at % 7}`, at % 5 === 0 ? "" : `é${at}`]);
const forged: UserProperty[] = [
  ["a", "1"],
  ["mqtt-client-id", "somebody else"],
  ["", "\ufeff\ufffd"],
  ["a", "2"],
];

test("a record keeps all properties, and user properties in their order, whatever their number and names", () => {
  for (const user of [many, forged]) {
    const properties = {
      isUtf8: false,
      expirySeconds: 0,
      contentType: "",
      responseName: "r/1",
      correlationData: Buffer.of(0, 255),
      user,
    };
    const message: Message = { name: "\ufeffa/b", payload: Buffer.alloc(0), qos: 2, retain: true, properties };
    const record = recordOfMessage(message, "device", 5);
    assert.deepEqual(messageOfRecord(record, 7), { ...message, clientId: "device", offset: 7, timestampMs: 5 });
    assert.ok(record.headers.length <= limits.headersPerRecord);
    assert.ok(encodeRecords([record], 0).body.length <= bytesOfRecord(record));
  }
});

test("the record of another protocol has QoS 1, and only the headers that MQTT can carry", () => {
  const given = {
    text: "é",
    binary: Buffer.of(255),
    nul: "\0",
    long: "x".repeat(65_536),
    "mqtt-user-properties": '[["\\ud800","x"],5]',
    "mqtt-qos": "7",
  };
  const headers = Object.entries(given).map(([key, value]) => ({ key, value: Buffer.from(value) }));
  const message = messageOfRecord({ key: Buffer.from("a"), value: undefined, headers, timestampMs: 0 }, 0);
  assert.deepEqual([message?.qos, message?.payload.length, message?.properties], [1, 0, { user: [["text", "é"]] }]);
});

test("the expiry of a job shortens the TTL of its message, except a TTL of 0", () => {
  const expiryWith = (ttl: string): number | undefined => {
    const headers = [{ key: "amqp-expiration", value: Buffer.from(ttl) }];
    return messageOfRecord({ key: Buffer.from("a"), value: undefined, headers, timestampMs: 100 }, 0, 99)?.expiresAtMs;
  };
  assert.deepEqual(["5000", "0"].map(expiryWith), [99, undefined]);
});

test("a record whose key is no name is no message", () => {
  for (const key of [undefined, Buffer.alloc(0), Buffer.from("a/+"), Buffer.of(0xc0, 0x80), Buffer.alloc(5_000, "a")]) {
    assert.equal(messageOfRecord({ key, value: undefined, headers: [], timestampMs: 0 }, 0), undefined);
  }
});
