import assert from "node:assert/strict";
import { test } from "node:test";
import { countOf, durationOf, sizeOf } from "../../../src/cli/options/unit-options.ts";

test("an ambiguous flag is refused with its other spellings", () => {
  assert.throws(() => durationOf("lifetime", "6M"), /--lifetime 6M is ambiguous; write 6min for minutes, or 180d/);
  assert.throws(() => sizeOf("size", "1.000"), /--size 1.000 is ambiguous; write thousands without a point: 1000/);
  assert.throws(() => countOf("rate", "10.000"), /--rate 10.000 is ambiguous/);
  assert.deepEqual(
    [durationOf("lifetime", "6m"), sizeOf("size", "1,000"), countOf("rate", "10")],
    [360_000, 1_000, 10],
  );
});

test("an empty number is not 0, because it is usually an unset variable", () => {
  assert.deepEqual([countOf("count", ""), countOf("count", " "), countOf("count", "0")], [undefined, undefined, 0]);
});
