import assert from "node:assert/strict";
import { test } from "node:test";
import { type Costs, growingCosts } from "../../scripts/limits/costs.ts";

const costs = (objects: number, cpuSeconds: Costs["cpuSeconds"], memoryBytes: Costs["memoryBytes"]): Costs => ({
  ...{ objects, cpuSeconds, memoryBytes },
  ...{ diskBytes: {}, others: {} },
});

test("a trial names the CPU time and the memory that grow faster than its objects", () => {
  const small = costs(100, { create: 1, use: 1 }, { use: 5e6, "use again": 5e6 });
  const large = costs(1_000, { create: 11, use: 30 }, { use: 50e6, "use again": 200e6 });

  assert.deepEqual(growingCosts(large, small), ["CPU time of use", "memory after use again"]);
});

test("a cost that is too small to measure at a tenth does not count as growth", () => {
  assert.deepEqual(growingCosts(costs(10, { use: 1 }, { use: 1e6 }), costs(1, { use: 0.01 }, { use: -1e5 })), []);
});
