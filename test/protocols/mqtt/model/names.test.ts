import assert from "node:assert/strict";
import { test } from "node:test";
import { FilterTree } from "../../../../src/protocols/mqtt/model/filter-tree.ts";
import { covers, filterProblem, overlap, sizeProblem } from "../../../../src/protocols/mqtt/model/names.ts";

const textsOf = (levels: readonly string[], depth: number): string[] =>
  depth === 0
    ? []
    : [...levels, ...textsOf(levels, depth - 1).flatMap((text) => levels.map((level) => `${text}/${level}`))];

const NAMES = textsOf(["a", "x", "$s", ""], 4).filter((name) => name !== "");
const FILTERS = textsOf(["a", "$s", "", "+", "#"], 3).filter((filter) => filterProblem(filter) === undefined);

/** The standard's rules as a regular expression. */
function namesOf(filter: string): Set<string> {
  const pattern = filter.replaceAll("$", "\\$").replaceAll("+", "[^/]*").replace("/#", "(/.*)?").replace("#", ".*");
  const expression = new RegExp(`^${/^[+#]/.test(filter) ? "(?!\\$)" : ""}${pattern}$`);
  return new Set(NAMES.filter((name) => expression.test(name)));
}

const MATCHED = FILTERS.map((filter) => [filter, namesOf(filter)] as const);

test("the tree and `covers` find exactly the matching filters, also after deletions", () => {
  const tree = new FilterTree<string>();
  for (const filter of FILTERS) tree.set(filter, filter);
  for (let left = MATCHED; left.length > 0; left = left.filter((_, at) => at % 3 === 1)) {
    for (const name of NAMES) {
      const expected = left.filter(([, names]) => names.has(name)).map(([filter]) => filter);
      assert.deepEqual(
        left.map(([filter]) => filter).filter((filter) => covers(filter, name)),
        expected,
        name,
      );
      assert.deepEqual(tree.match(name).sort(), expected.sort(), name);
    }
    for (const [at, [filter]] of left.entries()) if (at % 3 !== 1) tree.delete(filter);
  }
  assert.ok(tree.isEmpty);
});

test("a filter covers only filters whose names it has, and overlaps each one with a common name", () => {
  for (const [outer, outerNames] of MATCHED) {
    for (const [inner, innerNames] of MATCHED) {
      const common = [...innerNames].filter((name) => outerNames.has(name)).length;
      if (covers(outer, inner)) assert.equal(common, innerNames.size, `${outer} covers ${inner}`);
      if (common > 0) assert.ok(overlap(outer, inner), `${outer} overlaps ${inner}`);
    }
  }
  assert.deepEqual(
    [covers("a/#", "a/+/b"), covers("a/+", "a/#"), overlap("a/+", "a"), overlap("#", "$s/a")],
    [true, false, false, false],
  );
});

test("malformed and oversized filters have a problem", () => {
  for (const filter of [
    "",
    "a#",
    "a/#/b",
    "+a",
    "a+",
    "#\n",
    "a\0",
    "$share/g",
    "$share//a",
    "$share/g/",
    "$share/+/a",
  ])
    assert.ok(filterProblem(filter), filter);
  assert.equal(filterProblem("$share/g/#"), undefined);
  assert.deepEqual(["/".repeat(63), "/".repeat(64), "é".repeat(2_049)].map(sizeProblem), [
    undefined,
    "has 65 levels; the limit is 64",
    "has 4098 bytes; the limit is 4096",
  ]);
});
