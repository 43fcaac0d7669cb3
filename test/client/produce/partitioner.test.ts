import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { systemRandom } from "../../../src/base/system-ports.js";
import { Partitioner, STICKY_MS_MIN } from "../../../src/client/produce/partitioner.js";

test("property: a key always has the same partition, and records without a key change theirs only after a full batch", () => {
  fc.assert(
    fc.property(fc.uint8Array(), fc.integer({ min: 1, max: 50 }), (key, partitions) => {
      const partitioner = new Partitioner(systemRandom, (partition) => partition % 3);
      const chosen = partitioner.choose(key, partitions);
      assert.ok(chosen >= 0 && chosen < partitions);
      assert.equal(partitioner.choose(key, partitions), chosen);
      const sticky = partitioner.choose(undefined, partitions);
      assert.equal(partitioner.choose(undefined, partitions), sticky);
      partitioner.add(999, partitions, { batchBytes: 1_000, sentMs: 0 }, false);
      assert.equal(partitioner.choose(undefined, partitions), sticky);
      partitioner.add(1, partitions, { batchBytes: 1_000, sentMs: 0 }, false);
      const next = partitioner.choose(undefined, partitions);
      assert.ok(next >= 0 && next < partitions);
      assert.equal(next === sticky, partitions === 1);
    }),
  );
});

test("a partition that keeps up gets more than the bytes of one batch, but only for a short time", () => {
  const partitioner = new Partitioner(systemRandom, () => 0);
  for (const beginMs of [500, 2_000]) {
    const sticky = partitioner.choose(undefined, 6);
    const stays = [0, 1, STICKY_MS_MIN - 1, STICKY_MS_MIN].map((laterMs) => {
      partitioner.add(600, 6, { batchBytes: 1_000, sentMs: beginMs + laterMs }, true);
      return partitioner.sticky === sticky;
    });
    assert.deepEqual(stays, [true, true, true, false]);
  }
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
      partitioner.add(1, drainedEach.length, { batchBytes: 1, sentMs: at }, false);
      if (at % 6 === 5) for (const [partition, drained] of drainedEach.entries()) waiting[partition] = Math.max(0, (waiting[partition] ?? 0) - drained);
    }
    return counts;
  };
  for (const count of sent([1, 1, 1, 1, 1, 1])) assert.ok(count > 850 && count < 1_150, `${count} of 6,000 batches went to one of six`);
  const [slow = 0] = sent([0, 2, 2, 2, 2, 2]);
  // Both random choices are the slow partition in one of 25 cases.
  assert.ok(slow < 400, `${slow} of 6,000 batches went to the one that takes none`);
});
