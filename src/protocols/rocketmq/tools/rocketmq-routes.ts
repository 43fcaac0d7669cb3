import { changeRoute, type Route, readRoute } from "../../../console/api/routes.ts";
import { type HalfMessagesAnswer, shownHalfMessage } from "../web/rocketmq-answers.ts";

/** The requests that list and decide half messages. */
export const rocketmqRoutes: readonly Route[] = [
  readRoute("/half-messages", [], (quire) => quire.halfMessages().count()),
  readRoute(
    "/topics/:topic/half-messages",
    ["state", "after"],
    async (quire, fields, { topic }): Promise<HalfMessagesAnswer> => {
      const page = await quire
        .halfMessages()
        .list(topic, { state: fields.oneOf("state", ["undecided", "dead"]), pageToken: fields.text("after") });
      return { items: page.messages.map(shownHalfMessage), next: page.nextPageToken };
    },
  ),
  ...(["commit", "discard"] as const).map(
    (verb): Route =>
      changeRoute(`/topics/:topic/half-messages/:transaction/${verb}`, [], (quire, _, { topic, transaction }) =>
        quire.halfMessages()[verb](topic, transaction),
      ),
  ),
];
