/** Finds the transactions of Kafka's clients that a partition has kept and their coordinator has lost. Pure. */
import type { TransactionId } from "../../../base/transaction-id.ts";
import type { PartitionFacts } from "../folder-contents.ts";

/**
 * Returns the newest epoch of each producer in any of these partitions. A producer that has only used epoch 0 may be
 * absent.
 */
export function newestEpochs(facts: readonly PartitionFacts[]): ReadonlyMap<number, number> {
  const newest = new Map<number, number>();
  for (const [id, epoch] of facts.flatMap(({ epochs }) => epochs)) newest.set(id, Math.max(epoch, newest.get(id) ?? 0));
  return newest;
}

/**
 * Returns, for each transactional id of a coordinator, the newest epoch that it must not give out again. A partition
 * would take the batches of a repeated epoch for retries, and acknowledge them without writing them. It would refuse
 * those of a lower epoch.
 */
export const skippedEpochs = (
  coordinator: PartitionFacts | undefined,
  newest: ReadonlyMap<number, number>,
): TransactionId[] =>
  (coordinator?.nextEpochs ?? []).flatMap(([producerId, nextEpoch]) => {
    const epoch = newest.get(producerId) ?? 0;
    return epoch < nextEpoch ? [] : [{ producerId, epoch }];
  });
