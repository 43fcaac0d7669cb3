import assert from "node:assert/strict";
import { test } from "node:test";
import { AppendedJobs } from "./appended-jobs.ts";
import { NOW_MS, record, TIME } from "./test-group.ts";

test("a job must have the delay with which it was sent", () => {
  const sent = { sentMs: NOW_MS, priority: 0, delayMs: 5_000, deliverAtMs: 0, expiresMs: 0, jobId: "" };
  const isRight = (dueMs: number): boolean =>
    new AppendedJobs(TIME).add(record(0, { dueMs }), sent, NOW_MS) === undefined;

  assert.deepEqual([NOW_MS + 5_000, 0, NOW_MS + 1_000, NOW_MS + 9_000].map(isRight), [true, false, false, false]);
});

test("a record must be a duplicate within the time of its job id, and not afterwards", () => {
  const isRight = (isDuplicate: boolean, afterMs: number): boolean => {
    const jobs = new AppendedJobs(TIME);
    jobs.add(record(0, { jobId: "a", uniqueUntilMs: NOW_MS + 5_000 }), undefined, NOW_MS);
    return jobs.add(record(1, { jobId: "a", isDuplicate }), undefined, NOW_MS + afterMs) === undefined;
  };

  assert.deepEqual(
    [isRight(true, 1), isRight(false, 9_000), isRight(false, 1), isRight(true, 9_000)],
    [true, true, false, false],
  );
});

test("an occurrence must not be repeated, left out or early", () => {
  const schedule = { name: "tick", sinceMs: NOW_MS - 3_000, everyMs: 1_000 };
  const areRight = (...numbers: number[]): boolean => {
    const jobs = new AppendedJobs(TIME);
    return numbers.every(
      (number) => jobs.occurred({ scheduleId: 1, timeMs: schedule.sinceMs + number * 1_000 }, schedule) === undefined,
    );
  };

  assert.deepEqual(
    [areRight(1, 2, 3), areRight(1, 1), areRight(1, 3), areRight(1, 2, 3, 4)],
    [true, false, false, false],
  );
});
