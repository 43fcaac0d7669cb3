import assert from "node:assert/strict";
import { test } from "node:test";
import { TableRows } from "../../../src/client/table/table-rows.ts";

test("a key that is set and deleted repeatedly reuses its entry, and the entries of deleted keys do not accumulate", (context) => {
  const rows = new TableRows<number>("t", Number.POSITIVE_INFINITY, { onChange() {} });
  const set = (key: string): void =>
    rows.replace(key, 0, { value: 1, partition: 0, offset: 0, timestampMs: 0, bytes: 8, pass: 0, older: undefined });
  const deletedEntries = (keyOf: (round: number) => string): number => {
    const { mock } = context.mock.method(Map.prototype, "delete");
    for (let round = 0; round < 200; round++) {
      set(keyOf(round));
      rows.replace(keyOf(round), 0, undefined);
    }
    mock.restore();
    return mock.calls.filter(({ arguments: [key] }) => typeof key === "string").length;
  };
  for (let key = 0; key < 1_000; key++) set(`idle ${key}`);

  assert.equal(
    deletedEntries(() => "busy"),
    0,
  );
  assert.deepEqual([rows.size, [...rows.entries()].length, rows.visible("busy")], [1_000, 1_000, undefined]);

  set("busy");
  assert.ok(deletedEntries((round) => `brief ${round}`) > 180);
  assert.deepEqual([rows.size, [...rows.entries()].length, rows.visible("busy")?.value], [1_001, 1_001, 1]);
});
