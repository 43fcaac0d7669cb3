import { describeFilter, isSameFilter } from "../../../base/filters/filter.ts";
import { abandonsSooner, abandonTimeOf } from "../../../base/queues/abandonment-rules.ts";
import { formatDuration } from "../../../base/text/exact-units.ts";
import type { QueueOptions, QueueSummary } from "../../../client/index.ts";

/** Returns a sentence for each way in which the change discards jobs that the group keeps now. */
export function queueLosses(before: QueueSummary, change: QueueOptions): string[] {
  const { onExpiry, filter, keepFinished } = change;
  const losses: string[] = [];
  const discards = `This permanently discards the jobs of queue group ${before.group}`;
  if (onExpiry === "discard" && before.onExpiry !== "discard")
    losses.push(`${discards} that expire, instead of keeping them as dead letters.`);
  if (abandonsSooner(before, change))
    losses.push(
      `${discards} that are past the topic's retention, ` +
        `once the group has had no worker for ${formatDuration(abandonTimeOf(change))}.`,
    );
  if (filter != null && !isSameFilter(filter, before.filter))
    losses.push(`${discards} that have not begun and do not match: ${describeFilter(filter)}.`);
  const kept = before.keepFinished;
  if (
    kept !== undefined &&
    ((keepFinished?.ms ?? kept.ms) < kept.ms || (keepFinished?.bytes ?? kept.bytes) < kept.bytes)
  )
    losses.push(`This permanently discards the results of queue group ${before.group} beyond the new limit.`);
  return losses;
}
