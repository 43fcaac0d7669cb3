import type { RenameTopic } from "../../base/queues/flow-link.ts";
import { batchEnd } from "../../base/records/copied-batch.ts";
import type { StoredBatch } from "../../client/backup/chunk-codec.ts";
import type { CopyWriter } from "../../client/copy/copy-writer.ts";
import { withRenamedLinks } from "../../core/broker/formats/copied-jobs.ts";
import type { Destination } from "./destination.ts";
import { chunkKey } from "./manifest.ts";
import { chunksFrom } from "./restore-plan.ts";
import { belongsTo, type PartitionPoint, type RestorePoint } from "./restore-point.ts";

export interface RestoreRun {
  readonly destination: Destination;
  readonly point: RestorePoint;
  readonly signal: AbortSignal;
  /** For the topics that the jobs of flows name. */
  readonly rename?: RenameTopic;
  /** Called with the size of each chunk that is restored. */
  advance(bytes: number): void;
}

/**
 * Appends the records that a partition lacks, with one chunk in memory at a time.
 *
 * @throws QuireError BACKUP_DAMAGED, and the errors of the writer
 */
export async function restorePartition(
  run: RestoreRun,
  chain: string,
  partition: PartitionPoint,
  writer: CopyWriter,
): Promise<void> {
  const { destination, point, signal, rename } = run;
  const { startOffset: logStartOffset, endOffset, carried, chunks } = partition;
  const wanted = chunksFrom(partition, writer.endOffset);
  // A chunk from an earlier backup can have records that were deleted since.
  const isInLog = ({ batch }: StoredBatch): boolean => batchEnd(batch) > logStartOffset;
  // The log may start inside a batch, which then also contains the last carried records.
  const first = wanted.some((chunk) => carried.includes(chunk)) ? chunks[0] : undefined;
  const carriedEnd =
    (first && (await destination.batches(chunkKey(chain, first), first)).find(isInLog)?.batch.baseOffset) ??
    logStartOffset;
  for (const chunk of wanted) {
    signal.throwIfAborted();
    const from = writer.endOffset;
    const to = carried.includes(chunk) ? carriedEnd : (chunk.usedTo ?? endOffset);
    const stored = await destination.batches(chunkKey(chain, chunk), chunk);
    const batches = stored
      .filter((each) => belongsTo(point, partition, each) && (carried.includes(chunk) || isInLog(each)))
      .map(({ batch }) => (rename === undefined ? batch : withRenamedLinks(batch, rename)))
      .filter(({ baseOffset }) => baseOffset >= from && baseOffset < to);
    const last = batches.at(-1);
    if (last !== undefined) await writer.write({ batches, nextOffset: batchEnd(last), logStartOffset }, { signal });
    run.advance(chunk.bytes);
  }
  await writer.write({ batches: [], nextOffset: endOffset, logStartOffset }, { signal });
}
