/** The RPCs of `OperationsService` that the controller answers. */

import { type CallContext, maySee } from "../../base/call-context.ts";
import { brokerStateNumber, brokerStateOfNumber } from "../../base/cluster/broker-state.ts";
import { limits } from "../../base/limits.ts";
import type {
  CancelMovesRequest,
  CancelMovesResponse,
  GetBrokerStateRequest,
  GetBrokerStateResponse,
  ListMovesRequest,
  ListMovesResponse,
  SetBrokerStateRequest,
  StartMovesRequest,
  ThrottleMovesRequest,
} from "../../wire/generated/messages.ts";
import type { Empty, Init } from "../../wire/messages/messages.ts";
import { MOVE_PHASES } from "../../wire/messages/operations-messages.ts";
import type { Edge } from "../edge.ts";
import { decodePageToken, encodePageToken } from "../page-token.ts";
import { count, integerOr, nodeIdField, refuseField } from "../validate.ts";
import { moveField, selectionField, successorField, targetMessage, throttleField } from "./move-fields.ts";

const PAGE_SIZE_DEFAULT = 100;

export async function setBrokerState(edge: Edge, request: SetBrokerStateRequest, context: CallContext): Promise<Empty> {
  const nodeId = nodeIdField(request.nodeId, "node_id");
  const state = brokerStateOfNumber(request.state);
  if (state === undefined || state === "removed")
    refuseField("state", `is ${request.state}`, "use 1 (active), 2 (drained) or 3 (leaving)");
  const successor = successorField(request.successorNodeId, "successor_node_id");
  if (successor !== undefined && state !== "leaving")
    refuseField("successor_node_id", `is set for the state ${state}`, "set it only for a leaving broker");
  await edge.controllerCalls.setBrokerState(
    { nodeId, state, successor, allowFewerDomains: request.allowFewerDomains },
    context,
  );
  return {};
}

export async function getBrokerState(
  edge: Edge,
  request: GetBrokerStateRequest,
  context: CallContext,
): Promise<Init<GetBrokerStateResponse>> {
  const progress = await edge.controllerCalls.brokerProgress(
    { nodeId: nodeIdField(request.nodeId, "node_id") },
    context,
  );
  return {
    ...progress,
    state: brokerStateNumber(progress.state),
    kept: progress.kept.filter(({ topic }) => maySee(context, "topic", topic)),
  };
}

export async function startMoves(edge: Edge, { moves, pin }: StartMovesRequest, context: CallContext): Promise<Empty> {
  count(moves, "moves", 1, limits.movesPerRequest);
  await edge.controllerCalls.startMoves(
    { moves: moves.map((move, i) => moveField(move, `moves[${i}]`)), pin },
    context,
  );
  return {};
}

export async function listMoves(
  edge: Edge,
  request: ListMovesRequest,
  context: CallContext,
): Promise<Init<ListMovesResponse>> {
  const selection = selectionField(request);
  const pageSize = integerOr(request.pageSize, "page_size", 1, limits.pageSize, PAGE_SIZE_DEFAULT);
  const [topic, partition] = decodePageToken(request.pageToken, request.topic, "topic")?.after.split("/") ?? [];
  const after = topic === undefined ? undefined : { topic, partition: Number(partition) || 0 };
  const { moves, hasMore, totals, bytesPerSecond } = await edge.controllerCalls.listMoves(
    { ...selection, after, count: pageSize },
    context,
  );
  const last = moves.at(-1);
  return {
    moves: moves
      .filter((move) => maySee(context, "topic", move.topic))
      .map((move) => ({
        move: targetMessage(move),
        presentNodeIds: move.present,
        phase: MOVE_PHASES.indexOf(move.phase) + 1,
        totalBytes: move.bytes?.total,
        missingBytes: move.bytes?.missing,
        obstacle: move.obstacle ?? "",
        display: edge.statistics.names.of(move.topic),
      })),
    nextPageToken:
      hasMore && last !== undefined
        ? encodePageToken({ after: `${last.topic}/${last.partition}`, prefix: request.topic })
        : "",
    totals,
    bytesPerSecond,
  };
}

export async function cancelMoves(
  edge: Edge,
  request: CancelMovesRequest,
  context: CallContext,
): Promise<CancelMovesResponse> {
  if (request.all === (request.topic !== ""))
    refuseField("topic", request.all ? "is set together with all" : "is missing", "set one of topic and all");
  return await edge.controllerCalls.cancelMoves({ ...selectionField(request) }, context);
}

export async function throttleMoves(edge: Edge, request: ThrottleMovesRequest, context: CallContext): Promise<Empty> {
  await edge.controllerCalls.throttleMoves(
    { bytesPerSecond: throttleField(request.bytesPerSecond, "bytes_per_second") },
    context,
  );
  return {};
}
