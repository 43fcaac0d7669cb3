import type { AbortAnswer } from "./messages.ts";
import { changeRoute, type Route, readRoute } from "./routes.ts";

/** The requests that list and end open transactions. */
export const transactionRoutes: readonly Route[] = [
  readRoute("/transactions", [], (quire) => quire.transactions().list()),
  changeRoute(
    "/transactions/:transaction/abort",
    [],
    async (quire, _, { transaction }): Promise<AbortAnswer> => ({
      outcome: await quire.transactions().abort(transaction),
    }),
  ),
];
