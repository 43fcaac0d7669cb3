import type { Clock } from "../../base/ports.ts";
import { pause } from "../../base/waiting.ts";
import { endedOrAborted } from "./ended-or-aborted.ts";

export interface Timing {
  readonly clock: Clock;
  readonly intervalMs: number;
  /** Ends the repetition. */
  readonly signal: AbortSignal;
}

/** Calls `run` after each interval, until `signal` is aborted. An interval begins when the previous call has ended. */
export async function repeat({ clock, intervalMs, signal }: Timing, run: () => Promise<void>): Promise<void> {
  while (!signal.aborted) {
    await pause(clock, intervalMs, signal);
    if (!signal.aborted) await endedOrAborted(run(), signal);
  }
}
