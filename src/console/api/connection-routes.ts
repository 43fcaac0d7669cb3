import { CONNECTION_ORDERS } from "../../base/connections/connection-description.ts";
import { rankOf } from "../../base/connections/connection-query.ts";
import { limits, MIB } from "../../base/limits.ts";
import type { ConnectionPage, ListConnectionsOptions, Quire } from "../../client/index.ts";
import { clientRows, connectionContains, identityOf, keyOfClient } from "./client-rows.ts";
import { Fields } from "./fields.ts";
import type { ClientIdentity, ClientsAnswer, JoinedConnections } from "./messages.ts";
import { PAGE_FIELDS, pageOf } from "./read-routes.ts";
import { changeRoute, type Route, readRoute } from "./routes.ts";

/**
 * The connections of clients are joined here, so a request reads at most this many pages. They fit into `JOINED_BYTES`,
 * and each costs every broker a look at all its connections.
 */
const PAGES_MAX = 5;
const JOINED_MAX = PAGES_MAX * limits.pageSize;
const JOINED_BYTES = 16 * MIB;
const PAGE_SIZE_DEFAULT = 100;
const IDENTITY = ["protocol", "host", "user", "clientId", "id"] as const;

/** Returns the selected connections, or with `next` the first of them if they are too many. */
async function listWhole(quire: Quire, selection: ListConnectionsOptions): Promise<ConnectionPage> {
  const list = (after?: string) => quire.connections().list({ ...selection, after, pageSize: limits.pageSize });
  let page = await list();
  if (page.next === undefined) return page;
  // The pages of an order by rate can repeat or miss a connection. Only a part needs that order, to have the busiest.
  if (page.total <= JOINED_MAX && selection.order !== "age")
    return await listWhole(quire, { ...selection, order: "age" });
  const pages = [page];
  while (page.next !== undefined && pages.length < PAGES_MAX) {
    page = await list(page.next);
    pages.push(page);
  }
  return {
    ...page,
    items: [...new Map(pages.flatMap(({ items }) => items).map((each) => [each.id, each])).values()],
    unreportedBrokers: [...new Set(pages.flatMap(({ unreportedBrokers }) => unreportedBrokers))],
  };
}

function pageIn<Item>(all: readonly Item[], fields: Fields) {
  const start = fields.wholeNumber("after") ?? 0;
  const end = start + (fields.wholeNumber("pageSize", { min: 1, max: limits.pageSize }) ?? PAGE_SIZE_DEFAULT);
  return { items: all.slice(start, end), total: all.length, next: end < all.length ? String(end) : undefined };
}

const partOf = ({ next, items, total }: ConnectionPage): Pick<JoinedConnections, "part"> =>
  next === undefined ? {} : { part: { joined: items.length, connections: total } };

async function listClients(quire: Quire, fields: Fields): Promise<ClientsAnswer> {
  const [order = "age", contains = ""] = [fields.oneOf("order", CONNECTION_ORDERS), fields.text("contains")];
  let found = await listWhole(quire, { order });
  if (found.next !== undefined && contains !== "") found = await listWhole(quire, { order, contains });
  return {
    ...found,
    ...pageIn(clientRows(found.items, { order, contains }), fields),
    ...partOf(found),
  };
}

async function listOfClient(quire: Quire, fields: Fields): Promise<JoinedConnections> {
  const [protocol = "", host = "", user = "", clientId = "", id = ""] = IDENTITY.map((name) => fields.text(name));
  const client: ClientIdentity = { protocol, host, user, clientId, id };
  const order = fields.oneOf("order", CONNECTION_ORDERS) ?? "age";
  const contains = fields.text("contains") ?? "";
  const selection = { protocol, user: user || undefined, clientId: clientId || undefined, id: id || undefined, order };
  let found = await listWhole(quire, { ...selection, contains: host });
  if (found.next !== undefined && contains !== "") found = await listWhole(quire, { ...selection, contains });
  const own = found.items.filter(
    (connection) =>
      keyOfClient(identityOf(connection)) === keyOfClient(client) && connectionContains(connection, contains),
  );
  own.sort((a, b) => rankOf(order, a.openedMs, a) - rankOf(order, b.openedMs, b));
  return { ...found, ...pageIn(own, fields), ...partOf(found) };
}

/** The requests that list and close the connections of clients. */
export const connectionRoutes: readonly Route[] = [
  readRoute("/connections", PAGE_FIELDS, (quire, fields) =>
    quire.connections().list({ ...pageOf(fields), order: fields.oneOf("order", CONNECTION_ORDERS) }),
  ),
  {
    kind: "read",
    path: "/clients",
    memoryBytes: JOINED_BYTES,
    run: (quire, { query }) => listClients(quire, Fields.ofQuery(query, PAGE_FIELDS)),
  },
  {
    kind: "read",
    path: "/client-connections",
    memoryBytes: JOINED_BYTES,
    run: (quire, { query }) => listOfClient(quire, Fields.ofQuery(query, [...PAGE_FIELDS, ...IDENTITY])),
  },
  changeRoute("/connections/:connection/close", [], (quire, _, { connection }) =>
    quire.connections().close(connection),
  ),
];
