import type { BackgroundLane } from "../../src/base/scheduler/scheduler.js";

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
