import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { murmur2 } from "../../../../../src/base/algorithms/murmur2.js";
import { highestOf, PriorityShare } from "../../../../../src/base/queues/priority-share.js";
import { JobLanes } from "../../../../../src/core/broker/queues/dispatch/job-lanes.js";

const hashOf = (name: string): number => murmur2(Buffer.from(name));

/** Begins up to `count` jobs, the highest priority first, and returns their offsets. */
function begin(lanes: JobLanes, count = Number.POSITIVE_INFINITY): number[] {
  const offsets: number[] = [];
  while (lanes.ready > 0 && offsets.length < count) {
    const slot = lanes.take(highestOf(lanes.priorities), false);
    offsets.push(lanes.slots.offsets[slot] as number);
    lanes.begin(slot);
  }
  return offsets;
}

test("jobs leave in the order of their due times, and of their offsets within one time", () => {
  fc.assert(
    fc.property(fc.array(fc.integer({ min: 1, max: 20 }), { maxLength: 200, size: "max" }), (times) => {
      const lanes = new JobLanes();
      times.forEach((dueMs, offset) => lanes.add(offset, 0, 0, 0, dueMs));
      const sorted = times.map((dueMs, offset) => ({ dueMs, offset })).sort((a, b) => a.dueMs - b.dueMs);
      lanes.admitDue(10, times.length);
      const early = begin(lanes);
      lanes.admitDue(20, times.length);
      assert.equal(early.length, times.filter((dueMs) => dueMs <= 10).length);
      assert.deepEqual(
        [...early, ...begin(lanes)],
        sorted.map(({ offset }) => offset),
      );
    }),
    { seed: 1 },
  );
});

test("a key with a million jobs does not hold up one with a single job", () => {
  const lanes = new JobLanes();
  for (let offset = 0; offset < 1_000_000; offset++) lanes.add(offset, 0, 0, 7, 0);
  lanes.add(1_000_000, 0, 0, hashOf("single"), 0);
  assert.ok(begin(lanes, 1_000).includes(1_000_000));
});

test("the backlogs of twenty keys do not hold up a key with a single job", () => {
  const lanes = new JobLanes();
  for (let offset = 0; offset <= 100_000; offset++)
    lanes.add(offset, 0, 0, hashOf(`key-${Math.floor(offset / 5_000)}`), 0);
  assert.ok(begin(lanes, 2_000).includes(100_000));
});

for (const tenants of [10, 50, 300, 1_000]) {
  test(`single jobs pass the evenly mixed backlogs of ${tenants} tenants`, () => {
    const lanes = new JobLanes();
    const hashes = Array.from({ length: tenants }, (_, tenant) => hashOf(`tenant-${tenant}`));
    for (let offset = 0; offset < 100_000; offset++) lanes.add(offset, 0, 0, hashes[offset % tenants] as number, 0);
    lanes.add(100_000, 0, 0, hashOf("single-0"), 0);
    assert.ok(begin(lanes, 8 * tenants).includes(100_000));
    for (let offset = 100_001; offset < 104_000; offset++) {
      lanes.add(offset, 0, 0, hashOf(`single-${offset % 2_000}`), 0);
      assert.ok(begin(lanes, 4).includes(offset), `job ${offset}`);
    }
  });
}

test("a single job passes mixed backlogs that follow a burst of many keys", () => {
  const lanes = new JobLanes();
  for (let offset = 0; offset < 100_000; offset++)
    lanes.add(offset, 0, 0, hashOf(`key-${offset < 5_000 ? offset : offset % 50}`), 0);
  lanes.add(100_000, 0, 0, hashOf("single"), 0);
  assert.ok(begin(lanes, 17_000).includes(100_000));
});

test("each of twenty backlogs gets its turns while many single jobs wait", () => {
  const lanes = new JobLanes();
  for (let offset = 0; offset < 40_000; offset++)
    lanes.add(offset, 0, 0, hashOf(`key-${offset < 20_000 ? Math.floor(offset / 1_000) : offset}`), 0);
  begin(lanes, 2_000);
  const ofBacklogs = begin(lanes, 5_000).filter((offset) => offset < 20_000);
  assert.equal(new Set(ofBacklogs.map((offset) => Math.floor(offset / 1_000))).size, 20);
});

test("a noisy tenant keeps about a tenth of the jobs while many others wait", () => {
  const lanes = new JobLanes();
  for (let offset = 0; offset < 20_000; offset++)
    lanes.add(offset, 0, 0, hashOf(offset < 10_000 ? "noisy" : `quiet-${offset}`), 0);
  const noisy = begin(lanes, 5_000).filter((offset) => offset < 10_000).length;
  assert.ok(noisy > 450 && noisy < 600, `${noisy} of 5,000`);
});

test("a job waits for its key, whatever its priority, and a dropped job passes the key on", () => {
  const lanes = new JobLanes();
  lanes.keys.hold(5, 100);
  [0, 9, 0].forEach((priority, offset) => lanes.add(offset, priority, 5, 5, 0));
  lanes.add(3, 0, 6, 6, 0);
  assert.deepEqual(begin(lanes), [3]);
  lanes.keys.free(5, 100);
  assert.deepEqual(begin(lanes), [0]);
  lanes.keys.free(5, 0);
  lanes.drop(lanes.take(9, false));
  assert.deepEqual(begin(lanes), [2]);
});

test("the lower priorities get one job in sixteen, in turn", () => {
  const share = new PriorityShare();
  const priorities = (1 << 9) | (1 << 4) | (1 << 0);
  const served = new Map<number, number>();
  for (let count = 0; count < 320; count++) {
    const priority = share.choose(priorities);
    share.served(priorities, priority, 1);
    served.set(priority, (served.get(priority) ?? 0) + 1);
  }
  assert.deepEqual(
    [...served],
    [
      [9, 300],
      [4, 10],
      [0, 10],
    ],
  );
});

test("the look-ahead of an ordered group is full at 200,000 keys", () => {
  const lanes = new JobLanes();
  for (let key = 1; key < 200_000; key++) lanes.add(key, 0, key, key, 0);
  assert.equal(lanes.room, 1);
});

test("jobs with a history come first, and take turns with the others if they keep returning", () => {
  const lanes = new JobLanes();
  for (let offset = 1; offset <= 100; offset++) lanes.add(offset, 0, 0, 0, 0);
  lanes.addTried(0, 0, 0, 0);
  const begun = Array.from({ length: 38 }, () => {
    const [offset] = begin(lanes, 1);
    if (offset === 0) lanes.addTried(0, 0, 0, 0);
    return offset;
  });
  assert.deepEqual(begun, [...new Array(32).fill(0), 1, 0, 2, 0, 3, 0]);
});

test("a job that is put back keeps its turn, with or without a history", () => {
  const lanes = new JobLanes();
  for (let offset = 0; offset < 50; offset++) {
    lanes.addTried(offset, 0, 0, 0);
    lanes.add(100 + offset, 0, 0, 0, 0);
  }
  while (lanes.ready > 0) {
    const slot = lanes.take(0, false);
    const offset = lanes.slots.offsets[slot];
    lanes.putBack(slot);
    assert.deepEqual(begin(lanes, 1), [offset]);
  }
});

test("retries make no tenant noisy", () => {
  const lanes = new JobLanes();
  for (let offset = 0; offset < 100; offset++) lanes.addTried(offset, 0, 0, 0);
  begin(lanes);
  // This tenant would share its counter with the retries.
  lanes.add(100, 0, 0, 0x7fff_0000, 0);
  lanes.add(101, 0, 0, 1, 0);
  assert.deepEqual(begin(lanes), [100, 101]);
});

test("extra jobs leave the look-ahead to the others", () => {
  const lanes = new JobLanes();
  for (let offset = 0; offset < 2_000_000; offset++) lanes.add(offset, 0, 0, 0, 0, true);
  assert.equal(lanes.room, new JobLanes().room);
  begin(lanes, 10);
  assert.equal(lanes.slots.extras, lanes.slots.size);
});
