import { MIB } from "../../base/limits.ts";
import { CatchUpPace, type CatchUpPaceOptions } from "../../base/scheduler/catch-up-pace.ts";

/** Unused allowance is kept for this time. Timers fire late, and the rate would otherwise stay below the throttle. */
const SAVED_MS_MAX = 50;
/**
 * Without a throttle, the lowest rate is the higher of `BYTES_PER_SECOND_MIN` and the committed bytes per second ×
 * `WRITTEN_TIMES_MIN`. The growth of the logs is sent in addition. However late batches are, the pace thus lets
 * learners fill more than three times as fast as producers write.
 */
const BYTES_PER_SECOND_MIN = 40 * MIB;
const WRITTEN_TIMES_MIN = 2.3;

/**
 * Limits the reads from disk with which this broker fills learners: to the operator's throttle or, without one, to a
 * rate that yields to producers. All replica sets share the limit, in the order in which they ask. Unthrottled reads
 * slow down while commits are late, so that they build no queue at the busiest disk.
 */
export class FillPace extends CatchUpPace {
  /** @param throttle returns the present throttle in bytes per second; 0 if there is none */
  constructor(clock: CatchUpPaceOptions["clock"], lane: CatchUpPaceOptions["lane"], throttle: () => number) {
    const lowest = (committed: number): number => Math.max(BYTES_PER_SECOND_MIN, committed * WRITTEN_TIMES_MIN);
    super({ clock, lane, lowest, throttle, savedMsMax: SAVED_MS_MAX });
  }
}
