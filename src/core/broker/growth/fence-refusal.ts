import { QuireError } from "../../../base/errors.ts";
import type { TopicPartition } from "../../cluster/view.ts";
import { findState } from "../partition/partition-state.ts";
import type { ServedPartition } from "../partition/served-partitions.ts";
import { FenceState } from "./fence-state.ts";
import { type FenceOptions, FenceWriter } from "./fence-writer.ts";

/**
 * Returns PARTITIONS_ADDED if a new batch with this divisor may have keys that have moved. The leader must be serving,
 * so that it has applied the fences of earlier terms.
 *
 * The fence of another cluster counts only if the topic has its growth. A forced recovery may lose the growth and keep
 * the fence, which would then refuse keyed batches for ever. The fences in the view count too, because a copy gets its
 * fences only as offsets.
 *
 * @throws QuireError NOT_READY while a fence is proposed. It may still be lost, and another leader may then append an
 *   earlier attempt of the batch
 */
export function fenceRefusal(
  { leaderships, view }: Pick<FenceOptions, "leaderships" | "view">,
  { topic, replica }: ServedPartition,
  at: TopicPartition,
  routedBy: number,
): QuireError | undefined {
  // The log of a copy has no fences.
  const recorded = topic.growths?.findLast(({ fences }) => typeof fences[at.partition] === "number")?.to ?? 0;
  const state = findState(replica, FenceState);
  // A view may lack the growth of a fence because it lags, or for ever after a recovery.
  const counts =
    state !== undefined &&
    (state.clusterId === view.clusterId || topic.growths?.some(({ to }) => to === state.partitions) === true);
  const partitions = Math.max(counts ? state.partitions : 0, recorded);
  if (routedBy < partitions) return partitionsAdded(at, partitions);
  if (routedBy < (leaderships.ifUsed(replica, FenceWriter)?.proposed?.partitions ?? 0)) throw fenceProposed(at);
  return undefined;
}

const partitionsAdded = ({ topic, partition }: TopicPartition, partitions: number): QuireError =>
  new QuireError(
    "PARTITIONS_ADDED",
    `topic ${topic} has grown to ${partitions} partitions, and the batch for partition ${partition} is not written; ` +
      "refresh the metadata, and place its records again",
    { details: { topic, partition, partitions } },
  );

const fenceProposed = ({ topic, partition }: TopicPartition): QuireError =>
  new QuireError("NOT_READY", `${topic}/${partition} is passing keys to new partitions; try again in a moment`, {
    details: { topic, partition },
    retryAfterMs: 5,
  });
