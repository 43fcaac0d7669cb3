import type { TestContext } from "node:test";
import { flowLimits } from "../../src/base/queues/flow-link.ts";

/**
 * Reaching the real limits would take minutes. Reaches only brokers that run the modules of `src` in this process, and
 * not those of the package.
 */
export function lowerFlowLimits(t: TestContext, limits: Partial<Record<keyof typeof flowLimits, number>>): void {
  const before = { ...flowLimits };
  Object.assign(flowLimits, limits);
  t.after(() => void Object.assign(flowLimits, before));
}
