import assert from "node:assert/strict";
import { test } from "node:test";
import { systemRandom } from "../../../src/base/system-ports.ts";
import { Partitioner } from "../../../src/client/produce/partitioner.ts";
import * as fc from "../../support/fast-check.ts";

test("property: a key always has the same partition, and records without a key change theirs only after a full batch", async () => {
  await fc.assert(
    fc.property(fc.uint8Array(), fc.integer({ min: 1, max: 50 }), (key, partitions) => {
      const partitioner = new Partitioner(systemRandom, (partition) => partition % 3);
      const chosen = partitioner.choose(key, partitions);
      assert.ok(chosen >= 0 && chosen < partitions);
      assert.equal(partitioner.choose(key, partitions), chosen);
      const sticky = partitioner.choose(undefined, partitions);
      assert.equal(partitioner.choose(undefined, partitions), sticky);
      partitioner.add(999, partitions, 1_000, true);
      assert.equal(partitioner.choose(undefined, partitions), sticky);
      partitioner.add(1, partitions, 1_000, false);
      const next = partitioner.choose(undefined, partitions);
      assert.ok(next >= 0 && next < partitions);
      assert.equal(next === sticky, partitions === 1);
    }),
  );
});

test("a busy partition is left between two batches, and the next batch waits about as long as the last one", () => {
  let pending = 1;
  const partitioner = new Partitioner(systemRandom, () => pending);
  /** Adds a batch that is not full. Returns whether its partition is a new one, and its wait. */
  const batchAt = (nowMs: number): [boolean, number] => {
    const former = partitioner.choose(undefined, 6);
    const waitMs = partitioner.beginBatch(6, nowMs);
    const { sticky } = partitioner;
    partitioner.add(600, 6, 1_000, true);
    assert.equal(partitioner.sticky, sticky);
    return [sticky !== former, waitMs];
  };
  assert.deepEqual([0, 3, 6, 9, 100].flatMap(batchAt), [false, 0, false, 0, true, 3, false, 0, true, 5]);
  pending = 0;
  assert.deepEqual(batchAt(103), [true, 0]);
});

test("a partition whose batches pile up is left although its last one has room", () => {
  const partitioner = new Partitioner(systemRandom, () => 3);
  const sticky = partitioner.choose(undefined, 6);
  partitioner.add(1_000, 6, 1_000, true);
  assert.notEqual(partitioner.sticky, sticky);
});

test("of the records without keys, a slow partition gets fewer, and equally fast ones get equally many", () => {
  const sent = (drainedEach: readonly number[]): number[] => {
    const waiting = drainedEach.map(() => 0);
    const counts = drainedEach.map(() => 0);
    const partitioner = new Partitioner(systemRandom, (partition) => waiting[partition] ?? 0);
    for (let at = 0; at < 6_000; at++) {
      const chosen = partitioner.choose(undefined, drainedEach.length);
      counts[chosen] = (counts[chosen] ?? 0) + 1;
      waiting[chosen] = (waiting[chosen] ?? 0) + 1;
      partitioner.add(1, drainedEach.length, 1, false);
      if (at % 6 === 5)
        for (const [partition, drained] of drainedEach.entries())
          waiting[partition] = Math.max(0, (waiting[partition] ?? 0) - drained);
    }
    return counts;
  };
  for (const count of sent([1, 1, 1, 1, 1, 1]))
    assert.ok(count > 850 && count < 1_150, `${count} of 6,000 batches went to one of six`);
  const [slow = 0] = sent([0, 2, 2, 2, 2, 2]);
  // Both random choices are the slow partition in one of 25 cases.
  assert.ok(slow < 400, `${slow} of 6,000 batches went to the one that takes none`);
});
