import assert from "node:assert/strict";
import { test } from "node:test";
import { growthPercent, heapPlan, type MemoryFacts } from "../../../src/base/heap/heap-plan.ts";
import { MIB } from "../../../src/base/limits.ts";

const GIB = 1024 * MIB;
const planWith = (facts: Partial<MemoryFacts>) =>
  heapPlan({ machineBytes: 8 * GIB, limitBytes: 0, cores: 2, brokers: 1, cacheBytes: 24 * MIB, ...facts });

test("the heap has the sizes that the manual lists", () => {
  const sizes = [256 * MIB, GIB, 8 * GIB].map((limitBytes) => planWith({ limitBytes }));
  assert.deepEqual(
    sizes.map((plan) => [3 * plan.semiSpaceMibMax, plan.oldSpaceMibMax]),
    [
      [12, 156],
      [48, 696],
      [96, 6_024],
    ],
  );
});

test("V8 gets a thread for each of a broker's cores but the event loop's, from one to four", () => {
  const machines = [{ cores: 1 }, { cores: 4 }, { cores: 64 }, { cores: 16, brokers: 8 }];
  assert.deepEqual(
    machines.map((facts) => planWith(facts).v8Threads),
    [1, 3, 4, 1],
  );
});

test("a control group without a limit leaves the memory of the machine", () => {
  for (const limitBytes of [0, 2 ** 63, 2 ** 64]) assert.equal(planWith({ limitBytes }).memoryMib, 8_192);
});

test("brokers share the memory equally, unless the setting names a size that exists", () => {
  assert.equal(planWith({ brokers: 4, limitBytes: 2 * GIB }).memoryMib, 512);
  assert.equal(planWith({ brokers: 4, settingBytes: 3 * GIB }).memoryMib, 3_072);
  assert.equal(planWith({ limitBytes: GIB, settingBytes: 3 * GIB }).memoryMib, 1_024);
});

test("neither a tiny setting nor huge caches leave a heap in which no broker can start", () => {
  for (const facts of [{ settingBytes: 512 }, { brokers: 64 }, { limitBytes: 256 * MIB, cacheBytes: 64 * GIB }]) {
    const plan = planWith(facts);
    assert.ok(plan.oldSpaceMibMax >= 128 && plan.oldSpaceMibMax > plan.oldSpaceInitialMib, JSON.stringify(plan));
  }
});

test("a larger cache takes its memory from the heap", () => {
  assert.equal(planWith({}).oldSpaceMibMax - planWith({ cacheBytes: 1_024 * MIB }).oldSpaceMibMax, 1_000);
});

test("the room for garbage follows the live objects, within what the memory allows", () => {
  const roomsWith = (oldSpaceMibMax: number): number[] =>
    [32, 100, 400, 2_000].map((liveMib) => (liveMib * growthPercent({ liveMib, oldSpaceMibMax })) / 100);
  assert.deepEqual(roomsWith(6_000), [64, 200, 256, 600]);
  assert.deepEqual(roomsWith(156).slice(0, 2), [64, 64]);
});
