import type { NodeId, Offset, ReplicaSetId } from "../../../base/ids.ts";
import type { ClusterView, PartitionInfo } from "../../cluster/view.ts";
import type { Replica } from "../../replica/replica-ports.ts";
import type { DataPlane, FetchTarget, ReadTarget } from "../data-plane-port.ts";
import type { ServedPartition, ServedPartitions } from "../partition/served-partitions.ts";
import { earliestOffset, offsetRange } from "../readable-range.ts";

/**
 * Returns the partition if this broker serves a read at `offset` as a follower. The offset may be beyond the high
 * watermark, because a reader can learn of a commit before this replica. Offsets outside the log are left to the
 * leader, which alone knows whether they are out of range.
 */
export function followedAt(partitions: ServedPartitions, at: ReadTarget, offset: Offset): ServedPartition | undefined {
  const followed = at.rack === undefined ? undefined : partitions.following(at, at.rack);
  if (followed === undefined) return undefined;
  const { replica } = followed;
  if (offset < earliestOffset(replica) || offset > replica.log.endOffset) return undefined;
  replica.noteReader();
  return followed;
}

/**
 * Returns a connected broker in `rack` that follows the partition, this one if possible. Returns undefined if the
 * leader is in that rack too.
 *
 * @param leader this broker's replica if it leads, which knows the followers that are unfit
 */
export function nearFollower(
  view: ClusterView,
  { replicaSetId, replicas }: PartitionInfo,
  rack: string,
  leader?: Replica,
): NodeId | undefined {
  const isNear = (nodeId: NodeId | undefined): boolean =>
    nodeId !== undefined && view.broker(nodeId)?.rack === rack && view.isAlive(nodeId);
  if (isNear(leader === undefined ? view.leader(replicaSetId)?.nodeId : view.self)) return undefined;
  const near = replicas.filter(({ nodeId, replicaId }) => {
    if (view.diskHealthOf(nodeId) === "hung") return false;
    if (leader === undefined) return isNear(nodeId);
    const progress = leader.progressOf(replicaId);
    const isFit = progress?.match !== undefined && progress.votes && !progress.isInDoubt && !progress.isLagging;
    return isFit && isNear(nodeId);
  });
  return (near.find(({ nodeId }) => nodeId === view.self) ?? near[0])?.nodeId;
}

/** See `DataPlane.referral`. An offset out of range would send the reader back and forth. */
export function referral(
  { view, replicaOf }: { readonly view: ClusterView; readonly replicaOf: (id: ReplicaSetId) => Replica | undefined },
  at: FetchTarget,
): ReturnType<DataPlane["referral"]> {
  const partition = view.partition(at);
  const replica = partition && replicaOf(partition.replicaSetId);
  if (at.rack === undefined || partition === undefined || replica?.serving !== true) return undefined;
  const follower = nearFollower(view, partition, at.rack, replica);
  const range = offsetRange(replica);
  const hasOffset = at.offset >= range.logStartOffset && at.offset <= range.highWatermark;
  return follower !== undefined && hasOffset ? { follower, range } : undefined;
}
