import { isCompanion, targetOf } from "../../base/topics/companion-topic.ts";
import type { Quire } from "../../client/index.ts";
import { forEachLimited } from "../backup/for-each-limited.ts";
import { topicChoice } from "./topic-choice.ts";

const TOPICS_AT_ONCE = 16;

/**
 * Lets a mirror's copies deliver their delayed messages, and returns the names of those that have a companion. The
 * write ends the copy of a companion. The brokers drop its record, which is no delayed message.
 *
 * @param patterns names of topics, or patterns in which `*` matches any characters
 */
export async function promote(quire: Quire, patterns: readonly string[]): Promise<string[]> {
  const { hasTopic } = topicChoice({ topics: patterns, exclude: [], groups: [], prefix: "" });
  const companions = (await quire.topics())
    .map(({ name }) => name)
    .filter((name) => isCompanion(name) && hasTopic(name));
  await forEachLimited(companions, TOPICS_AT_ONCE, async (name) => void (await quire.topic(name).send("promoted")));
  return companions.map(targetOf);
}
