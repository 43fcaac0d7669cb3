import type { Clock, ClusterTime } from "../../src/base/ports.ts";

/** The cluster time of a single correct clock. */
export const wallTime = (clock: Pick<Clock, "wallMs">): ClusterTime => ({
  now: () => ({ earliestMs: clock.wallMs(), latestMs: clock.wallMs(), isCertain: true }),
});
