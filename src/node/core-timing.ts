import { timing } from "../base/limits.ts";
import type { CoreOptions } from "../core/consensus/types.ts";
import type { Config } from "../server/config/settings.ts";

interface CoreTiming {
  readonly tickMs: number;
  readonly ticks: Pick<
    CoreOptions,
    "heartbeatTicks" | "electionTicks" | "suspicionTicks" | "quiesceTicks" | "quiesceTicksMin"
  >;
}

/** Converts the settings `timing.*` to the ticks of the consensus core. */
export function coreTimingOf({ heartbeatMs, electionTimeoutMs, suspicionMs, quiesceMs }: Config["timing"]): CoreTiming {
  const idleMs = quiesceMs === 0 ? timing.quiesceTicks * timing.tickMs : quiesceMs;
  // Every interval must be a whole number of ticks. The longest possible tick is best, because each tick costs time for
  // every replica that is awake.
  const tickMs = [heartbeatMs, electionTimeoutMs, suspicionMs, idleMs].reduce(greatestCommonDivisor);
  const ticks = {
    heartbeatTicks: heartbeatMs / tickMs,
    electionTicks: electionTimeoutMs / tickMs,
    suspicionTicks: suspicionMs / tickMs,
    quiesceTicks: idleMs / tickMs,
    // A time that the operator has set holds for every replica set.
    quiesceTicksMin: quiesceMs === 0 ? timing.quiesceTicksMin : idleMs / tickMs,
  };
  return { tickMs, ticks };
}

const greatestCommonDivisor = (a: number, b: number): number => (b === 0 ? a : greatestCommonDivisor(b, a % b));
