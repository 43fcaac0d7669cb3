import assert from "node:assert/strict";
import { test } from "node:test";
import { hasAmqpContent } from "../../../../src/protocols/mqtt/model/amqp-headers.ts";

test("a table of types has no content of its own only if it is complete, and each field has a header", () => {
  const fields = ["\x01at\x01", "\x01bD\x01\0\0\0\x07", "\x01cF\0\0\0\x03\x01xV", "\x01dV"];
  const table = Buffer.from(fields.join(""), "latin1");
  const hasContent = (value: Buffer, names = "abcd"): boolean =>
    hasAmqpContent(
      { key: "amqp-types", value },
      [...names].map((key) => ({ key, value })),
    );
  const complete = [...table.keys(), table.length].filter((end) => !hasContent(table.subarray(0, end)));
  assert.deepEqual(complete, [0, 4, 12, 22, 25]);
  assert.equal(hasContent(table, "abc"), true);
  assert.equal(hasContent(Buffer.from("\x01a?")), true);
});
