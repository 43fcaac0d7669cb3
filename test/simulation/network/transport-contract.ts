import { unaryScenarios } from "./call-scenarios.ts";
import { connectionScenarios, shutdownScenarios } from "./connection-scenarios.ts";
import type { Scenario } from "./echo-scenario.ts";
import { pressureScenarios, streamScenarios } from "./stream-scenarios.ts";

/** All scenarios. They show that the simulated transport behaves like the real one. */
export const transportContract: readonly Scenario[] = [
  ...unaryScenarios,
  ...streamScenarios,
  ...pressureScenarios,
  ...connectionScenarios,
  ...shutdownScenarios,
];
