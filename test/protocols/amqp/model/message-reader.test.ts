import assert from "node:assert/strict";
import { test } from "node:test";
import { MessageReader } from "../../../../src/protocols/amqp/model/message-reader.ts";
import { type MessageRecord, messageOfRecord } from "../../../../src/protocols/amqp/model/message-record.ts";
import { RecordsEncoder } from "../../../../src/wire/codecs/records-codec.ts";

const recordOf = (value: string | undefined, type: string, key?: string): MessageRecord => ({
  key: key === undefined ? undefined : Buffer.from(key),
  value: value === undefined ? undefined : Buffer.from(value),
  headers: [{ key: "amqp-type", value: Buffer.from(type) }],
});

test("records that differ only in their values share their properties, and all others keep their own", () => {
  const records = [
    ...[recordOf("1", "a"), recordOf("2".repeat(200), "a"), recordOf("3", "b"), recordOf("", "b")],
    ...[recordOf("4", "b", "key"), recordOf("5", "b", "other"), recordOf(undefined, "b"), recordOf("6", "b")],
  ];
  const encoder = new RecordsEncoder();
  for (const { key, value, headers } of records) encoder.append(key, value, 0, headers);
  const reader = new MessageReader(encoder.take(), "q");
  const messages = records.map(() => reader.next());
  assert.deepEqual(
    messages,
    records.map((record) => messageOfRecord(record, "q")),
  );
  assert.equal(messages[0]?.properties, messages[1]?.properties);
});
