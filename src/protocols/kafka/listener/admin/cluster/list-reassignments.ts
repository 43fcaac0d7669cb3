import { maySee } from "../../../../../base/call-context.ts";
import { isInternalTopic } from "../../../../../base/topics/coordinator-topic.ts";
import type { MoveProgress } from "../../../../../core/cluster/move-info.ts";
import type { ClusterView } from "../../../../../core/cluster/view.ts";
import type { Routing } from "../../../../../server/routing/routing.ts";
import type {
  ListPartitionReassignmentsRequest,
  ListPartitionReassignmentsResponse,
} from "../../../protocol/generated/list-partition-reassignments.ts";
import type { KafkaCall, KafkaEdge } from "../../server/api.ts";
import { need } from "../admin-steps.ts";
import { byTopic } from "../named-partitions.ts";
import { outcomeOf } from "../refusal.ts";

const MOVES_PER_PAGE = 2_000;

/** Lists all moves, including those that the cluster has started by itself. */
export async function listReassignments(
  { routing }: KafkaEdge,
  { topics }: ListPartitionReassignmentsRequest,
  call: KafkaCall,
): Promise<ListPartitionReassignmentsResponse> {
  const named = topics?.flatMap(({ name, partitionIndexes }) =>
    partitionIndexes.map((partition) => ({ topic: name, partition })),
  );
  const asked =
    named &&
    new Map(
      byTopic(named).map(({ name, partitions }) => [name, new Set(partitions.map(({ partition }) => partition))]),
    );
  const isListed = ({ topic, partition }: MoveProgress): boolean =>
    (asked === undefined || asked.get(topic)?.has(partition) === true) &&
    !isInternalTopic(topic) &&
    maySee(call, "topic", topic);
  try {
    await need(call, "describe", "cluster");
    const moves = (await allMoves(routing, call)).filter(isListed);
    return { topics: byTopic(moves.map((move) => reassignmentOf(routing.view, move))) };
  } catch (thrown) {
    return outcomeOf(thrown);
  }
}

/** Asks the controller, because an outdated cluster view could tell an operator that a broker is no longer needed. */
async function allMoves(routing: Routing, call: KafkaCall): Promise<MoveProgress[]> {
  const moves: MoveProgress[] = [];
  for (;;) {
    const page = await routing.controllerCalls.listMoves(
      { topic: undefined, partition: undefined, after: moves.at(-1), count: MOVES_PER_PAGE },
      call,
    );
    moves.push(...page.moves);
    if (!page.hasMore) return moves;
  }
}

function reassignmentOf(view: ClusterView, { topic, partition, present, target }: MoveProgress) {
  const leaving = view.partition({ topic, partition })?.move?.leaving.map(({ nodeId }) => nodeId) ?? [];
  const replicas = [...new Set([...target, ...present, ...leaving])];
  const addingReplicas = target.filter((nodeId) => !present.includes(nodeId));
  return {
    topic,
    partitionIndex: partition,
    replicas,
    addingReplicas,
    removingReplicas: replicas.slice(target.length),
  };
}
