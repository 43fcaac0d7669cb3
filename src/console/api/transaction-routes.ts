import { shownHalfMessage } from "../web/model/transactions.js";
import { Fields } from "./fields.js";
import type { AbortAnswer, HalfMessagesAnswer } from "./messages.js";
import type { Route } from "./routes.js";

/** The requests that list and end open transactions and half messages. */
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
  {
    kind: "read",
    path: "/half-messages",
    async run(quire, { query }) {
      Fields.ofQuery(query, []);
      return await quire.halfMessages().count();
    },
  },
  {
    kind: "read",
    path: "/topics/:topic/half-messages",
    async run(quire, { topic, query }): Promise<HalfMessagesAnswer> {
      const fields = Fields.ofQuery(query, ["state", "after"]);
      const page = await quire.halfMessages().list(topic, { state: fields.oneOf("state", ["undecided", "dead"]), pageToken: fields.text("after") });
      return { items: page.messages.map(shownHalfMessage), next: page.nextPageToken };
    },
  },
  ...(["commit", "discard"] as const).map(
    (verb): Route => ({
      kind: "change",
      path: `/topics/:topic/half-messages/:transaction/${verb}`,
      async run(quire, { topic, transaction, body }) {
        Fields.ofBody(body, []);
        await quire.halfMessages()[verb](topic, transaction);
        return {};
      },
    }),
  ),
];
