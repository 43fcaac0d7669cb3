import type { NodeId } from "../../../base/ids.ts";
import { emptyBrokers, finalBrokers, phaseOf } from "../metadata/partition-move.ts";
import type { MoveProgress } from "../move-info.ts";
import type { ClusterView, PartitionInfo, TopicInfo } from "../view.ts";
import type { MoveReport } from "./move-report.ts";
import { hasQuorums } from "./plan-steps.ts";

interface Surroundings {
  readonly view: Pick<ClusterView, "isAlive" | "leader">;
  readonly hasRoom: (broker: NodeId) => boolean;
  /** See `MoveEvidence.isPaused`. */
  readonly isPaused?: (partition: PartitionInfo) => boolean;
}

/** Describes the move of a partition for operators. */
export function describeMove(
  { topic, partition }: { readonly topic: TopicInfo; readonly partition: PartitionInfo },
  report: MoveReport | undefined,
  surroundings: Surroundings,
): MoveProgress {
  return {
    topic: topic.name,
    partition: partition.partition,
    target: finalBrokers(partition),
    present: partition.replicas.map(({ nodeId }) => nodeId),
    phase: phaseOf(partition),
    bytes: report && bytesOf(partition, report),
    obstacle: obstacleOf(topic, partition, surroundings),
  };
}

function bytesOf(partition: PartitionInfo, { bytes, members }: MoveReport): MoveProgress["bytes"] {
  const joining = partition.move?.joining ?? [];
  const empty = emptyBrokers(partition).length;
  let missing = empty * bytes;
  for (const { replicaId } of joining)
    missing += Math.min(bytes, members.find((member) => member.replicaId === replicaId)?.missingBytes ?? bytes);
  return { total: (empty + joining.length) * bytes, missing };
}

function obstacleOf(
  topic: TopicInfo,
  partition: PartitionInfo,
  { view, hasRoom, isPaused }: Surroundings,
): string | undefined {
  if (view.leader(partition.replicaSetId) === undefined) return "the partition has no leader";
  const target = finalBrokers(partition);
  const added =
    phaseOf(partition) === "switching"
      ? target
      : target.filter((nodeId) => !partition.replicas.some((replica) => replica.nodeId === nodeId));
  const isAlive = (nodeId: NodeId): boolean => view.isAlive(nodeId);
  const needed = added.length > 0 && hasQuorums(target, topic, isAlive) ? added : [...added, ...target];
  const down = needed.find((nodeId) => !isAlive(nodeId));
  if (down !== undefined) return `broker ${down} is not connected`;
  if (isPaused?.(partition) === true) return "a rebuild pauses while several machines are down";
  const full = added.find((nodeId) => !hasRoom(nodeId));
  return full === undefined ? undefined : `the disk of broker ${full} is full`;
}
