import assert from "node:assert/strict";
import { test } from "node:test";
import { jsonTextWith } from "../../../src/cli/output/json-text-with.ts";
import { jsonText } from "../../../src/cli/output/print.ts";
import * as fc from "../../support/fast-check.ts";

test("stored JSON is laid out like any other value, whatever its own layout", async () => {
  const values = fc.jsonValue({ maxDepth: 5, stringUnit: "binary" });
  await fc.assert(
    fc.property(values, fc.constantFrom(0, 1), (result, indent) => {
      const fields = { inner: { result: null }, result: 0, last: '\n  "result": null' };
      assert.equal(
        jsonTextWith(fields, "result", JSON.stringify(result, null, indent)),
        jsonText({ ...fields, result }, 2),
      );
    }),
    { examples: [[["$&", '\\"{ ]', "\u009b", {}, []], 1]] },
  );
});

test("stored numbers keep their digits", () => {
  for (const number of ["9007199254740993", "-12345678901234567890", "0.10000000000000000001", "1e999"])
    assert.equal(jsonTextWith({}, "result", ` ${number}\n`), `{\n  "result": ${number}\n}`);
});

test("the output of deeply nested JSON grows in proportion to it", () => {
  const nested = "[".repeat(5_000) + "]".repeat(5_000);
  assert.ok(jsonTextWith({}, "result", nested).length < 200 * nested.length);
});
