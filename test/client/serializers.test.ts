import assert from "node:assert/strict";
import { test } from "node:test";
import { bytes, json, text } from "../../src/client/index.js";

test("the default serializer writes JSON, but keeps strings, bytes and null", () => {
  const through = (value: unknown): unknown => {
    const written = json().serialize(value);
    return json().deserialize(written === undefined ? undefined : Buffer.from(written as string));
  };
  for (const value of [{ a: [1, null, "é"] }, 7, true, "hello", null, []]) assert.deepEqual(through(value), value);
  assert.deepEqual(through(Buffer.from([0xff, 0x00])), Buffer.from([0xff, 0x00]));
  assert.equal(text.deserialize(Buffer.from("123")), "123");
  assert.deepEqual(bytes.deserialize(Buffer.from([1, 2])), Buffer.from([1, 2]));
});

test("a promise is refused, instead of being written as an empty object", () => {
  assert.throws(() => json().serialize(Promise.resolve({ id: 7 })), { reason: "INVALID_FIELD", message: /await it/ });
  assert.equal(json().serialize({}), "{}");
});
