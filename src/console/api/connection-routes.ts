import { CONNECTION_ORDERS } from "../../base/connections/connection-description.js";
import { Fields } from "./fields.js";
import { PAGE_FIELDS, pageOf } from "./read-routes.js";
import type { Route } from "./routes.js";

/** The requests that list and close the connections of clients. */
export const connectionRoutes: readonly Route[] = [
  {
    kind: "read",
    path: "/connections",
    async run(quire, { query }) {
      const fields = Fields.ofQuery(query, PAGE_FIELDS);
      return await quire.connections().list({ ...pageOf(fields), order: fields.oneOf("order", CONNECTION_ORDERS) });
    },
  },
  {
    kind: "change",
    path: "/connections/:connection/close",
    async run(quire, { connection, body }) {
      Fields.ofBody(body, []);
      await quire.connections().close(connection);
      return {};
    },
  },
];
