import assert from "node:assert/strict";
import { test } from "node:test";
import type { Clock } from "../../../src/base/ports.ts";
import { Isolation } from "../../../src/client/queue/isolation.ts";

const STEP_MS = 50;

/** Returns the isolation of a process whose worker always has jobs. */
function busyProcess({ isQuiet }: { readonly isQuiet: boolean }) {
  const time = { nowMs: 0 };
  const isolation = new Isolation({ monotonicMs: () => time.nowMs } as Clock);
  isolation.add({ hasJobs: () => true, isQuiet: () => isQuiet, onChange() {} });
  return { time, isolation };
}

test("beside a job that never ends, a suspect pauses the process for a quarter of the time, and begins after about five minutes", () => {
  const { time, isolation } = busyProcess({ isQuiet: false });
  const lease = {};
  let reservedMs = 0;
  for (; !isolation.mayBegin && time.nowMs < 600_000; time.nowMs += STEP_MS) {
    if (isolation.hasWaitEnded) isolation.end(lease);
    isolation.reserve(lease);
    if (isolation.isReserved) reservedMs += STEP_MS;
  }
  assert.ok(time.nowMs > 240_000 && time.nowMs < 330_000, `it begins after ${time.nowMs} ms`);
  assert.ok(reservedMs < 0.3 * time.nowMs, `${reservedMs} ms are reserved`);
});

test("a suspect begins although it waits in a hundred other busy processes between two visits", () => {
  const { time, isolation } = busyProcess({ isQuiet: false });
  const lease = {};
  const visits = Array.from({ length: 10 }, () => {
    time.nowMs += 100 * 10_000;
    isolation.reserve(lease);
    time.nowMs += 10_000;
    const { mayBegin } = isolation;
    isolation.end(lease);
    return mayBegin;
  });
  assert.equal(visits.indexOf(true), 9);
});

test("short suspects without end leave most of the time to the other jobs", () => {
  const { time, isolation } = busyProcess({ isQuiet: true });
  let suspects = 0;
  while (time.nowMs < 40_000) {
    const lease = {};
    if (isolation.reserve(lease)) suspects += 1;
    isolation.begin();
    time.nowMs += STEP_MS;
    isolation.end(lease);
  }
  assert.equal(suspects * STEP_MS, 10_000);
});

test("waits of long ago do not lengthen the next one", () => {
  const { time, isolation } = busyProcess({ isQuiet: false });
  const lease = {};
  const endsAfterOneSecond = (pauseMs: number): boolean => {
    time.nowMs += pauseMs;
    isolation.reserve(lease);
    time.nowMs += 1_000;
    const { hasWaitEnded } = isolation;
    isolation.end(lease);
    return hasWaitEnded;
  };
  assert.deepEqual([0, 10_000, 86_400_000].map(endsAfterOneSecond), [true, false, true]);
});
