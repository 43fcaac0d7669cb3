import type { ProtocolPages } from "../../../console/web/shell/protocol-pages.ts";
import { withQuery } from "../../../console/web/shell/requests.ts";
import { onTopic } from "../../../console/web/shell/rights.ts";
import { HalfMessages, HalfMessageTopics, halfMessagesLink } from "./half-messages.tsx";

export const rocketmqPages: ProtocolPages = {
  view([view, topic, part]) {
    if (view !== "topics" || topic === undefined || part !== "half-messages") return undefined;
    return { needs: [onTopic("read", topic)], page: <HalfMessages key={topic} topic={topic} /> };
  },
  TransactionsSection: HalfMessageTopics,
  problemLink: ({ kind, topic }) =>
    kind === "HALF_MESSAGES_DEAD" && topic !== undefined ? `${halfMessagesLink(topic)}?state=dead` : undefined,
  remedies: {
    "half-message list": ({ operand, flags }) => ({
      text: "Show the half messages",
      href: withQuery(halfMessagesLink(operand), flags),
    }),
  },
};
