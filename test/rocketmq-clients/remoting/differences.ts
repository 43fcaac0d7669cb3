import type { Difference } from "../differences.js";

/** All results in which Quire differs from RocketMQ on purpose. */
export const REMOTING_DIFFERENCES: readonly Difference[] = [
  {
    scenarios: ["startPositions"],
    onQuire: { clustering: ["old,recent", "recent", "old,recent"] },
    reason: "A consumer that names a time wants to begin there, also in a young queue.",
  },
];
