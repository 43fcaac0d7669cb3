import { namedThings } from "../../../base/text/named-things.ts";
import type { Quire } from "../../../client/index.ts";
import type { StateKind } from "../../../tools/state-kinds/state-kind.ts";
import { halfMessagesPart } from "./half-messages-part.ts";

export const rocketmqKind: StateKind = {
  name: "half messages",
  title: "undecided and dead RocketMQ [half messages](#half-messages)",
  storedIn: { modules: ["half-messages"] },
  backup: { copied: "but not the outcomes of decided ones", part: halfMessagesPart },
  mirror: { omitted: "", find: ({ source, hasTopic }) => halfMessagesIn(source, hasTopic) },
  definition: { omitted: "", find: ({ quire }) => halfMessagesIn(quire, () => true) },
};

async function halfMessagesIn(quire: Quire, hasTopic: (name: string) => boolean): Promise<string[]> {
  const topics = (await quire.halfMessages().count()).topics.map(({ topic }) => topic);
  return namedThings(topics.filter(hasTopic), "topic", "the half messages of");
}
