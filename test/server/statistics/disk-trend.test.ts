import assert from "node:assert/strict";
import { test } from "node:test";
import { DiskTrend } from "../../../src/server/statistics/disk-trend.ts";

const MB = 1e6;
const GB = 1e9;
const HOUR_MS = 3_600_000;

/** Measures a disk every ten seconds for two hours. Returns the shortest forecast of the second hour in hours. */
function forecastHours(freeBytesAt: (second: number) => number): number | undefined {
  const trend = new DiskTrend();
  let shortestMs = Number.POSITIVE_INFINITY;
  for (let second = 0; second <= 7_200; second += 10) {
    const measured = { freeBytes: freeBytesAt(second), atMs: second * 1_000 };
    trend.add(measured.freeBytes, measured.atMs);
    if (second > 3_600)
      shortestMs = Math.min(shortestMs, trend.fullInMs({ ...measured, reserveBytes: GB }) ?? Number.POSITIVE_INFINITY);
  }
  return shortestMs === Number.POSITIVE_INFINITY ? undefined : shortestMs / HOUR_MS;
}

test("a disk that fills steadily is full when its free space ends", () => {
  assert.equal(forecastHours((second) => 101 * GB - 5 * MB * second)?.toFixed(2), (64 / 18).toFixed(2));
});

test("a disk does not fill if expired records free as much space as new ones take, in whole segments", () => {
  assert.equal(
    forecastHours((second) => 100 * GB - 50 * MB * (second % 500)),
    undefined,
  );
});

test("a disk that begins to fill after a quiet hour has the right forecast within 20 seconds", () => {
  const trend = new DiskTrend();
  for (let second = -3_600; second <= 20; second += 10)
    trend.add(12 * GB - 5 * MB * Math.max(0, second), second * 1_000);
  assert.equal(trend.fullInMs({ freeBytes: 11.9 * GB, reserveBytes: 0.5 * GB, atMs: 20_000 }), 38 * 60_000);
});

test("a single large file counts only as a part of the last hour", () => {
  assert.ok((forecastHours((second) => (second < 5_000 ? 101 * GB : 100 * GB)) ?? 0) > 0.25);
});
