import { batchEnd, type Range } from "../../base/records/copied-batch.ts";
import type { FinishedJobs } from "../../client/backup/backup-calls.ts";
import type { Destination } from "./destination.ts";
import { chunkKey } from "./manifest.ts";
import type { PartitionPoint } from "./restore-point.ts";

/**
 * Leaves out the dead letters whose records the backup lacks, for example because compaction had replaced them. Such a
 * dead letter would stop retention, and its retry would stop the group.
 */
export async function restorableJobs(
  { destination, signal }: { readonly destination: Destination; readonly signal: AbortSignal },
  chain: string,
  { startOffset, carried, chunks }: PartitionPoint,
  pages: readonly FinishedJobs[],
): Promise<FinishedJobs[]> {
  const offsets = pages.flatMap(({ deadLetters }) => deadLetters.map(({ offset }) => offset));
  const found = new Set<number>();
  for (const chunk of [...carried, ...chunks]) {
    const from = carried.includes(chunk) ? chunk.from : Math.max(chunk.from, startOffset);
    const wanted = offsets.filter((offset) => from <= offset && offset < chunk.to);
    if (wanted.length === 0) continue;
    signal.throwIfAborted();
    // The count of the first chunk may include records before its range.
    const isGapless = chunk.from > startOffset && chunk.records === chunk.to - chunk.from;
    const ranges = isGapless
      ? [chunk]
      : (await destination.batches(chunkKey(chain, chunk), chunk)).map(({ batch }) => ({
          from: batch.baseOffset,
          to: batchEnd(batch),
        }));
    for (const offset of within(ranges, wanted)) found.add(offset);
  }
  return pages.map((page) => ({ ...page, deadLetters: page.deadLetters.filter(({ offset }) => found.has(offset)) }));
}

/** Both lists are in rising order. */
function within(ranges: readonly Range[], offsets: readonly number[]): number[] {
  let at = 0;
  return offsets.filter((offset) => {
    while ((ranges[at]?.to ?? Number.POSITIVE_INFINITY) <= offset) at++;
    return (ranges[at]?.from ?? Number.POSITIVE_INFINITY) <= offset;
  });
}
