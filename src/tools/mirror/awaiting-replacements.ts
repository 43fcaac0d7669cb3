import { backupLimits } from "../../base/limits.js";
import type { Range } from "../../base/records/copied-batch.js";
import type { MirroredPartition } from "./copy-held-letters.js";
import { without } from "./finished-jobs.js";
import { at, type MirrorContext } from "./mirror-context.js";

/**
 * Returns the finished jobs that must not count as done yet, because the copy may lack the jobs that have replaced
 * them. A failover would lose both. The copy cancels a replaced job itself when it gets the replacement.
 *
 * @param finished read from the source before this call
 */
export async function awaitingReplacements(
  { source }: MirrorContext,
  { partition, all }: MirroredPartition,
  finished: readonly Range[],
): Promise<Range[]> {
  const [first] = finished;
  if (first === undefined) return [];
  const { replacedJobs: bounds = [] } = await partition.look(
    { replacedRangesMax: backupLimits.rangesAtOnce },
    first.from,
  );
  const ranges = bounds.flatMap((from, i) => (i % 2 === 0 ? { from, to: bounds[i + 1] ?? from } : []));
  const replaced = without(finished, without(finished, ranges));
  if (replaced.length === 0) return [];
  // The source may have children that this mirror has not found yet.
  const ends = await at("source", source.endOffsets(partition.source.topic));
  const lags = [...ends].some(
    ([number, end]) => number >= partition.source.partition && (all[number]?.writer.endOffset ?? 0) < end,
  );
  return lags ? replaced : [];
}
