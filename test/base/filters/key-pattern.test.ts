import assert from "node:assert/strict";
import { test } from "node:test";
import { compileFilter } from "../../../src/base/filters/compile-filter.ts";
import type { Filter } from "../../../src/base/filters/filter.ts";
import * as fc from "../../support/fast-check.ts";
import { matches } from "./records.ts";

function naive([level, ...pattern]: readonly string[], key: readonly string[]): boolean {
  if (level === undefined) return key.length === 0;
  if (level === "#") return naive(pattern, key) || (key.length > 0 && naive([level, ...pattern], key.slice(1)));
  return (
    key.length > 0 &&
    (level === "*" || level === "+" || level.replace(/\\(.)/g, "$1") === key[0]) &&
    naive(pattern, key.slice(1))
  );
}

test("a pattern matches the same keys as a search that tries every division", async () => {
  const pattern = fc.array(fc.constantFrom("a", "a", "b", "*", "+", "#", "#", "", "\\*", "é+", ">", "\\>", "a>"), {
    minLength: 1,
    maxLength: 5,
  });
  const keys = fc.array(fc.array(fc.constantFrom("a", "a", "b", "ab", "", "*", "é+", ">", "a>"), { maxLength: 6 }), {
    minLength: 10,
  });
  const property = fc.property(pattern, keys, fc.constantFrom(".", "/"), (levels, all, separator) => {
    if (levels.at(-1) === ">")
      return assert.throws(() => compileFilter({ key: levels.join(separator), separator }), {
        reason: "INVALID_FIELD",
      });
    for (const key of all.map((parts) => parts.join(separator))) {
      assert.equal(
        matches({ key: levels.join(separator), separator }, key),
        naive(levels, key === "" ? [] : key.split(separator)),
        key,
      );
    }
  });
  await fc.assert(property, { numRuns: 300 });
});

test("the patterns of MQTT and AMQP work as they are written, and no pattern matches a record without a key", () => {
  const mqtt = { key: "a/+/#", separator: "/" };
  assert.deepEqual(
    ["a", "a/b", "a/b.c/d/e"].map((key) => matches(mqtt, key)),
    [false, true, true],
  );
  assert.deepEqual(
    ["a.b", "a.x.b", "a.x.b.y.b", "a.x.b.y"].map((key) => matches({ key: "a.*.#.b" }, key)),
    [false, true, true, false],
  );
  assert.deepEqual(
    [matches({ key: "#" }, undefined), matches({ key: "#" }, ""), matches({ key: "*" }, "")],
    [false, true, false],
  );
});

test("> is a character if it is escaped or not the whole last level", () => {
  assert.deepEqual(
    [matches({ key: "a.\\>" }, "a.>"), matches({ key: ">.a>" }, ">.a>"), matches({ key: "a.\\>" }, "a.b")],
    [true, true, false],
  );
});

test("the longest pattern counts every level", () => {
  const key = Array(30).fill("*").join(".");
  assert.deepEqual(
    [29, 30, 31].map((levels) => matches({ key }, Array(levels).fill("a").join("."))),
    [false, true, false],
  );
});

test("an invalid pattern is refused with its place and a remedy", () => {
  const refusals: [Filter, RegExp][] = [
    [{ key: "a.b*" }, /^filter.key "a.b\*" has \* within a level at character 4; .* write \\\* for/],
    [{ key: "a\\.b" }, /backslash that escapes nothing at character 2/],
    [
      { key: "eu.>" },
      /has > as its last level at character 4; write \*\.# for one or more levels, or \\> for the character$/,
    ],
    [{ key: ">", separator: "/" }, /write \*\/# for/],
    [{ key: "a.".repeat(30) }, /has 31 levels, and the limit is 30/],
    [{ key: "é".repeat(513) }, /is 1026 bytes, and the limit is 1024/],
    [{ key: "a\ud800" }, /half of a surrogate pair at character 2/],
    [{ key: "a", separator: "::" }, /^filter.separator "::" cannot separate/],
    [{ key: "a", separator: "#" }, /cannot separate/],
    [{ where: "a = 1", separator: "/" }, /no effect without a pattern/],
  ];
  for (const [filter, message] of refusals)
    assert.throws(() => compileFilter(filter), { reason: "INVALID_FIELD", message });
});
