import assert from "node:assert/strict";
import { test } from "node:test";
import { murmur2 } from "../../../../../src/base/algorithms/murmur2.ts";
import { highestOf, PriorityShare } from "../../../../../src/base/queues/priority-share.ts";
import { JobWaitlists } from "../../../../../src/core/broker/queues/dispatch/job-waitlists.ts";
import * as fc from "../../../../support/fast-check.ts";

const hashOf = (name: string): number => murmur2(Buffer.from(name));

/** Begins up to `count` jobs, the highest priority first, and returns their offsets. */
function begin(waitlists: JobWaitlists, count = Number.POSITIVE_INFINITY): number[] {
  const offsets: number[] = [];
  while (waitlists.ready > 0 && offsets.length < count) {
    const slot = waitlists.take(highestOf(waitlists.priorities), false);
    offsets.push(waitlists.slots.offsets[slot] as number);
    waitlists.begin(slot);
  }
  return offsets;
}

test("jobs leave in the order of their due times, and of their offsets within one time", async () => {
  await fc.assert(
    fc.property(fc.array(fc.integer({ min: 1, max: 20 }), { maxLength: 200, size: "max" }), (times) => {
      const waitlists = new JobWaitlists();
      times.forEach((dueMs, offset) => waitlists.add(offset, 0, 0, 0, dueMs));
      const sorted = times.map((dueMs, offset) => ({ dueMs, offset })).sort((a, b) => a.dueMs - b.dueMs);
      waitlists.admitDue(10, times.length);
      const early = begin(waitlists);
      waitlists.admitDue(20, times.length);
      assert.equal(early.length, times.filter((dueMs) => dueMs <= 10).length);
      assert.deepEqual(
        [...early, ...begin(waitlists)],
        sorted.map(({ offset }) => offset),
      );
    }),
    { seed: 1 },
  );
});

test("a key with a million jobs does not hold up one with a single job", () => {
  const waitlists = new JobWaitlists();
  for (let offset = 0; offset < 1_000_000; offset++) waitlists.add(offset, 0, 0, 7, 0);
  waitlists.add(1_000_000, 0, 0, hashOf("single"), 0);
  assert.ok(begin(waitlists, 1_000).includes(1_000_000));
});

test("the backlogs of twenty keys do not hold up a key with a single job", () => {
  const waitlists = new JobWaitlists();
  for (let offset = 0; offset <= 100_000; offset++)
    waitlists.add(offset, 0, 0, hashOf(`key-${Math.floor(offset / 5_000)}`), 0);
  assert.ok(begin(waitlists, 2_000).includes(100_000));
});

for (const tenants of [10, 50, 300, 1_000]) {
  test(`single jobs pass the evenly mixed backlogs of ${tenants} tenants`, () => {
    const waitlists = new JobWaitlists();
    const hashes = Array.from({ length: tenants }, (_, tenant) => hashOf(`tenant-${tenant}`));
    for (let offset = 0; offset < 100_000; offset++) waitlists.add(offset, 0, 0, hashes[offset % tenants] as number, 0);
    waitlists.add(100_000, 0, 0, hashOf("single-0"), 0);
    assert.ok(begin(waitlists, 8 * tenants).includes(100_000));
    for (let offset = 100_001; offset < 104_000; offset++) {
      waitlists.add(offset, 0, 0, hashOf(`single-${offset % 2_000}`), 0);
      assert.ok(begin(waitlists, 4).includes(offset), `job ${offset}`);
    }
  });
}

test("a single job passes mixed backlogs that follow a burst of many keys", () => {
  const waitlists = new JobWaitlists();
  for (let offset = 0; offset < 100_000; offset++)
    waitlists.add(offset, 0, 0, hashOf(`key-${offset < 5_000 ? offset : offset % 50}`), 0);
  waitlists.add(100_000, 0, 0, hashOf("single"), 0);
  assert.ok(begin(waitlists, 17_000).includes(100_000));
});

test("each of twenty backlogs gets its turns while many single jobs wait", () => {
  const waitlists = new JobWaitlists();
  for (let offset = 0; offset < 40_000; offset++)
    waitlists.add(offset, 0, 0, hashOf(`key-${offset < 20_000 ? Math.floor(offset / 1_000) : offset}`), 0);
  begin(waitlists, 2_000);
  const ofBacklogs = begin(waitlists, 5_000).filter((offset) => offset < 20_000);
  assert.equal(new Set(ofBacklogs.map((offset) => Math.floor(offset / 1_000))).size, 20);
});

test("a noisy tenant keeps about a tenth of the jobs while many others wait", () => {
  const waitlists = new JobWaitlists();
  for (let offset = 0; offset < 20_000; offset++)
    waitlists.add(offset, 0, 0, hashOf(offset < 10_000 ? "noisy" : `quiet-${offset}`), 0);
  const noisy = begin(waitlists, 5_000).filter((offset) => offset < 10_000).length;
  assert.ok(noisy > 450 && noisy < 600, `${noisy} of 5,000`);
});

test("a job waits for its key, whatever its priority, and a dropped job passes the key on", () => {
  const waitlists = new JobWaitlists();
  waitlists.keys.hold(5, 100);
  [0, 9, 0].forEach((priority, offset) => waitlists.add(offset, priority, 5, 5, 0));
  waitlists.add(3, 0, 6, 6, 0);
  assert.deepEqual(begin(waitlists), [3]);
  waitlists.keys.free(5, 100);
  assert.deepEqual(begin(waitlists), [0]);
  waitlists.keys.free(5, 0);
  waitlists.drop(waitlists.take(9, false));
  assert.deepEqual(begin(waitlists), [2]);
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
  const waitlists = new JobWaitlists();
  for (let key = 1; key < 200_000; key++) waitlists.add(key, 0, key, key, 0);
  assert.equal(waitlists.room, 1);
});

test("jobs with a history come first, and take turns with the others if they keep returning", () => {
  const waitlists = new JobWaitlists();
  for (let offset = 1; offset <= 100; offset++) waitlists.add(offset, 0, 0, 0, 0);
  waitlists.addTried(0, 0, 0, 0);
  const begun = Array.from({ length: 38 }, () => {
    const [offset] = begin(waitlists, 1);
    if (offset === 0) waitlists.addTried(0, 0, 0, 0);
    return offset;
  });
  assert.deepEqual(begun, [...new Array(32).fill(0), 1, 0, 2, 0, 3, 0]);
});

test("a job that is put back keeps its turn, with or without a history", () => {
  const waitlists = new JobWaitlists();
  for (let offset = 0; offset < 50; offset++) {
    waitlists.addTried(offset, 0, 0, 0);
    waitlists.add(100 + offset, 0, 0, 0, 0);
  }
  while (waitlists.ready > 0) {
    const slot = waitlists.take(0, false);
    const offset = waitlists.slots.offsets[slot];
    waitlists.putBack(slot);
    assert.deepEqual(begin(waitlists, 1), [offset]);
  }
});

test("retries make no tenant noisy", () => {
  const waitlists = new JobWaitlists();
  for (let offset = 0; offset < 100; offset++) waitlists.addTried(offset, 0, 0, 0);
  begin(waitlists);
  // This tenant would share its counter with the retries.
  waitlists.add(100, 0, 0, 0x7fff_0000, 0);
  waitlists.add(101, 0, 0, 1, 0);
  assert.deepEqual(begin(waitlists), [100, 101]);
});

test("extra jobs leave the look-ahead to the others", () => {
  const waitlists = new JobWaitlists();
  for (let offset = 0; offset < 2_000_000; offset++) waitlists.add(offset, 0, 0, 0, 0, true);
  assert.equal(waitlists.room, new JobWaitlists().room);
  begin(waitlists, 10);
  assert.equal(waitlists.slots.extras, waitlists.slots.size);
});
