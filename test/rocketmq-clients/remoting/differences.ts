import type { Difference } from "../differences.ts";
import { REMOTING_ROWS } from "../original/remoting-rows.ts";

/** The results of the scenarios that the listed differences change. */
export const REMOTING_DIFFERENCES: readonly Difference[] = [
  {
    scenarios: ["startPositions"],
    onQuire: { clustering: ["old,recent", "recent", "old,recent"] },
    row: REMOTING_ROWS.startAtTime,
  },
];
