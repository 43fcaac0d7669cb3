import timers from "node:timers";

/**
 * Node's own timers, as they were when this module was loaded. Fake timers replace the global functions, and those of
 * `node:test` and Vitest also the members of `node:timers`.
 */
export const realTimers = {
  setTimeout: timers.setTimeout,
  clearTimeout: timers.clearTimeout,
  setImmediate: timers.setImmediate,
};
