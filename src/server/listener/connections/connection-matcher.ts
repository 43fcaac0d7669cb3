import { type ConnectionSelection, subscriptionContains } from "../../../base/connections/connection-description.js";
import type { ConnectionQuery } from "../../../base/connections/connection-query.js";
import type { ClientConnection } from "./client-connection.js";

type Matcher = (connection: ClientConnection) => boolean;

/** Returns the test of a selection. It ignores `nodeId`, because all connections of a registry have the same broker. */
export function connectionMatcher(
  selection: ConnectionSelection,
  idOf: (connection: ClientConnection) => string,
  named: ConnectionQuery["named"] = (subscription) => subscription,
): Matcher {
  const { id, user, protocol, clientId, topic, contains } = selection;
  const search = contains === undefined ? undefined : searchFor(contains, idOf, named);
  return (connection) =>
    (id === undefined || idOf(connection) === id) &&
    (protocol === undefined || connection.accepted.protocol === protocol) &&
    (clientId === undefined || connection.clientId === clientId) &&
    (user === undefined || connection.users.includes(user)) &&
    (topic === undefined || connection.subscriptions.some((subscription) => subscription.topic === topic)) &&
    (search === undefined || search(connection));
}

/** Unlike `toLowerCase`, an expression copies no text. It contains only the escaped characters of `part`. */
function searchFor(
  part: string,
  idOf: (connection: ClientConnection) => string,
  named: NonNullable<ConnectionQuery["named"]>,
): Matcher {
  const pattern = new RegExp(part.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&"), "i");
  const has = (text: string): boolean => pattern.test(text);
  return (connection) =>
    has(connection.clientId) ||
    has(connection.accepted.address) ||
    has(connection.accepted.protocol) ||
    connection.users.some(has) ||
    connection.subscriptions.some((subscription) => subscriptionContains(named(subscription), has)) ||
    has(idOf(connection));
}
