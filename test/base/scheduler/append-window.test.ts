import assert from "node:assert/strict";
import { test } from "node:test";
import { AppendPlace } from "../../../src/base/scheduler/append-place.ts";
import { type ClientLane, Scheduler } from "../../../src/base/scheduler/scheduler.ts";
import { FakeClock } from "../../support/fake-clock.ts";

/** Appends pass one server that needs `costMs` for each, and then a link. */
function scene(path: { costMs: number; linkMs: number }, idleShare = 1) {
  const clock = Object.assign(new FakeClock(0), { idleMs: (): number => idleShare * clock.monotonicMs() });
  let freeMs = 0;
  /** Keeps `partitions` appends waiting or in progress. Returns the durations of those that have ended. */
  const load = (lane: ClientLane, partitions: number): number[] => {
    const tookMs: number[] = [];
    const append = (): void => {
      const askedMs = clock.monotonicMs();
      lane.append((end) => {
        freeMs = Math.max(freeMs, clock.monotonicMs()) + path.costMs;
        clock.after(freeMs + path.linkMs - clock.monotonicMs(), () => {
          tookMs.push(clock.monotonicMs() - askedMs);
          end(true);
          append();
        });
      }, false);
    };
    for (let left = partitions; left > 0; left--) append();
    return tookMs;
  };
  return { clock, scheduler: new Scheduler(clock), load };
}

test("a busy CPU stays fully used, and a bystander waits for a small part of a heavy client's appends", () => {
  const { clock, scheduler, load } = scene({ costMs: 0.25, linkMs: 2 });
  const heavy = load(scheduler.client("ann", "1"), 2_000);
  const bystander = load(scheduler.client("ann", "2"), 1);
  clock.advance(1_000);
  assert.ok(heavy.length > 3_800, `${heavy.length} of 4,000 possible appends`);
  assert.ok(Math.max(...bystander) < 75, `${Math.max(...bystander)} ms instead of 500`);
});

test("on a slow link, the window grows until all partitions overlap", () => {
  const { clock, scheduler, load } = scene({ costMs: 0.02, linkMs: 100 });
  const heavy = load(scheduler.client("ann", "1"), 500);
  clock.advance(1_000);
  heavy.length = 0;
  clock.advance(1_000);
  assert.ok(heavy.length > 4_750, `${heavy.length} of 5,000 possible appends`);
});

test("appends that are slow because this broker's CPU is busy do not pass for a slow link", () => {
  const longestWaitMs = (idleShare: number): number => {
    const { clock, scheduler, load } = scene({ costMs: 8, linkMs: 2 }, idleShare);
    load(scheduler.client("ann", "1"), 2_000);
    const bystander = load(scheduler.client("bob", "2"), 1);
    clock.advance(30_000);
    return Math.max(...bystander);
  };
  assert.equal(longestWaitMs(0.1), 17 * 8 + 2, "only the smallest window is ahead of the bystander");
  assert.ok(longestWaitMs(1) > 250);
});

test("the window shrinks again when a slow start is over, although the load never pauses", () => {
  const path = { costMs: 1, linkMs: 200 };
  const { clock, scheduler, load } = scene(path);
  load(scheduler.client("ann", "1"), 2_000);
  const bystander = load(scheduler.client("bob", "2"), 1);
  clock.advance(2_000);
  path.linkMs = 2;
  clock.advance(11_000);
  assert.ok(Number(bystander.at(-1)) < 200, `${bystander.at(-1)} ms`);
});

test("many light connections do not starve another user", () => {
  const { clock, scheduler, load } = scene({ costMs: 0.5, linkMs: 2 });
  const many = Array.from({ length: 500 }, (_, at) => load(scheduler.client("ann", `${at}`), 1));
  const one = load(scheduler.client("bob", "500"), 500);
  clock.advance(2_000);
  assert.ok(one.length > 0.6 * many.flat().length, `${one.length} and ${many.flat().length}`);
});

test("a stuck partition holds one place, and many of them only for a moment", () => {
  const { clock, scheduler, load } = scene({ costMs: 0, linkMs: 10 });
  const lane = scheduler.client("ann", "1");
  const stuck = new AppendPlace(() => {});
  for (let left = 100; left > 0; left--) stuck.ask(lane);
  const others = load(lane, 15);
  clock.advance(10);
  assert.equal(others.length, 15);
  for (let left = 32; left > 0; left--) new AppendPlace(() => {}).ask(lane);
  clock.advance(700);
  others.length = 0;
  clock.advance(10);
  assert.equal(others.length, 15);
});

test("a client must wait when 1,024 of its partitions do, or one whose append has begun", async () => {
  const scheduler = new Scheduler(new FakeClock());
  const [many, large] = [scheduler.client("ann", "1"), scheduler.client("bob", "2")];
  const ends: ((isWritten: boolean) => void)[] = [];
  const append = (lane: ClientLane, count: number, hasBegun: boolean): void => {
    for (let left = count; left > 0; left--) lane.append((end) => ends.push(end), hasBegun);
  };
  append(many, 16 + 1_023, false);
  append(large, 4, true);
  assert.deepEqual([many.appendBacklog(), large.appendBacklog()], [undefined, undefined]);
  append(many, 1, false);
  append(large, 1, true);
  const backlogs = [many.appendBacklog() ?? assert.fail(), large.appendBacklog() ?? assert.fail()];
  for (const end of ends.splice(0)) end(false);
  await Promise.all(backlogs);
});

test("a window that has grown keeps its size through a short pause, and begins small after a long one", () => {
  const clock = new FakeClock(0);
  const lane = new Scheduler(clock).client("ann", "1");
  /** Writes to 500 partitions over a slow link. Returns the number of appends that began at once. */
  const burst = (): number => {
    let begun = 0;
    for (let left = 500; left > 0; left--) {
      lane.append((end) => {
        begun += 1;
        clock.after(100, () => end(true));
      }, false);
    }
    const atOnce = begun;
    clock.advance(2_000);
    assert.equal(begun, 500);
    return atOnce;
  };
  assert.equal(burst(), 16);
  assert.ok(burst() > 100);
  clock.advance(5_000);
  assert.equal(burst(), 16);
});
