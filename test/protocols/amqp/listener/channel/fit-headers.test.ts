import assert from "node:assert/strict";
import { test } from "node:test";
import { fitHeaders } from "../../../../../src/protocols/amqp/listener/channel/consuming/fit-headers.ts";
import { type Field, longField, textField } from "../../../../../src/protocols/amqp/model/field-table.ts";
import { headerFrameBytes } from "../../../../../src/protocols/amqp/model/message-bytes.ts";

test("only the largest headers are left out, and the rest fits the frame in its order", () => {
  const headers = [3_000, 5_000, 10].map((size): Field => [`h${size}`, textField("x".repeat(size))]);
  const message = { exchange: "", routingKey: "", body: Buffer.alloc(0), properties: { type: "t", headers } };
  const whole = headerFrameBytes(message.properties);
  assert.equal(fitHeaders(message, whole), message);
  assert.deepEqual(fitHeaders(message, whole - 1).properties, {
    type: "t",
    headers: [headers[0], headers[2], ["quire-omitted-headers", longField(1)]],
  });
  for (let frameMax = 3_000; frameMax < 3_200; frameMax++)
    assert.ok(headerFrameBytes(fitHeaders(message, frameMax).properties) <= frameMax);
});
