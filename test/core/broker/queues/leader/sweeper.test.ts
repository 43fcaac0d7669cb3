import assert from "node:assert/strict";
import { test } from "node:test";
import { queueLimits } from "../../../../../src/base/limits.ts";
import { Sweeper } from "../../../../../src/core/broker/queues/leader/sweeper.ts";
import type { FakeClock } from "../../../../support/fake-clock.ts";
import { Partition } from "../state/partition.ts";
import { leaderOf, NOW_MS } from "./led-partition.ts";

test("job ids are swept although marked jobs are finished in every second", () => {
  const partition = new Partition();
  partition.step({ kind: "begin", group: 1, isOrdered: false, from: "earliest" });
  const sweeper = new Sweeper(leaderOf(partition).led);
  for (let offset = 0; offset < 10; offset++) {
    partition.append(1, [{ priority: 5, jobId: `job ${offset}`, uniqueUntilMs: 1 }]);
    partition.step({ kind: "cancel", group: 1, offsets: [offset] });
    sweeper.tick();
  }
  assert.deepEqual([partition.state.marks.offsets.size, partition.state.jobIds.size], [0, 0]);
});

test("a partition at its limit of job ids sweeps them although most are still needed", (t) => {
  const partition = new Partition();
  partition.step({ kind: "begin", group: 1, isOrdered: false, from: "earliest" });
  const jobs = Array.from({ length: 100 }, (_, position) => ({
    position,
    jobId: `job ${position}`,
    uniqueUntilMs: position < 10 ? NOW_MS : NOW_MS + 1,
  }));
  partition.append(jobs.length, jobs);
  partition.step({ kind: "drain", group: 1 });
  const { jobIds } = partition.state;
  const sweeper = new Sweeper(leaderOf(partition).led);
  sweeper.tick();
  assert.equal(jobIds.size, 100);

  // Hashing a million ids takes seconds.
  const size = t.mock.getter(jobIds, "size", () => queueLimits.jobIdsPerPartition);
  sweeper.tick();
  size.mock.restore();

  assert.equal(jobIds.size, 90);
});

test("the work of sweeping follows the finished jobs, even if these are scattered among many marks", () => {
  const count = 4_000;
  const partition = new Partition();
  partition.step({ kind: "begin", group: 1, isOrdered: false, from: "earliest" });
  partition.append(
    count,
    Array.from({ length: count }, (_, position) => ({ position, priority: 5 })),
  );
  const { led, written } = leaderOf(partition);
  const sweeper = new Sweeper(led);
  for (let second = 0; second < 100; second++) {
    partition.step({
      kind: "cancel",
      group: 1,
      offsets: Array.from({ length: count / 100 }, (_, at) => at * 100 + second),
    });
    sweeper.tick();
    (led.services.clock as FakeClock).advance(1_000);
  }
  assert.ok(written.length < 20, `${written.length} sweeps`);
  assert.equal(partition.state.marks.offsets.size, 0);
});

for (const [where, count, carried] of [
  ["of carried records", 1_000, 1_000],
  ["near a limit", 800_000, 0],
] as const) {
  test(`even a few scattered marks ${where} are swept`, () => {
    const partition = new Partition();
    partition.step({ kind: "begin", group: 1, isOrdered: false, from: "earliest" });
    const positions = Array.from({ length: 1_000 }, (_, position) => position);
    const jobs = positions.map((position) => ({ position, priority: 5 }));
    for (let added = 0; added < count; added += jobs.length) partition.append(jobs.length, jobs);
    if (carried > 0) partition.carry(0, carried, positions);
    partition.trim(carried);
    partition.step({ kind: "cancel", group: 1, offsets: [0, 999] });
    new Sweeper(leaderOf(partition).led).tick();
    assert.equal(partition.state.marks.offsets.size, count - 2);
  });
}
