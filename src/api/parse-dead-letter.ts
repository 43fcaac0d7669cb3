import { queueLimits } from "../base/limits.ts";
import type { HeldDeadLetter } from "../base/records/copied-batch.ts";
import { DEAD_REASONS, type DeadLetter } from "../core/broker/queues/state/queue-steps.ts";
import { integer, offsetField, timestampField } from "./validate.ts";

/** Checks a dead letter that a restore or a mirror brings from another cluster. */
export const parseDeadLetter = (
  { offset, attempts, reason, error, timeMs, heldKey }: HeldDeadLetter,
  field: string,
): DeadLetter & { offset: number } => ({
  offset: offsetField(offset, `${field}.offset`),
  attempts: integer(attempts, `${field}.attempts`, 0, Number.MAX_SAFE_INTEGER),
  reason: DEAD_REASONS.find((known) => known === reason),
  error: error.slice(0, queueLimits.errorLength),
  timeMs: timestampField(timeMs, `${field}.time_ms`),
  heldKey: integer(heldKey, `${field}.held_key`, -(2 ** 31), 2 ** 32 - 1),
});
