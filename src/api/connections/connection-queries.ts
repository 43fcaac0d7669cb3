/** Converts between `ListConnectionsRequest` and a query. */
import { CONNECTION_ORDERS } from "../../base/connections/connection-description.ts";
import type { ConnectionPlace, ConnectionQuery } from "../../base/connections/connection-query.ts";
import { connectionLimits, limits } from "../../base/limits.ts";
import type { ListConnectionsRequest } from "../../wire/generated/messages.ts";
import type { Init } from "../../wire/messages/messages.ts";
import { decodePageToken, encodePageToken } from "../page-token.ts";
import { integerOr, nodeIdField, refuseField } from "../validate.ts";

const PAGE_SIZE = 100;

type Listing = Pick<ConnectionQuery, "selection" | "order">;

/** @throws QuireError INVALID_FIELD, INVALID_PAGE_TOKEN */
export function parseConnectionQuery(request: ListConnectionsRequest): ConnectionQuery {
  const order =
    CONNECTION_ORDERS[request.order] ??
    refuseField("order", `is ${request.order}, which this broker does not know`, "use a ConnectionOrder");
  const selection = {
    id: textField(request.id, "id"),
    nodeId: request.nodeId === 0 ? undefined : nodeIdField(request.nodeId, "node_id"),
    user: textField(request.user, "user"),
    protocol: textField(request.protocol, "protocol"),
    clientId: textField(request.clientId, "client_id"),
    topic: textField(request.topic, "topic"),
    contains: textField(request.contains, "contains"),
  };
  const token = decodePageToken(request.pageToken, textOf({ selection, order }), "selection and order");
  return {
    selection,
    order,
    after: token && parsePlace(token.after),
    countMax: integerOr(request.pageSize, "page_size", 1, limits.pageSize, PAGE_SIZE),
  };
}

export const connectionQueryMessage = (query: ConnectionQuery): Init<ListConnectionsRequest> => ({
  ...query.selection,
  order: CONNECTION_ORDERS.indexOf(query.order),
  pageSize: query.countMax,
  pageToken: query.after === undefined ? "" : tokenAfter(query, query.after),
});

export const tokenAfter = (listing: Listing, { rank, nodeId, serial }: ConnectionPlace): string =>
  encodePageToken({ after: `${rank} ${nodeId} ${serial}`, prefix: textOf(listing) });

const textOf = ({ selection: { id, nodeId, user, protocol, clientId, topic, contains }, order }: Listing): string =>
  JSON.stringify({ order, id, nodeId, user, protocol, clientId, topic, contains });

function parsePlace(text: string): ConnectionPlace {
  const [rank = Number.NaN, nodeId = Number.NaN, serial = Number.NaN] = text.split(" ").map(Number);
  if ([rank, nodeId, serial].every(Number.isFinite)) return { rank, nodeId, serial };
  return refuseField(
    "page_token",
    "was not made by this service",
    "use the next_page_token of the previous response",
    "INVALID_PAGE_TOKEN",
  );
}

function textField(text: string, field: string): string | undefined {
  const { selectionLength } = connectionLimits;
  if (text.length > selectionLength)
    refuseField(field, `has ${text.length} characters`, `the limit is ${selectionLength}`);
  return text === "" ? undefined : text;
}
