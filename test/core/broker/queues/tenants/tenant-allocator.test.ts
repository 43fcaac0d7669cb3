import assert from "node:assert/strict";
import { test } from "node:test";
import type { TenantLimits } from "../../../../../src/base/queues/tenant-limits.ts";
import {
  packRows,
  readRows,
  type TenantReport,
} from "../../../../../src/core/broker/queues/tenants/permit-messages.ts";
import { TenantAllocator } from "../../../../../src/core/broker/queues/tenants/tenant-allocator.ts";
import { mayReportStartsLate } from "../../../../../src/core/broker/queues/tenants/tenant-rates.ts";

const TENANT = 7;

function allocatorOf(partitions: number, limits: Partial<TenantLimits>) {
  const time = { ms: 0 };
  const allocator = new TenantAllocator(
    1,
    { concurrency: 0, rate: 0, ratePeriodMs: 1_000, ...limits },
    { monotonicMs: () => time.ms, wallMs: () => 0 },
  );
  /** Begins a session. The returned function sends a report, and returns its permits. */
  const leader = (partition: number, term = 1) => {
    let sequence = 0;
    const report = (
      claim?: Partial<Record<"running" | "wanted" | "priority" | "starts", number>>,
      changes: Partial<TenantReport> = {},
    ): number => {
      const { running = 0, wanted = 0, priority = 0, starts = 0 } = claim ?? {};
      const claims = packRows(claim === undefined ? [] : [TENANT, running, 0, wanted, priority, starts]);
      const head = {
        partition,
        term,
        session: 1,
        sequence: changes.sequence ?? sequence++,
        lender: 1,
        limits: allocator.signature,
      };
      let permits = 0;
      readRows(
        allocator.allocate(partitions, [{ ...head, isComplete: true, times: "", claims, ...changes }])[0]?.permits ??
          "",
        (next) => {
          assert.equal(next(), TENANT);
          permits += next();
        },
      );
      return permits;
    };
    report();
    return report;
  };
  return { time, allocator, leader };
}

test("a new allocator allocates nothing until every partition has reported, or 30 seconds have passed", () => {
  const { time, leader } = allocatorOf(3, { concurrency: 3 });
  const [first, second] = [leader(0), leader(1)];
  time.ms = 29_000;
  assert.deepEqual([first({ wanted: 9 }), second({ running: 2 }), first()], [0, 0, 0]);
  time.ms = 30_000;
  assert.equal(first(), 1);
});

test("the permits of a former leader count until the next one has reported everything", () => {
  const { leader } = allocatorOf(2, { concurrency: 1 });
  const [former, other] = [leader(0), leader(1)];
  other();
  assert.equal(former({ wanted: 1 }), 1);

  const next = leader(0, 2);
  former({});
  next(undefined, { isComplete: false });
  other(undefined, { isComplete: false });
  assert.equal(other({ wanted: 1 }), 0);
  next();
  assert.equal(other(), 1);
});

test("a repeated report gets the same answer, and counts once", () => {
  const report = allocatorOf(1, { rate: 100 }).leader(0);
  const claim = { wanted: 3, starts: 4 };
  assert.deepEqual([report(claim), report(claim, { sequence: 1 }), report({ wanted: 99 })], [3, 3, 6]);
});

test("a rate is reached although reports are late, and an idle tenant is forgotten", () => {
  for (const rate of [1, 7, 15, 1_000]) {
    const { time, allocator, leader } = allocatorOf(1, { rate });
    const report = leader(0);
    let total = 0;
    for (let starts = 0; time.ms < 10_000; time.ms += 23, total += starts) starts = report({ wanted: 1_000, starts });
    assert.ok(total >= 10 * rate && total <= 10.1 * rate, `${total} starts at a rate of ${rate}`);
    time.ms += 2_000;
    report({});
    report();
    assert.equal(allocator.size, 0);
  }
});

test("starts that are reported with the ends of their jobs neither exceed nor lower a fast rate", () => {
  const limits = { concurrency: 10, rate: 200, ratePeriodMs: 1_000 };
  assert.deepEqual(
    [{}, { rate: 0 }, { rate: 199 }, { concurrency: 0 }].map((other) => mayReportStartsLate({ ...limits, ...other })),
    [true, true, false, false],
  );
  for (const jobMs of [5, 50, 1_000]) {
    const { time, leader } = allocatorOf(1, limits);
    const report = leader(0);
    let total = 0;
    for (let starts = 0; time.ms < 10_000; time.ms += jobMs, total += starts) starts = report({ wanted: 99, starts });
    const expected = Math.min(2_000, (10 * 10_000) / jobMs);
    assert.ok(total >= expected && total <= expected + 20, `${total} starts of jobs that take ${jobMs} ms`);
  }
});

test("partitions take turns, and a lower priority gets one in sixteen", () => {
  const { leader } = allocatorOf(3, { concurrency: 1 });
  const parts = [5, 5, 0].map((priority, partition) => ({ priority, report: leader(partition), turns: 0 }));
  for (const { report, priority } of parts) report({ wanted: 1, priority, running: 1 });
  for (let turns = 0, round = 0; round < 1_000; round++) {
    for (const part of parts)
      if (part.report({ wanted: 1, priority: part.priority }) === 1 && turns++ < 160) part.turns += 1;
  }
  assert.deepEqual(
    parts.map(({ turns }) => turns),
    [75, 75, 10],
  );
});
