/**
 * A topic can have a **companion**, in which records wait as delayed jobs until a broker moves them to the topic. The
 * companion belongs to this **target**: the target's access rules decide on it, and it is deleted, backed up, renamed
 * and mirrored with the target. Only its name links the two, so the link survives every kind of copy.
 */

import { matcher } from "../algorithms/matcher.ts";
import { QuireError } from "../errors.ts";

export const COMPANION_SUFFIX = ".quire-delayed";

/** The queue group of a companion whose jobs the brokers move. */
export const COMPANION_GROUP = "quire-delayed";

export const companionOf = (topic: string): string => topic + COMPANION_SUFFIX;

export const isCompanion = (topic: string): boolean => topic.endsWith(COMPANION_SUFFIX);

export const isCompanionGroup = (group: { readonly topic: string; readonly name: string }): boolean =>
  group.name === COMPANION_GROUP && isCompanion(group.topic);

/** Returns the name of any other topic unchanged. A repeated suffix does not escape the rules of the target. */
export function targetOf(topic: string): string {
  let end = topic.length;
  while (topic.endsWith(COMPANION_SUFFIX, end)) end -= COMPANION_SUFFIX.length;
  return topic.slice(0, end);
}

/** Matches the pattern of a consumer. It omits companions, whose records the consumer would get early and twice. */
export function subscriptionMatcher(pattern: string): (topic: string) => boolean {
  const matches = matcher(pattern);
  return (topic) => matches(topic) && !isCompanion(topic);
}

/** Checks a topic that is to get the messages of a queue, a mapping or dead letters. @throws QuireError INVALID_NAME */
export function checkNotCompanion(topic: string): void {
  if (!isCompanion(topic)) return;
  throw new QuireError(
    "INVALID_NAME",
    `the topic name ${topic} is reserved for delayed messages; choose one that does not end with ${COMPANION_SUFFIX}`,
    { details: { name: topic } },
  );
}
