import assert from "node:assert/strict";
import { test } from "node:test";
import { TimeHeap } from "../../../src/base/algorithms/time-heap.ts";

test("offsets leave the heap by time and then by offset, also after some were removed", () => {
  const timeOf = (offset: number): number => (offset * 389) % 100;
  const offsets = Array.from({ length: 1_000 }, (_, offset) => offset);
  const isKept = (offset: number): boolean => offset % 3 !== 0;
  const heap = new TimeHeap();
  for (const offset of offsets) heap.push(timeOf(offset), offset);
  heap.retain(isKept);
  assert.deepEqual(
    Array.from({ length: heap.size }, () => heap.pop()),
    offsets.filter(isKept).sort((a, b) => timeOf(a) - timeOf(b)),
  );
  assert.equal(heap.firstMs, Number.POSITIVE_INFINITY);
});
