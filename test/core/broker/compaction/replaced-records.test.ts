import assert from "node:assert/strict";
import { test } from "node:test";
import { ReplacedRecords } from "../../../../src/core/broker/compaction/replaced-records.ts";

test("only the offsets that were added within the range are replaced", () => {
  const from = 2 ** 40;
  const replaced = new ReplacedRecords(from, from + 20);
  for (const offset of [-1, from - 2 ** 32 + 1, from, from + 7, from + 8, from + 19, from + 20, from + 2 ** 32 + 2])
    replaced.add(offset);
  assert.deepEqual(
    Array.from({ length: 20 }, (_, at) => at).filter((at) => replaced.has(from + at)),
    [0, 7, 8, 19],
  );
});

test("a long range is covered only in part", () => {
  const replaced = new ReplacedRecords(10, 2 ** 40);
  assert.deepEqual(
    [replaced.covers(10, 10 + 2 ** 26), replaced.covers(9, 11), replaced.covers(10, 11 + 2 ** 26)],
    [true, false, false],
  );
});
