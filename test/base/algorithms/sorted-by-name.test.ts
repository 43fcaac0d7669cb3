import assert from "node:assert/strict";
import { test } from "node:test";
import { SortedByName } from "../../../src/base/algorithms/sorted-by-name.ts";

test("the list equals the sorted table after any changes, and only a read visits the table", () => {
  const table = new Map<string, { name: string; step: number }>();
  let reads = 0;
  const get = (name: string) => {
    reads += 1;
    return table.get(name);
  };
  const list = new SortedByName({ all: () => table.values(), get });
  for (let step = 0; step < 2_000; step++) {
    const name = `t${(step * 7_919) % 61}`;
    if (step % 3 === 0) table.delete(name);
    else table.set(name, { name, step });
    const before = reads;
    list.changed(name);
    assert.equal(reads, before);
    if (step % 7 > 2 || step % 500 > 400) continue;
    assert.deepEqual(
      list.items,
      [...table.keys()].sort().map((key) => table.get(key)),
    );
    assert.equal(list.items, list.items);
  }
  assert.ok(reads > 0);
});
