/** Raises the share of the statistics in a broker's time while somebody waits for overdue figures. */
import type { BackgroundLane } from "../../base/scheduler/scheduler.ts";

/** Gives the lane its highest share until `work` has settled, and returns the outcome of `work`. */
export type Hurry = <Result>(work: Promise<Result>) => Promise<Result>;

export function hurryOf(lane: Pick<BackgroundLane, "owe">): Hurry {
  let waiting = 0;
  return (work) => {
    waiting += 1;
    lane.owe(1);
    return work.finally(() => {
      waiting -= 1;
      if (waiting === 0) lane.owe(0);
    });
  };
}
