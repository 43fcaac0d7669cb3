import assert from "node:assert/strict";
import { test } from "node:test";
import { defaultQueueSettings } from "../../../../src/base/queues/queue-settings.ts";
import { LimitAllocator } from "../../../../src/core/broker/queues/limit-allocator.ts";
import type { Demand } from "../../../../src/core/broker/queues/queues-port.ts";
import * as fc from "../../../support/fast-check.ts";
import { clusterWithTopic, Inbox } from "../../../testing/support.ts";

const settings = (change: object) => ({ ...defaultQueueSettings("jobs", "workers"), ...change });
let reports = 0;
const demand = (partition: number, change: Partial<Demand> = {}): Demand => ({
  partition,
  term: 1,
  report: ++reports,
  held: 0,
  running: 0,
  wanted: 100,
  priorities: 1,
  unusedStarts: 0,
  ...change,
});

test("a new allocator allocates nothing until every partition has said what it holds", () => {
  const allocator = new LimitAllocator(0);
  const limit = settings({ concurrencyMax: 10 });
  assert.equal(allocator.allocate(limit, 2, [demand(0)], 0)[0]?.running, 0);
  allocator.allocate(limit, 2, [demand(1, { held: 7, running: 7, wanted: 0 })], 1);
  assert.equal(allocator.allocate(limit, 2, [demand(0)], 2)[0]?.running, 3);
  assert.deepEqual(
    allocator.allocate(limit, 2, [demand(1, { term: 0 })], 3),
    [],
    "a former leader gets nothing, and frees nothing",
  );
  assert.equal(allocator.allocate(limit, 2, [demand(0, { held: 3 })], 4)[0]?.running, 3);
});

test("a report that arrives after a later one frees nothing", () => {
  const allocator = new LimitAllocator(0);
  const limit = settings({ concurrencyMax: 10 });
  const delayed = demand(0, { wanted: 0 });
  const [, allocation] = allocator.allocate(limit, 2, [demand(1, { wanted: 0 }), demand(0)], 0);
  assert.equal(allocation?.running, 10);

  allocator.allocate(limit, 2, [delayed], 1);

  assert.equal(allocator.allocate(limit, 2, [demand(1)], 2)[0]?.running, 0);
});

test("however reports come and answers get lost, the partitions never run more than the limit", async () => {
  const report = fc.record({
    partition: fc.nat(3),
    wanted: fc.nat(12),
    ended: fc.nat(5),
    priority: fc.nat(2),
    isLost: fc.boolean(),
  });
  await fc.assert(
    fc.property(fc.array(report, { maxLength: 100, size: "max" }), (reports) => {
      const allocator = new LimitAllocator(0);
      const running = [0, 0, 0, 0];
      reports.forEach(({ partition, wanted, ended, priority, isLost }, at) => {
        const left = Math.max(0, (running[partition] ?? 0) - ended);
        const asked = demand(partition, { held: left, running: left, wanted, priorities: 1 << priority });
        const [allocation] = allocator.allocate(settings({ concurrencyMax: 5 }), 4, [asked], at * 50);
        running[partition] = isLost ? left : Math.max(left, Math.min(allocation?.running ?? 0, left + wanted));
        assert.ok(running.reduce((sum, jobs) => sum + jobs) <= 5);
      });
    }),
    { seed: 1 },
  );
});

test("a limit below the number of partitions goes round, even to a lower priority", () => {
  const allocator = new LimitAllocator(0);
  const served = new Set<number>();
  for (let nowMs = 0; nowMs < 15_000; nowMs += 25) {
    const demands = [demand(0, { priorities: 1 << 9 }), demand(1), demand(2), demand(3)];
    for (const { partition, running } of allocator.allocate(settings({ concurrencyMax: 1 }), 4, demands, nowMs))
      if (running > 0) served.add(partition);
  }
  assert.equal(served.size, 4);
});

test("the rate is divided evenly, and what an idle hour has saved is a tenth of a second", () => {
  const allocator = new LimitAllocator(0);
  const starts = [0, 0, 0];
  for (let nowMs = 3_600_000; nowMs < 3_610_000; nowMs += 10) {
    const partition = (nowMs / 10) % 3;
    starts[partition] =
      (starts[partition] ?? 0) +
      (allocator.allocate(settings({ rateMax: 90 }), 3, [demand(partition)], nowMs)[0]?.starts ?? 0);
  }
  assert.ok(
    starts.every((count) => count >= 295 && count <= 315) && starts.reduce((sum, count) => sum + count) <= 910,
    String(starts),
  );
});

test("the starts of a lower priority go to all of its partitions", () => {
  const allocator = new LimitAllocator(0);
  const served = new Set<number>();
  for (let nowMs = 0; nowMs < 5_000; nowMs += 25) {
    const demands = [demand(0, { priorities: 1 << 9 }), demand(1), demand(2)];
    for (const { partition, starts } of allocator.allocate(settings({ rateMax: 10 }), 3, demands, nowMs))
      if (starts > 0) served.add(partition);
  }
  assert.equal(served.size, 3);
});

test("a limit of one job reaches each of seventeen partitions beside an urgent one", () => {
  const allocator = new LimitAllocator(0);
  const served = new Set<number>();
  for (let nowMs = 0; nowMs < 60_000; nowMs += 200) {
    const demands = Array.from({ length: 17 }, (_, partition) =>
      demand(partition, { priorities: partition === 0 ? 1 << 9 : 1 }),
    );
    for (const { partition, running } of allocator.allocate(settings({ concurrencyMax: 1 }), 17, demands, nowMs))
      if (running > 0) served.add(partition);
  }
  assert.equal(served.size, 17);
});

test("a test cluster that stops between two starts does not put off the next one", () => {
  const allocator = new LimitAllocator(0);
  const limit = settings({ rateMax: 1, ratePeriodMs: 2_048 });
  for (const nowMs of [0, 1_024]) allocator.allocate(limit, 1, [demand(0)], nowMs);
  assert.equal(allocator.pauseMs(limit), 1_024);
});

test("a new allocator continues a rate from the last start that any partition reports", () => {
  const allocator = new LimitAllocator(0);
  const limit = settings({ rateMax: 1, ratePeriodMs: 60_000 });
  const startsAt = (nowMs: number): number | undefined => allocator.allocate(limit, 2, [demand(0)], nowMs)[0]?.starts;
  assert.equal(startsAt(0), 0);
  allocator.allocate(limit, 2, [demand(1, { wanted: 0, sinceStartMs: 20_000 })], 0);
  assert.deepEqual([1, 39_999, 40_000, 40_001].map(startsAt), [0, 0, 1, 0]);
});

test("a restart of the controller and the leader lets no job begin before its rate allows", async (t) => {
  const { cluster, topic } = await clusterWithTopic(t, { brokers: 1 });
  await topic.sendAll([1, 2]);
  const inbox = new Inbox<number>();
  await topic.work("group", (value) => inbox.add(value), { limits: { rate: 1, ratePeriodMs: 3_600_000 } });
  await inbox.first(1);
  await cluster.clock.advance("1 minute");

  cluster.restart(1);
  await cluster.clock.advance("50 minutes");
  assert.deepEqual(inbox.values, [1]);
  await cluster.clock.advance("10 minutes");
  assert.deepEqual(inbox.values, [1, 2]);
});
