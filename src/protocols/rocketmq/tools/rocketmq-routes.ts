import { Fields } from "../../../console/api/fields.js";
import type { Route } from "../../../console/api/routes.js";
import { type HalfMessagesAnswer, shownHalfMessage } from "../web/rocketmq-answers.js";

/** The requests that list and decide half messages. */
export const rocketmqRoutes: readonly Route[] = [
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
