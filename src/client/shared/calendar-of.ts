import type { Clock } from "../../base/ports.ts";

/**
 * Returns the timers for waits on a user's code, and for delays that it has chosen. In a test cluster, they must not
 * fire early because brokers hurry.
 */
export const calendarOf = (clock: Clock): Pick<Clock, "after"> => clock.calendar ?? clock;
