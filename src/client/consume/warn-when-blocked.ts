import type { Clock, Timer } from "../../base/ports.js";

const CHECK_MS = 500;
const BLOCKED_MS = 2_000;

/**
 * For a bundle that has no installed gRPC beside it, and therefore no thread for group members. That harms only a
 * program that blocks its event loop, so only such a program is warned, once.
 */
export function warnWhenBlocked(clock: Clock): Timer {
  let checkedMs = clock.monotonicMs();
  const timer = clock.every(CHECK_MS, () => {
    const pausedMs = clock.monotonicMs() - checkedMs;
    checkedMs += pausedMs;
    if (pausedMs < BLOCKED_MS) return;
    timer.cancel();
    const remedy = "install @grpc/grpc-js beside the bundle, or bundle quiremq-client instead of quiremq";
    process.emitWarning(
      `the event loop was blocked for ${Math.round(pausedMs)} ms, ` +
        `during which this bundle sent no heartbeats and could lose its partitions or jobs; ${remedy}`,
      "QuireWarning",
    );
  });
  return timer;
}
