import { CONNECTION_ORDERS } from "../../base/connections/connection-description.js";
import { PAGE_FIELDS, pageOf } from "./read-routes.js";
import { changeRoute, type Route, readRoute } from "./routes.js";

/** The requests that list and close the connections of clients. */
export const connectionRoutes: readonly Route[] = [
  readRoute("/connections", PAGE_FIELDS, (quire, fields) =>
    quire.connections().list({ ...pageOf(fields), order: fields.oneOf("order", CONNECTION_ORDERS) }),
  ),
  changeRoute("/connections/:connection/close", [], (quire, _, { connection }) =>
    quire.connections().close(connection),
  ),
];
