import assert from "node:assert/strict";
import { test } from "node:test";
import { covers } from "../../../../../src/protocols/mqtt/model/names.ts";
import { findRows } from "../../../../../src/protocols/mqtt/state/retained/find-rows.ts";
import { keyOf, NameTable, nameOf, type Row } from "../../../../../src/protocols/mqtt/state/retained/name-table.ts";
import { retainedLimits } from "../../../../../src/protocols/mqtt/state/retained/retained-limits.ts";
import { World } from "../../../../simulation/kernel/world.ts";

const LEVELS = ["", "a", "a-", "a0", "ab", "b", "$s", " ", "é", "😀", "😁", "\n"];
const random = new World({ seed: 1 }).random("names");
const randomPath = (levels: readonly string[]): string =>
  Array.from({ length: 1 + random.below(4) }, () => levels[random.below(levels.length)]).join("/") || "/";
const rowOf = (name: string, n = 1): Row => ({
  key: keyOf(name),
  offset: n - 500,
  acceptedMs: 2e12 + n,
  expiresMs: n % 3,
  index: n,
  position: n % 200,
  bytes: n % 7,
});

function tableOf(names: readonly string[]): NameTable {
  const table = new NameTable();
  for (const name of names) table.replace(keyOf(name), rowOf(name));
  return table;
}

/** Returns the names of each page. */
function pagesOf(table: NameTable, filter: string, countMax = Number.POSITIVE_INFINITY): string[][] {
  const pages: string[][] = [];
  for (let after: string | undefined = ""; after !== undefined;) {
    let count = 0;
    const { rows, next } = findRows(table, { filter, after }, () => (count++ < countMax ? "take" : "stop"));
    pages.push(rows.map(({ key }) => nameOf(key)));
    after = next;
  }
  return pages;
}

test("a table behaves like a sorted map while it grows and shrinks, and a copy from a snapshot stays identical", () => {
  const model = new Map<string, Row>();
  const table = new NameTable();
  for (const removalsOfTen of [1, 5, 9]) {
    const copy = NameTable.decode(Buffer.concat(table.encode()));
    const known = [...model.keys()];
    for (let n = 0; n < 2_500; n++) {
      const row = random.below(10) < removalsOfTen ? undefined : rowOf(randomPath(LEVELS), n);
      const key = row?.key ?? known[random.below(known.length + 1)] ?? keyOf(randomPath(LEVELS));
      assert.deepEqual(
        [table.get(key), table.replace(key, row), copy.replace(key, row)],
        Array(3).fill(model.get(key)),
      );
      if (row === undefined) model.delete(key);
      else model.set(key, row);
    }
    const sorted = [...model.values()].sort((a, b) => (a.key < b.key ? -1 : 1));
    assert.deepEqual([table.size, ...table.from("")], [model.size, ...sorted]);
    assert.deepEqual(Buffer.concat(copy.encode()), Buffer.concat(table.encode()));
  }
  for (const key of model.keys()) table.replace(key, undefined);
  assert.deepEqual([table.size, table.bytes, table.encode().length], [0, 0, 1]);
});

test("the pages of a filter have exactly the names that it matches", () => {
  const table = tableOf(Array.from({ length: 1_500 }, () => randomPath(LEVELS)));
  const names = [...table.from("")].map(({ key }) => nameOf(key));
  const filters = Array.from(
    { length: 300 },
    () => randomPath([...LEVELS, ...Array(8).fill("+")]) + (random.below(3) === 0 ? "/#" : ""),
  );
  for (const filter of ["#", ...filters]) {
    const expected = names.filter((name) => covers(filter, name));
    assert.deepEqual(pagesOf(table, filter, 7).flat(), expected, JSON.stringify(filter));
  }
});

test("a search jumps over the names that cannot match, and otherwise ends its page after a limited number", () => {
  const table = tableOf([
    ...Array.from({ length: 3 * retainedLimits.sliceRows }, (_, n) => `a/${n % 2}/${n}`),
    "a/1/c",
    "a/b",
  ]);
  assert.deepEqual(pagesOf(table, "a/b/#"), [["a/b"]]);
  assert.deepEqual(pagesOf(table, "a/+/c"), [["a/1/c"]]);
  assert.deepEqual(pagesOf(table, "+/+"), [["a/b"]]);
  assert.deepEqual(pagesOf(table, "a/0"), [[]]);
  assert.deepEqual(pagesOf(table, "a/+/+/c"), [[], [], [], []]);
  assert.ok(table.bytes < 20 * table.size);
});
