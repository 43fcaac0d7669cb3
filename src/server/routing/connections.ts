/** Lists and closes the connections of clients through any broker. */

import type { CallContext } from "../../base/call-context.ts";
import type { ConnectionDescription } from "../../base/connections/connection-description.ts";
import { connectionNotFound, parseConnectionId } from "../../base/connections/connection-id.ts";
import {
  type ConnectionQuery,
  comparePlaces,
  placeOf,
  type SelectedConnections,
} from "../../base/connections/connection-query.ts";
import { QuireError } from "../../base/errors.ts";
import type { NodeId } from "../../base/ids.ts";
import { connectionLimits } from "../../base/limits.ts";
import { NoAnswerError } from "../../base/no-answer-error.ts";
import type { ClusterView } from "../../core/cluster/view.ts";
import type { Routing } from "./routing.ts";
import { checkReady } from "./topics.ts";

/** The connections of this broker. */
export interface LocalConnections {
  list(query: ConnectionQuery): SelectedConnections;
  /** Returns the connection as it was before. @throws QuireError CONNECTION_NOT_FOUND */
  close(id: string): ConnectionDescription;
}

export interface ConnectionRouting extends Pick<Routing, "view" | "forwarder"> {
  readonly connections: LocalConnections;
}

export interface ClusterConnections extends SelectedConnections {
  readonly unreportedBrokers: readonly NodeId[];
}

/** Asks each broker for its part of a page, and merges the parts. @throws QuireError BROKER_NOT_FOUND, NOT_READY */
export async function listConnections(
  routing: ConnectionRouting,
  query: ConnectionQuery,
  context: CallContext,
): Promise<ClusterConnections> {
  const brokers = context.forwarded ? [routing.view.self] : selectedBrokers(routing.view, query);
  const soon: CallContext = {
    ...context,
    remainingMs: () => Math.min(connectionLimits.reportMs, context.remainingMs() * 0.5),
  };
  const reports = await Promise.all(brokers.map((nodeId) => reportOf(routing, nodeId, query, soon)));
  const parts = reports.filter((report) => report !== undefined);
  return {
    ...mergeParts(parts, query),
    unreportedBrokers: brokers.filter((_, at) => reports[at] === undefined),
  };
}

function selectedBrokers(view: ClusterView, { selection: { id, nodeId } }: ConnectionQuery): NodeId[] {
  checkReady(view);
  const all = view.brokers().map((broker) => broker.nodeId);
  if (nodeId !== undefined && !all.some((each) => each === nodeId)) {
    throw new QuireError("BROKER_NOT_FOUND", `the cluster has no broker ${nodeId}; its brokers are ${all.join(", ")}`, {
      details: { nodeId },
    });
  }
  const ofId = id === undefined ? undefined : parseConnectionId(id).nodeId;
  return all.filter((each) => each === (nodeId ?? each) && each === (ofId ?? each));
}

/** Returns undefined if the broker does not answer. */
async function reportOf(
  { view, forwarder, connections }: ConnectionRouting,
  nodeId: NodeId,
  query: ConnectionQuery,
  context: CallContext,
): Promise<SelectedConnections | undefined> {
  if (nodeId === view.self) return connections.list(query);
  return await forwarder
    .broker(nodeId, context)
    ?.listConnections(query)
    .catch(() => undefined);
}

/**
 * The page ends with the first part that has more connections: its next one may precede the rest of the other parts.
 */
function mergeParts(parts: readonly SelectedConnections[], { order, countMax }: ConnectionQuery): SelectedConnections {
  const sorted = parts
    .flatMap(({ connections, hasMore }) =>
      connections.map((connection, at) => ({
        connection,
        place: placeOf(order, connection),
        endsPage: hasMore && at === connections.length - 1,
      })),
    )
    .sort((a, b) => comparePlaces(a.place, b.place));
  const end = sorted.findIndex(({ endsPage }) => endsPage);
  const page = sorted.slice(0, Math.min(countMax, end < 0 ? sorted.length : end + 1));
  return {
    connections: page.map(({ connection }) => connection),
    hasMore: end >= 0 || page.length < sorted.length,
    total: parts.reduce((sum, { total }) => sum + total, 0),
  };
}

/** @throws QuireError INVALID_FIELD, CONNECTION_NOT_FOUND, NOT_READY, WRITE_OUTCOME_UNKNOWN */
export async function closeConnection(
  { view, forwarder, connections }: ConnectionRouting,
  id: string,
  context: CallContext,
): Promise<ConnectionDescription> {
  const owner = parseConnectionId(id).nodeId;
  if (owner === view.self || context.forwarded) return connections.close(id);
  checkReady(view);
  const nodeId = view.brokers().find((broker) => broker.nodeId === owner)?.nodeId;
  if (nodeId === undefined) throw connectionNotFound(id);
  const broker = forwarder.broker(nodeId, context);
  if (broker === undefined) throw notConnected(nodeId, id);
  try {
    return await broker.closeConnection(id);
  } catch (thrown) {
    if (!(thrown instanceof NoAnswerError)) throw thrown;
    if (!thrown.wasSent) throw notConnected(nodeId, id);
    throw new QuireError(
      "WRITE_OUTCOME_UNKNOWN",
      `broker ${nodeId} did not answer; connection ${id} may or may not be closed`,
      { cause: thrown },
    );
  }
}

const notConnected = (nodeId: NodeId, id: string): QuireError =>
  new QuireError(
    "NOT_READY",
    `connection ${id} belongs to broker ${nodeId}, which is down or cut off; if it is down, its connections have ended`,
    {
      details: { nodeId },
      retryAfterMs: 5_000,
    },
  );
