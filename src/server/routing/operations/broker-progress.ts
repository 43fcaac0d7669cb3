import type { BrokerStateName } from "../../../base/cluster/broker-state.ts";
import type { NodeId } from "../../../base/ids.ts";
import { type Sliced, scan } from "../../../base/scheduler/sliced.ts";
import { scanPartitions } from "../../../core/cluster/all-topics.ts";
import type { MoveProgress } from "../../../core/cluster/move-info.ts";
import { shownLeader } from "../../../core/cluster/shown-leader.ts";
import { takesFromDrained } from "../../../core/cluster/takers.ts";
import type { ClusterView, PartitionInfo, TopicPartition } from "../../../core/cluster/view.ts";
import { type MoveTotals, totalsOf } from "./moves.ts";

/** The progress of a broker's drain or removal. `GetBrokerStateResponse` in operations.proto describes the fields. */
export interface BrokerProgress {
  readonly state: BrokerStateName;
  readonly successorNodeId: number;
  readonly alive: boolean;
  readonly controller: boolean;
  readonly replicas: number;
  readonly leaders: number;
  readonly keptLeaders: number;
  readonly kept: readonly TopicPartition[];
  readonly moves: MoveTotals;
}

const KEPT_NAMED_MAX = 100;

export function* brokerProgress(
  view: ClusterView,
  nodeId: NodeId,
  moves: readonly MoveProgress[],
  evacuationObstacle: string | undefined,
): Sliced<BrokerProgress> {
  // The state is read before the counts, so that a removed broker is never shown with the counts of an earlier time.
  const broker = view.broker(nodeId);
  const canLead = (other: NodeId): boolean => takesFromDrained(view, { from: nodeId, to: other });
  let replicas = 0;
  let leaders = 0;
  const kept: TopicPartition[] = [];
  const movesOff: MoveProgress[] = [];
  yield* scanPartitions(view, (info, { name: topic }) => {
    if (hasReplica(info, nodeId)) replicas += 1;
    if (shownLeader(view, info.replicaSetId)?.nodeId !== nodeId) return;
    leaders += 1;
    if (!info.replicas.some((replica) => canLead(replica.nodeId))) kept.push({ topic, partition: info.partition });
  });
  yield* scan(moves, (move) => {
    const info = view.partition(move);
    if (info !== undefined && hasReplica(info, nodeId) && !move.target.includes(nodeId)) movesOff.push(move);
  });
  return {
    state: broker === undefined ? "removed" : (broker.state ?? "active"),
    successorNodeId: broker?.successor ?? 0,
    alive: broker !== undefined && view.isAlive(nodeId),
    controller: view.controller === nodeId,
    replicas,
    leaders,
    keptLeaders: kept.length,
    kept: kept.slice(0, KEPT_NAMED_MAX),
    moves: totalsOf(movesOff, evacuationObstacle === undefined ? [] : [evacuationObstacle]),
  };
}

const hasReplica = ({ replicas, move }: PartitionInfo, nodeId: NodeId): boolean =>
  [replicas, move?.joining ?? [], move?.leaving ?? []].some((list) =>
    list.some((replica) => replica.nodeId === nodeId),
  );
