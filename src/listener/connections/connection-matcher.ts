import type { ConnectionSelection } from "../../base/connections/connection-description.js";
import type { ClientConnection } from "./client-connection.js";

type Matcher = (connection: ClientConnection) => boolean;

/** Returns the test of a selection. It ignores `nodeId`, because all connections of a registry have the same broker. */
export function connectionMatcher(selection: ConnectionSelection, idOf: (connection: ClientConnection) => string): Matcher {
  const { id, user, protocol, clientId, topic } = selection;
  const part = selection.contains?.toLowerCase();
  return (connection) =>
    (id === undefined || idOf(connection) === id) &&
    (protocol === undefined || connection.accepted.protocol === protocol) &&
    (clientId === undefined || connection.clientId === clientId) &&
    (user === undefined || connection.users.includes(user)) &&
    (topic === undefined || connection.subscriptions.list().some((subscription) => subscription.topic === topic)) &&
    (part === undefined || textsOf(connection, idOf(connection)).some((text) => text.toLowerCase().includes(part)));
}

function textsOf({ accepted, clientId, users, subscriptions }: ClientConnection, id: string): string[] {
  const texts = [id, accepted.protocol, accepted.address, clientId, ...users];
  for (const { topic, group } of subscriptions.list()) texts.push(topic, group);
  return texts;
}
