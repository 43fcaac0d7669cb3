import { Fields } from "./fields.js";
import type { AbortAnswer } from "./messages.js";
import type { Route } from "./routes.js";

/** The requests that list and end open transactions. */
export const transactionRoutes: readonly Route[] = [
  {
    kind: "read",
    path: "/transactions",
    async run(quire, { query }) {
      Fields.ofQuery(query, []);
      return await quire.transactions().list();
    },
  },
  {
    kind: "change",
    path: "/transactions/:transaction/abort",
    async run(quire, { transaction, body }): Promise<AbortAnswer> {
      Fields.ofBody(body, []);
      return { outcome: await quire.transactions().abort(transaction) };
    },
  },
];
