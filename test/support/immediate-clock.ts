import type { Clock } from "../../src/base/ports.ts";
import { systemClock } from "../../src/base/system-ports.ts";

/** Returns a clock whose timers all fire in the next turn of the event loop. */
export const createImmediateClock = (): Clock => ({
  ...systemClock,
  after: (_, run) => {
    setImmediate(run);
    return { cancel() {} };
  },
});
