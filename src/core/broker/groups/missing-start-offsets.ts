import { limits } from "../../../base/limits.ts";
import { subscriptionMatcher } from "../../../base/topics/companion-topic.ts";
import type { GroupInfo, GroupSubscription } from "../../cluster/group-info.ts";
import type { TopicInfo } from "../../cluster/view.ts";

/** The topics for which a group needs start offsets. */
export interface MissingStartOffsets {
  readonly topics: readonly TopicInfo[];
  /** Topic names or a pattern, to be added to `GroupInfo.topics` after the start offsets are committed. */
  readonly marks: readonly string[];
}

/** Whether an item of `GroupInfo.topics` is a pattern. Topic names contain no `*`. */
export const isPattern = (topic: string): boolean => topic.includes("*");

/**
 * Finds the subscribed topics for which the group needs start offsets. A topic needs none if `GroupInfo.topics`
 * contains its name or a matching pattern. The group then already has a position in the topic, or the topic was created
 * after the name or pattern was added, and is read from its first record. If `GroupInfo.topics` is full, names may be
 * missing from this list. No topic is then returned, because a start offset could skip records.
 */
export function missingStartOffsets(
  group: Pick<GroupInfo, "topics"> | undefined,
  { topics: names, pattern }: GroupSubscription,
  topics: readonly TopicInfo[],
): MissingStartOffsets {
  const begun = new Set(group?.topics);
  if (begun.size >= limits.topicsPerSubscription) return { topics: [], marks: [] };
  const subscribed = new Set(names);
  const matches = pattern === "" ? (name: string): boolean => subscribed.has(name) : subscriptionMatcher(pattern);
  const patterns = [...begun].filter(isPattern).map(subscriptionMatcher);
  const found = topics.filter(
    ({ name }) => matches(name) && !begun.has(name) && !patterns.some((isBegun) => isBegun(name)),
  );
  const marks = pattern === "" ? found.map(({ name }) => name) : begun.has(pattern) ? [] : [pattern];
  return { topics: found, marks };
}
