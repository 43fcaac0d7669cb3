/** Names a topic in the sentences and commands of a problem. */
import { titleOf } from "../../../base/topics/display-name.ts";
import { topicWords } from "../../../base/topics/name-words.ts";
import type { Findings } from "./findings.ts";

export type Naming = Pick<Findings, "names">;

/** `topic orders`, or `AMQP queue 'orders'`. */
export const topicTitle = (topic: string, { names }: Naming): string => titleOf({ topic, display: names?.of(topic) });

/** Like `topicTitle`, without the word "topic". */
export const listedTopic = (topic: string, naming: Naming): string => topicTitle(topic, naming).replace(/^topic /, "");

/** `topics a, b`, or `topic a, AMQP queue 'b'` if some have other names. */
export function topicsTitle(topics: readonly string[], naming: Naming): string {
  const titles = topics.map((topic) => topicTitle(topic, naming));
  const arePlain = topics.length > 1 && topics.every((topic, at) => titles[at] === `topic ${topic}`);
  return arePlain ? `topics ${topics.join(", ")}` : titles.join(", ");
}

export const topicArguments = (topic: string, { names }: Naming): string =>
  topicWords({ topic, display: names?.of(topic) });
