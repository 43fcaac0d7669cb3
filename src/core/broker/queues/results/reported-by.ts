import type { Settlement } from "../queues-port.ts";
import type { SettleStep } from "../state/queue-steps.ts";

type Reported<Results> = Pick<SettleStep, "error" | "stack"> & { readonly results?: Results };

/** Returns the results or the stack trace of a settlement for its step. */
export function reportedBy<Results>(
  settlement: Pick<Settlement, "outcome" | "offsets"> & Reported<Results>,
): Reported<Results> | undefined {
  const { outcome, offsets, results, error, stack } = settlement;
  if (outcome === "done") return results !== undefined ? { results } : error ? { error } : undefined;
  // Each failed job becomes a step, so a shared stack trace would be written many times.
  return stack && offsets.length === 1 && (outcome === "fail" || outcome === "deadLetter") ? { stack } : undefined;
}
