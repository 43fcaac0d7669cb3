import assert from "node:assert/strict";
import { test } from "node:test";
import { Scheduler } from "../../../../src/base/scheduler/scheduler.ts";
import { type UnwrittenLog, WriteBehind } from "../../../../src/core/storage/journal/write-behind.ts";
import { FakeClock } from "../../../support/fake-clock.ts";

const limits = { bytesMax: 1_000, ageMsMax: 10_000 };
const FILE = 1;

/** Records which logs were asked, in order. */
class Asked {
  readonly clock = new FakeClock();
  readonly scheduler = new Scheduler(this.clock);
  /** Steps run at once, because the tests move the clock without turns of the event loop. */
  readonly lane = Object.assign(this.scheduler.background("write-behind"), { run: (step: () => void) => step() });
  readonly writeBehind = new WriteBehind(this.clock, this.lane, limits);
  areSmall = true;
  readonly keys: string[] = [];

  log(key: string): UnwrittenLog {
    return { key, staysSmall: this.areSmall, writeBehind: () => this.keys.push(key) };
  }

  add(key: string, bytes: number, file = FILE): void {
    this.writeBehind.add(this.log(key), file, bytes);
  }

  /** Returns the logs that were asked since the last call. */
  take(): string[] {
    return this.keys.splice(0);
  }
}

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
const letters = (count: number): string[] => Array.from({ length: count }, (_, i) => String.fromCharCode(97 + i));

test("no log is asked while the unwritten entries are few and new", () => {
  const asked = new Asked();
  asked.add("a", 600);
  asked.add("b", 400);
  asked.clock.advance(limits.ageMsMax / 2 - 1);
  assert.deepEqual(asked.take(), []);
});

test("above the limit, the logs that have waited longest are asked until the others are within it", () => {
  const asked = new Asked();
  for (const key of ["a", "b", "c"]) asked.add(key, 300);
  asked.add("a", 50);
  assert.deepEqual(asked.take(), []);
  asked.add("d", 400);
  assert.deepEqual(asked.take(), ["a"], "1,350 less 350 is the limit");
  asked.add("e", 900);
  assert.deepEqual(asked.take(), ["b", "c", "d"]);
});

test("entries that an asked log adds count as asked for, and the log is not asked twice", () => {
  const asked = new Asked();
  asked.add("a", 600);
  asked.add("b", 500);
  assert.deepEqual(asked.take(), ["a"]);
  asked.add("a", 5_000);
  assert.deepEqual(asked.take(), []);
  asked.writeBehind.done("a");
  asked.add("c", 500);
  assert.deepEqual(asked.take(), [], "1,000 are left");
  asked.add("c", 1);
  assert.deepEqual(asked.take(), ["b"]);
});

test("a log may be asked after half of the longest age, counted from its first unwritten entry", () => {
  const asked = new Asked();
  asked.add("a", 1);
  asked.clock.advance(3_000);
  asked.add("b", 1);
  asked.add("a", 1);
  asked.clock.advance(1_900);
  assert.deepEqual(asked.take(), []);
  asked.clock.advance(200);
  assert.deepEqual(asked.take(), ["a"]);
  asked.clock.advance(2_800);
  assert.deepEqual(asked.take(), []);
  asked.clock.advance(200);
  assert.deepEqual(asked.take(), ["b"]);
});

test("a thousand busy logs that began together are asked a few at a time, and none exceeds the longest age", () => {
  const asked = new Asked();
  const keys = Array.from({ length: 1_000 }, (_, i) => `log ${i}`);
  for (const key of keys) asked.add(key, 1);
  const since = new Map(keys.map((key) => [key, 0]));
  let most = 0;
  let longestMs = 0;
  for (let nowMs = 10; nowMs <= 60_000; nowMs += 10) {
    asked.clock.advance(10);
    let inThisTurn = 0;
    for (let keys = asked.take(); keys.length > 0; keys = asked.take()) {
      inThisTurn += keys.length;
      for (const key of keys) {
        longestMs = Math.max(longestMs, nowMs - (since.get(key) ?? 0));
        since.set(key, nowMs);
        asked.writeBehind.done(key);
        asked.add(key, 1 / 1_000);
      }
    }
    most = Math.max(most, inThisTurn);
  }
  assert.ok(most <= 25, `${most} at once`);
  assert.ok(longestMs <= limits.ageMsMax + 200, `${longestMs} ms`);
});

test("a log that is done and adds new entries waits after the others", () => {
  const asked = new Asked();
  asked.add("a", 1);
  asked.add("b", 1);
  asked.writeBehind.done("a");
  asked.clock.advance(4_000);
  asked.add("a", 1);
  asked.clock.advance(2_000);
  assert.deepEqual(asked.take(), ["b"]);
  asked.add("c", 2_000);
  assert.deepEqual(asked.take(), ["a", "c"]);
});

test("only the logs with entries in an old file are asked to clear it", () => {
  const asked = new Asked();
  asked.add("a", 1, 1);
  asked.add("b", 1, 2);
  asked.add("a", 1, 3);
  asked.add("c", 1, 3);
  asked.writeBehind.clear(1);
  assert.deepEqual(asked.take(), []);
  asked.writeBehind.clear(3);
  assert.deepEqual(asked.take(), ["a", "b"]);
});

test("two logs write to their files at a time, and the next one when one of them is done", async () => {
  const asked = new Asked();
  asked.areSmall = false;
  for (const key of letters(12)) asked.add(key, 1, 1);
  asked.writeBehind.clear(2);
  assert.deepEqual(asked.take(), ["a", "b"]);
  asked.writeBehind.done("b");
  await turn();
  assert.deepEqual(asked.take(), ["c"]);
  asked.writeBehind.done("l");
  await turn();
  assert.deepEqual(asked.take(), [], "this log was not asked");
  for (const key of ["a", "c"]) asked.writeBehind.done(key);
  await turn();
  assert.deepEqual(asked.take(), ["d", "e"]);
});

test("logs with files wait for other background work, unless the unwritten entries take twice their limit", () => {
  const asked = new Asked();
  asked.areSmall = false;
  void asked.scheduler.background("uploads").admit(2, () => new Promise(() => undefined));
  const keys = letters(12);
  for (const key of keys) asked.add(key, 160, 1);
  asked.writeBehind.clear(2);
  assert.deepEqual(asked.take(), []);
  asked.add("l", 80);
  assert.deepEqual(asked.take(), keys.slice(2, 8));
});

test("a log that is done while it waits for the scheduler is not asked", async () => {
  const asked = new Asked();
  asked.areSmall = false;
  const upload = asked.scheduler.background("uploads").admit(2, turn);
  for (const key of letters(4)) asked.add(key, 1, 1);
  asked.writeBehind.clear(2);
  asked.writeBehind.done("a");
  await upload;
  await turn();
  assert.deepEqual(asked.take(), ["b", "c"]);
});

for (const { bytes, count } of [
  { bytes: 1, count: 64 },
  { bytes: 32 * 1_024, count: 8 },
]) {
  test(`${count} small logs with ${bytes} unwritten bytes each share a write`, () => {
    const asked = new Asked();
    for (let log = 0; log < 100; log++) asked.add(`log ${log}`, bytes, 1);
    asked.writeBehind.clear(2);
    assert.equal(asked.take().length, count);
    asked.writeBehind.done("log 0");
    assert.deepEqual(asked.take(), [`log ${count}`]);
  });
}

test("a log may be reported as done twice, or without ever having been added", () => {
  const asked = new Asked();
  asked.add("a", 600);
  asked.add("b", 500);
  asked.writeBehind.done("a");
  asked.writeBehind.done("a");
  asked.writeBehind.done("z");
  asked.take();
  asked.add("c", 500);
  assert.deepEqual(asked.take(), []);
  asked.add("d", 1);
  assert.deepEqual(asked.take(), ["b"]);
});

test("there is no timer while no entry is unwritten, and none after closing", () => {
  const asked = new Asked();
  assert.equal(asked.clock.timers, 0);
  asked.add("a", 1);
  assert.equal(asked.clock.timers, 1);
  asked.writeBehind.done("a");
  asked.clock.advance(1_000);
  assert.equal(asked.clock.timers, 0);
  asked.add("a", 1);
  asked.add("b", 1);
  assert.equal(asked.clock.timers, 1);
  asked.writeBehind.close();
  assert.equal(asked.clock.timers, 0);
});
