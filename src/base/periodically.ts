import type { Clock, Timer } from "./ports.ts";

/**
 * Like `Clock.every`, for work that a program can observe, such as an expiry. A test cluster also runs it wherever its
 * calendar stops.
 */
export function periodically(clock: Pick<Clock, "every" | "calendar">, periodMs: number, run: () => void): Timer {
  const timers = [clock.every(periodMs, run), clock.calendar?.atStops(run)];
  return {
    cancel() {
      for (const timer of timers) timer?.cancel();
    },
  };
}
