import type { BackgroundLane } from "../../src/base/scheduler/scheduler.ts";

/** The lane of a broker that always has time, for tests that move a clock without letting the event loop turn. */
export const immediateLane: BackgroundLane = {
  run: (step) => step(),
  turn: async () => undefined,
  pace: () => undefined,
  async each(items, visit) {
    for (const item of items) visit(item);
  },
  admit: (_cost, start) => start(),
  isBehind: false,
  whenCaughtUp: (run) => run(),
  owe() {},
  account: { addWork() {}, addWait() {} },
};

/** Like `immediateLane`, but the steps and loops that begin while the broker is busy never run. */
export const stalledWhile = (isBusy: () => boolean): BackgroundLane => ({
  ...immediateLane,
  run: (step) => void (isBusy() || step()),
  each: (items, visit) => (isBusy() ? new Promise(() => {}) : immediateLane.each(items, visit)),
});
