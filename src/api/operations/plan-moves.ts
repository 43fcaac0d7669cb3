import { type CallContext, maySee } from "../../base/call-context.ts";
import { QuireError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { partitionNotFound } from "../../base/refusals.ts";
import { plural } from "../../base/text/format.ts";
import { presentTopicIds } from "../../core/cluster/all-topics.ts";
import { estimateDurationMs } from "../../core/cluster/balance/estimate-duration.ts";
import { newestTopic } from "../../server/routing/newest-topic.ts";
import { checkReady, findTopic } from "../../server/routing/topics.ts";
import { type PreviewGoal, previewMoves } from "../../server/statistics/plans/preview-moves.ts";
import type { PlanMovesRequest, PlanMovesResponse } from "../../wire/generated/messages.ts";
import type { Init } from "../../wire/messages/messages.ts";
import type { Edge } from "../edge.ts";
import { integer, nodeIdField, refuseField, topicName } from "../validate.ts";
import { moveField, successorField, targetMessage, throttleField } from "./move-fields.ts";

/** People read only the first moves, and the names of 5,000 may not fit into a response. */
const NAMED_MOVES_MAX = 100;

/** Plans on this broker, from its own view and statistics, so that plans do not occupy the controller. */
export async function planMoves(
  edge: Edge,
  request: PlanMovesRequest,
  context: CallContext,
): Promise<Init<PlanMovesResponse>> {
  checkReady(edge.view);
  const goal = await goalOf(edge, request, context);
  const topic = goal.kind === "replica-count" ? goal.topic : undefined;
  const bytesPerSecond =
    request.bytesPerSecond === undefined
      ? (await edge.controllerCalls.listMoves({ topic, partition: undefined, after: undefined, count: 0 }, context))
          .bytesPerSecond
      : throttleField(request.bytesPerSecond, "bytes_per_second");
  // The ids are read first, because a topic may be deleted and created again while the plan is computed.
  const formerIdOf = presentTopicIds(edge.view);
  const idOf = (name: string): string | undefined => formerIdOf(name) ?? edge.view.topic(name)?.topicId;
  const { view, statistics, diskLimits, scheduler } = edge;
  const lane = scheduler.background("balancing");
  const { work, moves, ...rest } = await previewMoves({ view, statistics, diskLimits, lane }, goal);
  return {
    ...rest,
    moves: moves.map((move, at) => ({
      move: targetMessage({ ...move, topicId: idOf(move.topic) }),
      presentNodeIds: move.present,
      bytes: move.bytes,
      display:
        at < NAMED_MOVES_MAX && maySee(context, "topic", move.topic) ? statistics.names.of(move.topic) : undefined,
    })),
    partitions: work.moves,
    estimatedMs: Math.min(Number.MAX_SAFE_INTEGER, estimateDurationMs(work, bytesPerSecond)),
    bytesPerSecond,
  };
}

async function goalOf(edge: Edge, request: PlanMovesRequest, context: CallContext): Promise<PreviewGoal> {
  switch (request.goal) {
    case "rebalance":
      return { kind: "rebalance" };
    case "removal": {
      const nodeId = nodeIdField(request.removal.nodeId, "removal.node_id");
      const successor = successorField(request.removal.successorNodeId, "removal.successor_node_id");
      await edge.controllerCalls.checkRemoval(
        { nodeId, successor, allowFewerDomains: request.removal.allowFewerDomains },
        context,
      );
      return { kind: "removal", nodeId, successor };
    }
    case "move": {
      const move = moveField(request.move, "move");
      const { partitions, replicas } = await newestTopic(edge, move.topic, context);
      if (move.partition >= partitions) throw partitionNotFound(move.topic, move.partition, partitions);
      checkTarget(edge, move, replicas);
      return { kind: "move", move };
    }
    case "replicaCount": {
      const { name } = await findTopic(edge, topicName(request.replicaCount.topic, "replica_count.topic"), context);
      const replicas = integer(request.replicaCount.replicas, "replica_count.replicas", 1, limits.replicasPerPartition);
      checkEnoughBrokers(edge, replicas);
      return { kind: "replica-count", topic: name, replicas };
    }
    default:
      return refuseField("goal", "is missing", "set one of rebalance, removal, move and replica_count");
  }
}

/** Refuses a target that StartMoves would refuse, so that no plan is shown for it. */
function checkTarget(
  { view }: Edge,
  { topic, partition, target }: ReturnType<typeof moveField>,
  replicas: number,
): void {
  const field = "move.target_node_ids";
  const refuse = (why: string): never => {
    const description = `${topic}/${partition} cannot move to brokers ${target.join(", ")}: ${why}`;
    throw new QuireError("INVALID_FIELD", description, { details: { field }, fields: [{ field, description }] });
  };
  if (target.length !== replicas || new Set(target).size !== replicas)
    refuse(`name ${plural(replicas, "different broker")}, one for each replica`);
  for (const nodeId of target) {
    if (view.broker(nodeId) === undefined)
      refuse(
        `the list names broker ${nodeId}, which does not belong to the cluster; quire cluster status lists the brokers`,
      );
  }
}

function checkEnoughBrokers({ view }: Edge, replicas: number): void {
  const brokers = view.brokers().filter(({ state }) => state !== "leaving").length;
  if (replicas <= brokers) return;
  throw new QuireError(
    "NOT_ENOUGH_BROKERS",
    `${replicas} replicas need ${replicas} brokers; the cluster has ${brokers}: request fewer replicas or add brokers`,
    {
      details: { replicas, brokers },
    },
  );
}
