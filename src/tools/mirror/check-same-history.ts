/**
 * A source that has lost records gives their offsets to new ones. When it has grown again, only a comparison of records
 * shows the loss.
 */

import { QuireError } from "../../base/errors.ts";
import { batchEnd, type CopiedBatch } from "../../base/records/copied-batch.ts";
import type { CopiedPartition, ReadRange } from "../../client/copy/copier.ts";
import { firstDifference } from "../../client/copy/first-difference.ts";
import { at, type MirrorContext } from "./mirror-context.ts";

type Partitions = Readonly<Record<"source" | "copy", CopiedPartition>>;
type Read = (offset: number) => Promise<ReadRange>;

interface LastBatch {
  readonly batch: CopiedBatch;
  /**
   * False if the cluster does not tell its compacted offset. Kafka's replicas compact on their own, so a former leader
   * may have lacked the batch.
   */
  readonly isOnAllReplicas: boolean;
}

const ONE_BATCH = { bytesMax: 1 } as const;

/**
 * Compares the last record of a copy with the source, and the last record that the source has before the end of the
 * copy with the copy. The second one reveals a loss even if compaction or an aborted transaction has left the offset of
 * the first one unused. A record that a cluster has deleted or cannot read proves nothing.
 *
 * @throws QuireError NOT_A_COPY if the records differ; the errors of reads that a retry can solve
 */
export async function checkSameHistory(
  { source, target }: MirrorContext,
  partitions: Partitions,
  endOffset: number,
): Promise<void> {
  const original: Read = (offset) => at("source", source.read(partitions.source, offset, ONE_BATCH));
  const copy: Read = (offset) => at("target", target.copier().read(partitions.copy, offset, ONE_BATCH));
  for (const [one, other] of [
    [copy, original],
    [original, copy],
  ] as const) {
    const verdict = await compareLast({ one, other }, endOffset).catch((thrown: unknown) => {
      // A malformed batch or an unknown compression must not stop the copying. Other lasting errors recur in the next
      // read or write.
      if (!(thrown instanceof QuireError && thrown.retry === "never")) throw thrown;
      return "unknown" as const;
    });
    if (verdict === "same") return;
    if (verdict !== "unknown")
      throw lostRecords(
        `offset ${verdict} of partition ${partitions.source.partition} ` +
          "has another record in the source than in the copy",
      );
  }
}

export const lostRecords = (evidence: string): QuireError =>
  new QuireError(
    "NOT_A_COPY",
    `${evidence}: the source has lost records that were copied; switch to the copy, or delete it to begin again`,
  );

/**
 * Looks for the last batch of one partition in the other. Returns an offset at which they differ, or "same" if both
 * have the same record just before the end.
 */
async function compareLast(
  { one, other }: Record<"one" | "other", Read>,
  endOffset: number,
): Promise<number | "same" | "unknown"> {
  const last = await lastBatch(one, endOffset);
  if (last === undefined) return "unknown";
  const { baseOffset } = last.batch;
  const { batches, nextOffset, logStartOffset, compactedOffset = Number.POSITIVE_INFINITY } = await other(baseOffset);
  const [found] = batches;
  if (found?.baseOffset !== baseOffset) {
    const isUnused = baseOffset < nextOffset && baseOffset >= Math.max(logStartOffset, compactedOffset);
    return isUnused && last.isOnAllReplicas ? baseOffset : "unknown";
  }
  return (
    (await firstDifference({ copied: last.batch, original: found })) ??
    (batchEnd(last.batch) >= endOffset ? "same" : "unknown")
  );
}

/**
 * The last offsets may be unused, such as those of Kafka's markers. The search goes back in growing steps, and then
 * halves the remaining range.
 */
async function lastBatch(read: Read, endOffset: number): Promise<LastBatch | undefined> {
  let last: LastBatch | undefined;
  for (let [low, high, step] = [0, endOffset, 1]; low < high; step *= 2) {
    const from = Math.max(high - step, Math.floor((low + high) / 2));
    const { batches, logStartOffset, compactedOffset } = await read(from);
    const batch = batches.findLast(({ baseOffset }) => baseOffset < high);
    if (batch === undefined) [low, high] = [Math.max(low, logStartOffset), from];
    else [low, last] = [batchEnd(batch), { batch, isOnAllReplicas: compactedOffset !== undefined }];
  }
  return last;
}
