import { JOB_FEATURES_LEVEL } from "../../../../base/feature-level.js";
import type { Settlement } from "../queues-port.js";
import type { SettleStep } from "../state/queue-steps.js";

export type Reported = Pick<SettleStep, "results" | "error" | "stack">;

/**
 * Returns the results or the stack trace of a settlement for its step. Below their feature level they are dropped,
 * because a refusal would repeat the job.
 */
export function reportedBy(
  settlement: Pick<Settlement, "outcome" | "offsets"> & Reported,
  featureLevel: number,
): Reported | undefined {
  const { outcome, offsets, results, error, stack } = settlement;
  if (featureLevel < JOB_FEATURES_LEVEL) return undefined;
  if (outcome === "done") return results !== undefined ? { results } : error ? { error } : undefined;
  // Each failed job becomes a step, so a shared stack trace would be written many times.
  return stack && offsets.length === 1 && (outcome === "fail" || outcome === "deadLetter") ? { stack } : undefined;
}
