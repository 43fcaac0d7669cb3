import assert from "node:assert/strict";
import { test } from "node:test";
import { countOf, durationOf, sizeOf } from "../../../src/cli/options/unit-options.ts";

test("an ambiguous flag has the value that release 0.2.0 gave it, and a warning names that value", (context) => {
  const stderr = context.mock.method(console, "error", () => {});
  assert.deepEqual(
    [durationOf("lifetime", "6M"), sizeOf("size", "1.000"), countOf("rate", "10.000"), durationOf("lifetime", "6m")],
    [360_000, 1, 10, 360_000],
  );
  assert.deepEqual(
    stderr.mock.calls.map((call) => /^quire: warning: (.*), but is ambiguous; write/.exec(call.arguments[0])?.[1]),
    ["--lifetime 6M is read as 6 min", "--size 1.000 is read as 1 B", "--rate 10.000 is read as 10"],
  );
});

test("an ambiguous flag is refused if the wrong reading would delete data", () => {
  for (const parse of [
    () => durationOf("keep-within", "6M"),
    () => sizeOf("retention-size", "500.000"),
    () => countOf("keep", "1.000"),
  ]) {
    assert.throws(parse, /is ambiguous/);
  }
});
