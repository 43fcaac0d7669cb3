import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../../src/base/errors.ts";
import { JSON_BYTES_MIN, jsonEvents } from "../../../../src/tools/bench/workers/json-events.ts";
import { jsonPool, RecordValues, STAMP_BYTES, stampOf } from "../../../../src/tools/bench/workers/record-values.ts";
import { SendSchedule } from "../../../../src/tools/bench/workers/send-schedule.ts";
import { WorkerCounters } from "../../../../src/tools/bench/workers/worker-counters.ts";
import * as fc from "../../../support/fast-check.ts";

test("after a stall, every record of a fixed rate is due once, at its original time", async () => {
  const schedule = new SendSchedule(100, 500);
  assert.deepEqual([...schedule.takeDue(99)], []);
  assert.deepEqual(
    [...schedule.takeDue(104.5)],
    [
      { atMs: 102, records: 1 },
      { atMs: 104, records: 1 },
    ],
  );
  assert.deepEqual([...schedule.takeDue(104.5)], []);
  assert.deepEqual(
    [...schedule.takeDue(110)].map(({ atMs }) => atMs),
    [106, 108, 110],
  );
  const fast = new SendSchedule(0, 3_000);
  assert.deepEqual(
    [...fast.takeDue(2)],
    [
      { atMs: 1, records: 3 },
      { atMs: 2, records: 3 },
    ],
  );
  await fc.assert(
    fc.property(
      fc.integer({ min: 1, max: 200_000 }),
      fc.array(fc.double({ min: 0, max: 50, noNaN: true }), { maxLength: 20 }),
      (perSecond, steps) => {
        const paced = new SendSchedule(0, perSecond);
        let nowMs = 0;
        let count = 0;
        for (const step of steps) {
          nowMs += step;
          for (const { records } of paced.takeDue(nowMs)) count += records;
        }
        const exactly = (Math.floor(nowMs) * perSecond) / 1e3;
        assert.ok(Math.abs(count - Math.floor(exactly)) <= 1, `${count} of ${exactly}`);
      },
    ),
  );
});

test("values have the requested size, their timestamp or none, and different bytes", () => {
  for (const bytes of [STAMP_BYTES, 100, 1 << 20]) {
    const values = new RecordValues(bytes);
    const atMs = 123_456_789.25;
    assert.deepEqual([values.create(atMs).length, values.next().length], [bytes, bytes]);
    assert.deepEqual([stampOf(values.create(atMs)), stampOf(values.next()), stampOf(values.create(0))], [atMs, 0, 0]);
    assert.deepEqual([stampOf(values.next(atMs)), stampOf(values.next())], [atMs, 0]);
  }
  const values = new RecordValues(100);
  const seen = new Set(Array.from({ length: 500 }, () => values.next().toString("latin1")));
  assert.ok(seen.size > 450, `${seen.size} of 500 differ`);
  assert.equal(stampOf(Buffer.from("short")), 0);
});

test("a report contains new latencies only, and the longest pause of a partition, even if the pause has not ended", () => {
  const counters = new WorkerCounters();
  const nowMs = counters.report({ isRequested: true }).atMs;
  counters.acknowledged(0, nowMs - 1_000);
  counters.acknowledged(1, nowMs - 990);
  counters.acknowledged(0, nowMs - 900);
  counters.acknowledged(1, nowMs);
  counters.acknowledged(0, nowMs);
  counters.addLatency(10, 12.5);
  counters.addLatency(10, 13, 2);
  counters.addLatency(10, 14, 0);
  counters.add(3, 300);
  counters.addFailure(new QuireError("BUFFER_FULL", "full"), 2);
  counters.addFailure(new Error("other"));
  assert.deepEqual([...counters.report({ isRequested: false }).latenciesUs], [2_500, 3_000, 3_000]);
  const report = counters.report({ isRequested: true });
  assert.deepEqual([report.latenciesUs.length, report.records, report.bytes, report.failed], [0, 3, 300, 3]);
  assert.equal(report.firstFailure, "BUFFER_FULL: full");
  assert.equal(Math.round(report.longestPauseMs), 990);
  assert.ok(counters.report({ isRequested: true }).longestPauseMs < 900, "the pause was in the report before");
  counters.acknowledged(2, nowMs - 5_000);
  assert.ok(
    counters.report({ isRequested: true }).longestPauseMs >= 5_000,
    "the partition has acknowledged nothing since",
  );
});

test("JSON events have exactly the wanted size, and are the same in every run", () => {
  const [next, again] = [jsonEvents(), jsonEvents()];
  for (let bytes = JSON_BYTES_MIN; bytes < 700; bytes++) {
    const event = next(bytes);
    assert.deepEqual([Buffer.byteLength(event), typeof JSON.parse(event).type, event], [bytes, "string", again(bytes)]);
  }
});

test("JSON values do not repeat within a batch, and only timed ones have a timestamp", () => {
  const values = new RecordValues(200, jsonPool(200));

  assert.deepEqual([stampOf(values.next(12.5)), stampOf(values.next())], [12.5, 0]);
  assert.equal(new Set(Array.from({ length: 10_000 }, () => JSON.parse(values.next().toString()).id)).size, 10_000);
});
