/** Converts the priority of a message to the options of its job (base/queues/fine-priority.ts). */
import { queueLimits } from "../../../base/limits.ts";
import type { QueueRules } from "./topology.ts";

/**
 * RabbitMQ 4.0 to 4.2 treat a message without a priority like those up to 4, and 4.3 tells higher ones apart up to 31.
 * Ordering those up to 4 as well would cost a mark for every ordinary message.
 */
const QUORUM_NORMAL_MAX = 4;
const QUORUM_PRIORITY_MAX = 31;

/**
 * Returns the priority of the job for a message. A queue with more priorities than a queue group has puts neighbours on
 * one level.
 */
export function levelOf(priority: number | undefined, priorityMax: number): number {
  const capped = Math.min(priority ?? 0, priorityMax);
  // Rounding up keeps every priority above the default one.
  return priorityMax <= queueLimits.priority ? capped : Math.ceil((capped * queueLimits.priority) / priorityMax);
}

/** Returns the level, and the distance from the highest priority of that level. */
export function exactLevelOf(
  priority: number,
  { type, priorityMax }: Pick<QueueRules, "type" | "priorityMax">,
): { readonly priority: number; readonly demotion?: number } {
  if (type === "quorum") {
    if (priority <= QUORUM_NORMAL_MAX) return { priority: 0 };
    if (priority < queueLimits.priority) return { priority };
    return placed(queueLimits.priority, QUORUM_PRIORITY_MAX - priority);
  }
  const level = levelOf(priority, priorityMax);
  if (priorityMax <= queueLimits.priority) return { priority: level };
  return placed(level, Math.floor((level * priorityMax) / queueLimits.priority) - priority);
}

const placed = (priority: number, demotion: number) => (demotion > 0 ? { priority, demotion } : { priority });
