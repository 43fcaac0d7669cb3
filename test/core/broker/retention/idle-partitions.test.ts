import assert from "node:assert/strict";
import { test } from "node:test";
import { silentLogger } from "../../../../src/base/ports.ts";
import { Scheduler } from "../../../../src/base/scheduler/scheduler.ts";
import { RetentionJob } from "../../../../src/core/broker/retention/retention-job.ts";
import type { Replica } from "../../../../src/core/replica/replica-ports.ts";
import { FakeClock } from "../../../support/fake-clock.ts";
import { FakeView } from "../../../support/fake-view.ts";
import { ReplicaList } from "../../../support/replica-list.ts";
import { wallTime } from "../../../support/wall-time.ts";

const HOUR_MS = 3_600_000;

/** Led partitions, each with one complete segment that expires in an hour and that nothing can delete. */
function given(count: number, { isQueue = false } = {}) {
  const [clock, view] = [new FakeClock(), new FakeView(1)];
  const counts = { visits: 0, expiries: 0 };
  const segments = [{ endOffset: 1, bytes: 1, endedMs: clock.wallMs() }];
  const log = { bytes: 1, endOffset: 1, segments: () => segments, isHeadOld: () => false, date: () => counts.visits++ };
  const topic = view.addTopic("orders", count);
  Object.assign(topic, { settings: { ...topic.settings, retentionMs: HOUR_MS } });
  const partitions = new Map(topic.assignments.map((partition) => [partition.replicaSetId, { topic, partition }]));
  view.partitionOf = (id) => partitions.get(id);
  const all = topic.assignments.map(
    ({ replicaSetId }) =>
      ({ replicaSetId, log, serving: true, logStartOffset: 0, highWatermark: 1 }) as unknown as Replica,
  );
  const replicas = new ReplicaList(all);
  const scheduler = new Scheduler(clock);
  const job = new RetentionJob({
    ...{ view, replicas, clock, time: wallTime(clock), logger: silentLogger, periodMs: HOUR_MS },
    ...{ isMetadataCurrent: () => true, isQueue: () => isQueue, debt: () => 0, completeSegment: async () => undefined },
    lane: scheduler.background("retention"),
    expire: async () => {
      counts.expiries += 1;
      return (all[0] as Replica).logStartOffset;
    },
  });
  job.stop();
  const run = async (afterMs = 10_000) => {
    clock.adjustWallClock(afterMs);
    Object.assign(counts, { visits: 0, expiries: 0 });
    await job.run();
    return { ...counts };
  };
  return { scheduler, replicas, first: all[0] as Replica, counts, run };
}

test("retention visits an idle partition only when it changes, or when something expires soon", async () => {
  const { replicas, first, run } = given(3);
  assert.equal((await run()).visits, 3);
  assert.equal((await run()).visits, 0);
  replicas.change(first);
  assert.equal((await run()).visits, 1);
  replicas.remove(first);
  assert.deepEqual(await run(HOUR_MS - 60_000), { visits: 2, expiries: 0 });
  assert.deepEqual(await run(31_000), { visits: 2, expiries: 2 }, "the expiry is not late");
  assert.equal((await run()).expiries, 2, "time alone can release the jobs that hold a segment");
});

test("an expired segment that messages hold is not examined again until its queue changes", async () => {
  const { replicas, first, run } = given(3, { isQueue: true });
  assert.equal((await run(2 * HOUR_MS)).expiries, 3);
  assert.equal((await run()).visits, 0);
  replicas.change(first);
  assert.equal((await run()).expiries, 1);
});

test("all segments are dated again after the clock was set back", async () => {
  const { run } = given(3);
  await run();
  assert.equal((await run(-HOUR_MS)).visits, 3);
});

test("retention yields among many partitions, and ends although a client always has work", async () => {
  const { scheduler, counts, run } = given(10_000);
  const client = scheduler.client("bulk", "1");
  const seen = new Set<number>();
  let isDone = false;
  const work = (): void => {
    seen.add(counts.visits);
    if (!isDone) void client.turn().then(work);
  };
  work();
  assert.equal((await run()).visits, 10_000);
  isDone = true;
  assert.ok(seen.size > 1_000, `the client ran between ${seen.size} steps`);
});
