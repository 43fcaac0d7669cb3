import assert from "node:assert/strict";
import { test } from "node:test";
import { Machine } from "../../../src/testing/kernel/machine.ts";
import type { SimProcess } from "../../../src/testing/kernel/sim-process.ts";
import { World } from "./world.ts";

function begin(): { world: World; machine: Machine; process: SimProcess } {
  const world = new World({ seed: 11 });
  const machine = new Machine({ world, name: "b1" });
  return { world, machine, process: machine.start() };
}

test("timers fire less than a millisecond late and never early; delays are integers of at least 1 ms, as in Node", async () => {
  const { world, process } = begin();
  const ends: number[] = [];
  const delays = [0, 0.4, 1, 7.9, 50, 2 ** 31, Number.POSITIVE_INFINITY];
  for (const [at, delayMs] of delays.entries()) {
    process.clock.after(delayMs, () => {
      ends[at] = world.nowMs;
    });
  }
  await world.run(100);
  for (const [at, least] of [1, 1, 1, 7, 50, 1, 1].entries()) {
    const late = (ends[at] ?? Number.NaN) - least;
    assert.ok(late >= 0 && late < 1, `the timer of ${delays[at]} ms ended ${late} ms late`);
  }
});

test("a periodic timer fires until it is cancelled, also by its own callback", async () => {
  const { world, process } = begin();
  let count = 0;
  const timer = process.clock.every(10, () => {
    count += 1;
    if (count === 3) timer.cancel();
  });
  const other = process.clock.every(10, () => assert.fail("it was cancelled"));
  other.cancel();
  await world.run(200);
  assert.equal(count, 3);
});

test("timers follow a clock that runs fast or slow, and never fire early by that clock", async () => {
  const { world, machine, process } = begin();
  const startMs = process.clock.monotonicMs();
  machine.setRate(2);
  const ends: number[] = [];
  process.clock.after(100, () => ends.push(world.nowMs));
  await world.run(60);
  assert.ok((ends[0] ?? 0) >= 50 && (ends[0] ?? 0) < 51, `${ends[0]}`);
  assert.equal(Math.round(process.clock.monotonicMs() - startMs), 120);
  process.clock.after(100, () => ends.push(process.clock.monotonicMs() - startMs));
  await world.run(70);
  machine.setRate(0.5);
  await world.run(1_000);
  assert.ok((ends[1] ?? 0) >= 220 - 1e-6 && (ends[1] ?? 0) < 222, `${ends[1]}`);
});

test("the wall clock can jump forward and back without changing the monotonic clock", async () => {
  const { world, machine, process } = begin();
  await world.run(1_000);
  const [wall, monotonic] = [process.clock.wallMs(), process.clock.monotonicMs()];
  assert.ok(Number.isInteger(wall) && Math.abs(wall - 1_700_000_001_000) <= 51);
  assert.equal(Math.round(monotonic), 1_000);
  machine.adjustWallClock(-60_000);
  assert.deepEqual([process.clock.wallMs() - wall, process.clock.monotonicMs()], [-60_000, monotonic]);
  await world.run(2_000);
  assert.equal(machine.start().clock.monotonicMs(), 0);
});

test("`soon` runs a callback at the same time, after all events that are already due", async () => {
  const { world, process } = begin();
  const seen: string[] = [];
  world.after(5, "first", () => {
    process.clock.soon(() => seen.push(`soon at ${world.nowMs}`));
    void Promise.resolve().then(() => seen.push("promise"));
  });
  world.after(5, "second", () => seen.push("second"));
  await world.run(10);
  assert.deepEqual(seen, ["promise", "second", "soon at 5"]);
});

test("a paused process receives its events when it resumes: once, in order, before newer ones", async () => {
  const { world, process } = begin();
  const seen: string[] = [];
  const beats: number[] = [];
  process.clock.every(10, () => beats.push(world.nowMs));
  process.pause();
  for (let i = 0; i < 4; i++)
    world.after(20 + i, "message", () =>
      process.deliver(() => void Promise.resolve().then(() => seen.push(`delayed ${i}`))),
    );
  const timer = process.clock.after(30, () => assert.fail("an earlier event cancels this timer"));
  world.after(25, "message", () => process.deliver(() => timer.cancel()));
  world.after(100, "resume", () => process.resume());
  world.after(100, "message", () => process.deliver(() => seen.push("newer")));
  await world.run(99);
  assert.deepEqual([seen, beats], [[], []]);
  await world.run(105);
  assert.deepEqual([seen, beats], [["delayed 0", "delayed 1", "delayed 2", "delayed 3", "newer"], [100]]);
});

test("a process that is paused again while it catches up keeps the remaining events", async () => {
  const { world, process } = begin();
  const seen: number[] = [];
  process.pause();
  for (let i = 0; i < 3; i++) {
    process.deliver(() => {
      seen.push(i);
      if (i === 1) process.pause();
    });
  }
  process.resume();
  await world.run(10);
  assert.deepEqual(seen, [0, 1]);
  process.resume();
  await world.run(20);
  assert.deepEqual(seen, [0, 1, 2]);
});

test("a dead process receives no events, has no effects and no timers, and its listeners are called once", async () => {
  const { world, machine, process } = begin();
  const deaths: string[] = [];
  process.onDeath((death) => deaths.push(death));
  process.clock.after(5, () => assert.fail("a dead process has no timers"));
  process.clock.every(5, () => assert.fail("a dead process has no timers"));
  process.clock.soon(() => assert.fail("a dead process has no events"));
  process.pause();
  process.deliver(() => assert.fail("a dead process loses its delayed events"));
  process.die();
  process.die();
  process.resume();
  process.clock.after(1, () => assert.fail("a dead process sets no timers"));
  process.clock.soon(() => assert.fail("a dead process sets no timers"));
  process.performEffect(() => assert.fail("nothing leaves a dead process"));
  process.deliver(() => assert.fail("nothing enters a dead process"));
  process.handleUncaught(new Error("errors of a dead process are ignored"));
  await world.run(50);
  assert.deepEqual([deaths, process.isAlive, machine.processes], [["kill"], false, []]);
});

test("`dieAtEffect` kills a process just before or just after the start of that effect", async () => {
  const begun = new Set<number>();
  for (let seed = 0; seed < 20; seed++) {
    const world = new World({ seed });
    const process = new Machine({ world, name: "b1" }).start();
    process.dieAtEffect(3);
    let effects = 0;
    for (let i = 0; i < 5; i++) process.performEffect(() => effects++);
    assert.equal(process.isAlive, false);
    begun.add(effects);
  }
  assert.deepEqual([...begun].sort(), [2, 3]);
});

test("a power loss kills all processes of the machine, then calls its listeners, and changes the boot id", async () => {
  const { machine, process } = begin();
  const [boot, other, calls] = [machine.bootId, machine.start(), [] as string[]];
  for (const each of [process, other]) each.onDeath((death) => calls.push(`${each.pid} ${death}`));
  machine.onPowerLoss(() => calls.push("disk"));
  machine.losePower();
  assert.deepEqual(calls, ["1 power", "2 power", "disk"]);
  assert.notEqual(machine.bootId, boot);
  assert.equal(machine.start().pid, 3);
});

test("an uncaught error goes to its process, and fails the run unless the process has a handler", async () => {
  const { world, process } = begin();
  process.clock.after(1, () => assert.fail("a bug"));
  await assert.rejects(world.run(10), { message: "a bug" });
  const second = begin();
  const caught: unknown[] = [];
  second.process.onUncaught = (error) => caught.push((error as Error).message);
  second.process.clock.every(10, () => assert.fail("again"));
  second.process.pause();
  second.process.deliver(() => assert.fail("held back"));
  second.process.resume();
  await second.world.run(25);
  assert.deepEqual(caught, ["held back", "again", "again"]);
});
