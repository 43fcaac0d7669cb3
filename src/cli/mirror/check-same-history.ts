/** A source that has lost records gives their offsets to new ones. When it has grown again, only a comparison of records shows the loss. */
import { batchEnd, type CopiedBatch } from "../../base/copied-batch.js";
import { QuireError } from "../../base/errors.js";
import type { CopiedPartition } from "../../client/copy/copier.js";
import { firstDifference } from "../../client/copy/first-difference.js";
import { at, type MirrorContext } from "./mirror-context.js";

type Partitions = Readonly<Record<"source" | "copy", CopiedPartition>>;

const ONE_BATCH = { bytesMax: 1 } as const;

/**
 * Compares the last record of a copy with the source. A record that either cluster has deleted or cannot read proves nothing.
 *
 * @throws QuireError NOT_A_COPY if the records differ; the errors of reads that a retry can solve
 */
export async function checkSameHistory(context: MirrorContext, partitions: Partitions, endOffset: number): Promise<void> {
  const offset = await differingOffset(context, partitions, endOffset).catch((thrown: unknown) => {
    // A malformed batch or an unknown compression must not stop the copying. Other lasting errors recur in the next read or write.
    if (!(thrown instanceof QuireError && thrown.retry === "never")) throw thrown;
  });
  if (offset !== undefined) throw lostRecords(`offset ${offset} of partition ${partitions.source.partition} has another record in the source than in the copy`);
}

export const lostRecords = (evidence: string): QuireError =>
  new QuireError("NOT_A_COPY", `${evidence}: the source has lost records that were copied; switch to the copy, or delete it to begin again`);

async function differingOffset(context: MirrorContext, { source, copy }: Partitions, endOffset: number): Promise<number | undefined> {
  const copied = await lastBatch(context, copy, endOffset);
  if (copied === undefined) return undefined;
  const [original] = (await at("source", context.source.read(source, copied.baseOffset, ONE_BATCH))).batches;
  if (original?.baseOffset !== copied.baseOffset) return undefined;
  return await firstDifference({ copied, original });
}

/** The last offsets may be unused, such as those of Kafka's markers. The search goes back in growing steps, and then halves the remaining range. */
async function lastBatch({ target }: MirrorContext, copy: CopiedPartition, endOffset: number): Promise<CopiedBatch | undefined> {
  let last: CopiedBatch | undefined;
  for (let [low, high, step] = [0, endOffset, 1]; low < high; step *= 2) {
    const from = Math.max(high - step, Math.floor((low + high) / 2));
    const { batches, logStartOffset } = await at("target", target.copier().read(copy, from, ONE_BATCH));
    const batch = batches.findLast(({ baseOffset }) => baseOffset < high);
    if (batch === undefined) [low, high] = [Math.max(low, logStartOffset), from];
    else [low, last] = [batchEnd(batch), batch];
  }
  return last;
}
