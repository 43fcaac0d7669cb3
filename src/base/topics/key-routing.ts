/**
 * The rules by which writers keep the order of a key across a growth. A writer divides the hash of a key by `routedBy`,
 * and sends this number with the batch. The fence of a parent refuses an outdated one.
 */
import { type GrownTopic, growthInProgress } from "./growth.ts";

/** Returns the key, or else the job id, that chooses the partition of a record. */
export const routingKeyOf = (record: {
  readonly key?: Uint8Array | undefined;
  readonly job?: { readonly jobId: string } | null | undefined;
}): Uint8Array | undefined => record.key ?? (record.job?.jobId ? Buffer.from(record.job.jobId) : undefined);

/**
 * Returns the `routedBy` for the next record of a key, which then belongs in `partition % routedBy`. The key stays in
 * an ancestor until the fence is recorded, and also while the writer has older records queued there. The fence may
 * still refuse those, and a record in the child would overtake them.
 *
 * @param partition the partition of the key among all partitions of the topic
 * @param queuedBy returns the lowest `routedBy` of the writer's records in a partition that have no outcome yet
 */
export function routedByFor(
  { partitions, growths }: GrownTopic,
  partition: number,
  queuedBy?: (partition: number) => number | undefined,
): number {
  if (growths === undefined) return partitions;
  for (const { from, fences } of growths) {
    const parent = partition % from;
    if (fences[parent] === null || (queuedBy?.(parent) ?? partitions) <= from) return from;
  }
  return partitions;
}

/** Whether a recorded fence of the partition refuses batches with this `routedBy`. */
export const isFencedOff = ({ growths }: Pick<GrownTopic, "growths">, partition: number, routedBy: number): boolean =>
  growths?.some(({ to, fences }) => to > routedBy && typeof fences[partition] === "number") === true;

/** Returns how many of the first partitions certainly accept records. Records without a key go to one of them. */
export const openPartitionsOf = (topic: Pick<GrownTopic, "growths">, partitions: number): number =>
  growthInProgress(topic)?.from ?? partitions;
