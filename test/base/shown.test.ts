import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../src/base/errors.ts";
import { topicNotFound } from "../../src/base/refusals.ts";
import { shown } from "../../src/base/shown.ts";
import { toStatus } from "../../src/wire/status.ts";
import { circular, deepList, HUGE_TEXT } from "../support/extreme-values.ts";

test("a small value is shown whole, and any other one in short", () => {
  assert.deepEqual(["7", 7, 7n, Number.NaN, undefined, null, { a: [1] }].map(shown), [
    '"7"',
    "7",
    "7n",
    "NaN",
    "undefined",
    "null",
    '{"a":[1]}',
  ]);
  assert.equal(shown(HUGE_TEXT), `"${"x".repeat(100)}…" (200,000 characters)`);
  assert.equal(shown(deepList()), `${"[".repeat(100)}…`);
  assert.equal(shown(circular()), "an object");
  assert.equal(shown(`${"x".repeat(99)}😀`), `"${"x".repeat(99)}…" (101 characters)`);
});

test("an error that quotes huge input keeps its problem and its remedy, also on the wire", () => {
  for (const name of [HUGE_TEXT, "x ".repeat(100_000)]) {
    assert.match(
      toStatus(topicNotFound(name)).message,
      /^there is no topic "x.{1,600}; create it first, or check the spelling$/,
    );
  }
  const lines = "x\n".repeat(100_000);
  const { message, fields } = new QuireError("INVALID_FIELD", lines, {
    fields: [{ field: HUGE_TEXT, description: lines }],
  });
  assert.ok(JSON.stringify([message, fields]).length < 3_000);
});

test("a long message of ordinary lines stays whole", () => {
  const message = `topic ${"t".repeat(249)} has a problem; run the doctor\n`.repeat(20);
  assert.equal(new QuireError("INVALID_FIELD", message).message, message);
});
