/** The pages of a list of connections. All brokers sort alike, so that one of them can merge their pages. */
import type {
  ConnectionDescription,
  ConnectionOrder,
  ConnectionRates,
  ConnectionSelection,
  ConnectionSubscription,
} from "./connection-description.ts";
import { parseConnectionId } from "./connection-id.ts";

/** The place of a connection in a sorted list. It stays valid when the connection closes. */
export interface ConnectionPlace {
  readonly rank: number;
  readonly nodeId: number;
  readonly serial: number;
}

export interface ConnectionQuery {
  readonly selection: ConnectionSelection;
  readonly order: ConnectionOrder;
  /** Undefined for the first page. */
  readonly after: ConnectionPlace | undefined;
  readonly countMax: number;
  /** Adds the display name to a subscription, so that `contains` finds it. Each broker supplies its own. */
  readonly named?: (subscription: ConnectionSubscription) => ConnectionSubscription;
}

export interface SelectedConnections {
  readonly connections: readonly ConnectionDescription[];
  /** Whether further selected connections follow. */
  readonly hasMore: boolean;
  /** The number of selected connections in all pages. */
  readonly total: number;
}

/** A lower rank comes first. */
export function rankOf(order: ConnectionOrder, openedMs: number, rates: ConnectionRates): number {
  if (order === "age") return openedMs;
  return order === "traffic" ? -(rates.bytesIn + rates.bytesOut) : -rates[order];
}

export function placeOf(order: ConnectionOrder, connection: ConnectionDescription): ConnectionPlace {
  const { nodeId, serial } = parseConnectionId(connection.id);
  return { rank: rankOf(order, connection.openedMs, connection), nodeId, serial };
}

export const comparePlaces = (a: ConnectionPlace, b: ConnectionPlace): number =>
  a.rank - b.rank || a.nodeId - b.nodeId || a.serial - b.serial;
