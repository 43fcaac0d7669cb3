/** Implements the port `Clock` with functions of the browser. The page reads the time and sets timers only here. */
import type { Clock } from "../../base/ports.ts";

export const browserClock: Clock = {
  wallMs: () => Date.now(),
  monotonicMs: () => performance.now(),
  after(delayMs, run) {
    const handle = window.setTimeout(run, delayMs);
    return { cancel: () => window.clearTimeout(handle) };
  },
  every(periodMs, run) {
    const handle = window.setInterval(run, periodMs);
    return { cancel: () => window.clearInterval(handle) };
  },
  soon: (run) => {
    window.setTimeout(run, 0);
  },
};
