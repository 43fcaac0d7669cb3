import assert from "node:assert/strict";
import { test } from "node:test";
import { JobWindow, TICK_MS, type WorkerTick } from "../../../src/client/queue/job-window.ts";

const IDLE: WorkerTick = { elapsedMs: TICK_MS, started: 0, ended: 0, buffered: 0, running: 0, isAwaited: false };

/**
 * Returns the jobs per tick of a worker that completes at once whatever arrives. Its brokers take `answerTicks` to
 * answer.
 */
function rateOf(concurrency: number, answerTicks: number): number {
  const window = new JobWindow(concurrency);
  let jobs = 0;
  for (let tick = 0; tick < 100; tick++) {
    jobs = Math.floor(window.room(0, 0) / answerTicks);
    window.tick({ ...IDLE, started: jobs, ended: jobs, isAwaited: true });
  }
  return jobs;
}

test("slow answers of the brokers do not keep a quick worker at its smallest window", () => {
  for (const concurrency of [100, 1_000, 100_000])
    assert.ok(rateOf(concurrency, 2.5) > 3_000, `with ${concurrency} slots`);
});

test("a worker whose slow jobs end together fetches none in advance", () => {
  const window = new JobWindow(50);
  for (const ended of [0, 50, 0, 0, 0, 50, 0]) {
    window.tick({ ...IDLE, ended, running: 50 - ended, isAwaited: true });
    assert.equal(window.room(50, 0), 0);
  }
});

test("the window shrinks again when no jobs wait, and is limited by the size of the jobs", () => {
  const window = new JobWindow(10);
  window.received(1, 1_024 * 1_024);
  for (let tick = 0; tick < 10; tick++) window.tick({ ...IDLE, started: 400, ended: 400, isAwaited: true });
  assert.equal(window.room(0, 0), 10 + 16);
  for (let tick = 0; tick < 10; tick++) window.tick(IDLE);
  assert.equal(window.room(0, 0), 10);
});
