/**
 * Joins the connections of one client program. A client of Quire, Kafka or RocketMQ has one or more to each broker.
 *
 * Brokers do not know programs, so connections count as one if they agree in protocol, machine, user and client id.
 */
import { hostNameOf } from "../../base/address.ts";
import { type ConnectionOrder, subscriptionContains } from "../../base/connections/connection-description.ts";
import { rankOf } from "../../base/connections/connection-query.ts";
import { connectionLimits } from "../../base/limits.ts";
import type { ConnectionDescription } from "../../client/index.ts";
import type { ClientIdentity, ClientRow } from "./messages.ts";

export function identityOf({ id, protocol, address, user = "", clientId }: ConnectionDescription): ClientIdentity {
  // Without a client id, a connection of another protocol is usually a whole program, as in AMQP.
  const isAlone = clientId === "" && protocol !== "grpc";
  return { protocol, host: hostNameOf(address), user, clientId, id: isAlone ? id : "" };
}

export const keyOfClient = ({ protocol, host, user, clientId, id }: ClientIdentity): string =>
  JSON.stringify([protocol, host, user, clientId, id]);

/** Returns the clients that have a connection with this text, in any case. Their rows cover all their connections. */
export function clientRows(
  connections: readonly ConnectionDescription[],
  { order, contains }: { readonly order: ConnectionOrder; readonly contains: string },
): ClientRow[] {
  const clients = Map.groupBy(connections, (connection) => keyOfClient(identityOf(connection)));
  const rank = (row: ClientRow): number => rankOf(order, row.openedMs, row);
  return [...clients.values()]
    .filter((all) => all.some((connection) => connectionContains(connection, contains)))
    .map(rowOf)
    .sort((a, b) => rank(a) - rank(b) || a.openedMs - b.openedMs);
}

export function connectionContains(connection: ConnectionDescription, part: string): boolean {
  const { id, protocol, address, clientId, user = "", otherUsers, subscriptions } = connection;
  const has = (text: string): boolean => text.toLowerCase().includes(part.toLowerCase());
  return (
    [id, protocol, address, clientId, user, ...otherUsers].some(has) ||
    subscriptions.some((subscription) => subscriptionContains(subscription, has))
  );
}

function rowOf(all: readonly ConnectionDescription[]): ClientRow {
  const oldest = all.reduce((a, b) => (b.openedMs < a.openedMs ? b : a));
  const sum = (rate: "bytesIn" | "bytesOut" | "requests"): number => all.reduce((total, each) => total + each[rate], 0);
  const subscriptions = new Map(
    all.flatMap((each) => each.subscriptions).map((each) => [`${each.kind} ${each.topic} ${each.group}`, each]),
  );
  return {
    ...oldest,
    client: identityOf(oldest),
    ids: all.map(({ id }) => id),
    nodeIds: [...new Set(all.map(({ nodeId }) => nodeId))].sort((a, b) => a - b),
    tls: all.every(({ tls }) => tls),
    otherUsers: [...new Set(all.flatMap(({ otherUsers }) => otherUsers))].slice(0, connectionLimits.otherUsers),
    bytesIn: sum("bytesIn"),
    bytesOut: sum("bytesOut"),
    requests: sum("requests"),
    subscriptions: subscriptions.values().take(connectionLimits.subscriptions).toArray(),
    hasMoreSubscriptions:
      subscriptions.size > connectionLimits.subscriptions || all.some((each) => each.hasMoreSubscriptions),
  };
}
