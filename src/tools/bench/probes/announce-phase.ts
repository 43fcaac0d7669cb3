import { channel } from "node:diagnostics_channel";

export const PHASE_CHANNEL = "quire:bench:phase";

export interface AnnouncedPhase<Result = unknown> {
  readonly name: string;
  /** The names of processes by their ids, as far as the benchmark knows them. */
  readonly processes: ReadonlyMap<number, string>;
  /** A subscriber may replace this function, to act before and after the phase. */
  run: () => Promise<Result>;
}

/**
 * Runs a phase of a benchmark, and tells subscribers in this process about it. Only the profiler of `npm run bench`
 * subscribes.
 */
export function announcePhase<Result>(
  name: string,
  run: () => Promise<Result>,
  processes: ReadonlyMap<number, string> = new Map(),
): Promise<Result> {
  const phase: AnnouncedPhase<Result> = { name, processes, run };
  channel(PHASE_CHANNEL).publish(phase);
  return phase.run();
}
