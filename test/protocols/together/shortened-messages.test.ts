import assert from "node:assert/strict";
import { test } from "node:test";
import { type Field, longField } from "../../../src/protocols/amqp/model/field-table.ts";
import * as amqp from "../../../src/protocols/amqp/model/message-record.ts";
import { messageOfRecord } from "../../../src/protocols/mqtt/model/message-record.ts";

test("a message says whether it lacks a header of its record", () => {
  const isShortened = (headers: readonly { key: string; value: Buffer }[]): boolean =>
    messageOfRecord({ key: Buffer.from("a"), value: undefined, headers, timestampMs: 0 }, 0)?.isShortened === true;
  const lost = {
    binary: Buffer.of(255),
    long: "x".repeat(65_536),
    "\0": "x",
    "mqtt-response-topic": "#",
    "mqtt-user-properties": "[5]",
    "amqp-reply-to": "x",
  };
  for (const [key, value] of Object.entries(lost)) assert.ok(isShortened([{ key, value: Buffer.from(value) }]), key);

  const ofAmqp = (...names: string[]) => {
    const properties = {
      deliveryMode: 2,
      contentType: "text/plain",
      headers: names.map((name): Field => [name, longField(1)]),
    };
    return amqp.recordOfMessage({ exchange: "e", routingKey: "a", properties, body: Buffer.alloc(0) }).headers;
  };
  assert.deepEqual([ofAmqp("a", "b"), ofAmqp("a", "a"), ofAmqp("amqp-a")].map(isShortened), [false, true, true]);
});
