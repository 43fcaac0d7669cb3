/** The parser for the durations of a test cluster's clock. */
import { durationMs } from "../../src/testing/memory-cluster.ts";
import type { Target } from "./target.ts";

export const testingTargets: readonly Target[] = [
  {
    name: "the duration of clock.advance",
    valid: () => ["10 minutes", "1.5h", "1 year"].map((text) => Buffer.from(text)),
    parse: (bytes) => durationMs(bytes.toString("latin1")),
    refusals: ["INVALID_SETTING"],
  },
];
