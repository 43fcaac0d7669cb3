import assert from "node:assert/strict";
import { test } from "node:test";
import { readJson } from "../../../../../src/protocols/amqp/listener/management/read-json.ts";

const read = (json: object) => readJson(Buffer.from(JSON.stringify(json)), 10);

test("a body with too many values is refused, and the characters of a text do not count", () => {
  const payload = '",[{\\'.repeat(100);
  assert.deepEqual(read({ payload }), { payload });
  assert.throws(() => read({ payload, list: Array(10).fill(0) }), { status: 413 });
  assert.throws(() => readJson(Buffer.from("[".repeat(11)), 10), { status: 413 });
});
