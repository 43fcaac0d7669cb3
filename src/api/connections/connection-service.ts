import { type CallContext, maySee } from "../../base/call-context.ts";
import type { ConnectionDescription, ConnectionSubscription } from "../../base/connections/connection-description.ts";
import { placeOf } from "../../base/connections/connection-query.ts";
import { limits } from "../../base/limits.ts";
import * as routing from "../../server/routing/connections.ts";
import type {
  CloseConnectionRequest,
  CloseConnectionResponse,
  ListConnectionsRequest,
  ListConnectionsResponse,
} from "../../wire/generated/messages.ts";
import type { Init } from "../../wire/messages/messages.ts";
import type { Edge } from "../edge.ts";
import { fitting } from "../response-size.ts";
import { parseConnectionQuery, tokenAfter } from "./connection-queries.ts";

export async function listConnections(
  edge: Edge,
  request: ListConnectionsRequest,
  context: CallContext,
): Promise<Init<ListConnectionsResponse>> {
  const named = ({ kind, topic, group }: ConnectionSubscription): ConnectionSubscription => {
    const display = topic === "" ? undefined : edge.statistics.names.of(topic, group);
    const isShown = display && maySee(context, "topic", topic) && (group === "" || maySee(context, "group", group));
    return { kind, topic, group, ...(isShown && { display }) };
  };
  const query = { ...parseConnectionQuery(request), named };
  const { connections: found, hasMore, ...summary } = await routing.listConnections(edge, query, context);
  const selected = found.map((connection) => ({ ...connection, subscriptions: connection.subscriptions.map(named) }));
  const connections = selected.slice(0, fitting(selected, limits.responseBytes, bytesOf));
  const last = hasMore || connections.length < selected.length ? connections.at(-1) : undefined;
  return {
    ...summary,
    connections,
    nextPageToken: last === undefined ? "" : tokenAfter(query, placeOf(query.order, last)),
  };
}

export async function closeConnection(
  edge: Edge,
  { id }: CloseConnectionRequest,
  context: CallContext,
): Promise<Init<CloseConnectionResponse>> {
  return { connection: await routing.closeConnection(edge, id, context) };
}

/** The JSON of a connection is larger than its message. */
const bytesOf = (connection: ConnectionDescription): number => Buffer.byteLength(JSON.stringify(connection));
