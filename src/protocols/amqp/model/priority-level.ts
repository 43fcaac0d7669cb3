import { queueLimits } from "../../../base/limits.js";

/**
 * Returns the priority of the job for a message. A queue with more priorities than a queue group has puts neighbours on
 * one level.
 */
export function levelOf(priority: number | undefined, priorityMax: number): number {
  const capped = Math.min(priority ?? 0, priorityMax);
  // Rounding up keeps every priority above the default one.
  return priorityMax <= queueLimits.priority ? capped : Math.ceil((capped * queueLimits.priority) / priorityMax);
}
