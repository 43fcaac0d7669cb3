import assert from "node:assert/strict";
import { test } from "node:test";
import { filterOf } from "../../../src/cli/options/filter-options.ts";

const NONE = { key: undefined, "level-separator": undefined, where: undefined };

test("the flags become a filter, and errors name the flag", () => {
  assert.deepEqual(filterOf(NONE), {});
  assert.deepEqual(filterOf({ key: "a/#", "level-separator": "/", where: "b = 1" }), {
    filter: { key: "a/#", separator: "/", where: "b = 1" },
  });
  assert.throws(() => filterOf({ ...NONE, where: "b = c" }), {
    message: /^--where "b = c" has an unexpected "c" at character 5/,
  });
  assert.throws(() => filterOf({ ...NONE, "level-separator": "/" }), {
    message: /^--level-separator "\/" has no effect/,
  });
  assert.throws(() => filterOf({ ...NONE, key: "" }), { message: /^--key is empty/ });
});
