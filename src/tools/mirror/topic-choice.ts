/** Decides which topics and groups a mirror copies, and under which names. */

import { matcher } from "../../base/algorithms/matcher.ts";
import { QuireError } from "../../base/errors.ts";
import { COMPANION_GROUP, targetOf } from "../../base/topics/companion-topic.ts";

export interface ChoiceFlags {
  /** Names, or patterns in which `*` matches any characters. */
  readonly topics: readonly string[];
  readonly exclude: readonly string[];
  /** Patterns for consumer groups and queue groups. */
  readonly groups: readonly string[];
  readonly prefix: string;
}

export interface TopicChoice {
  /** The names and patterns of the topics, before exclusions. */
  readonly patterns: readonly string[];
  /** The topics that are named without a `*`. */
  readonly named: readonly string[];
  readonly prefix: string;
  /** A companion topic is chosen with its target. */
  hasTopic(name: string): boolean;
  hasGroup(name: string): boolean;
}

const PATTERN = /^[A-Za-z0-9._*-]+$/;
const PREFIX = /^[A-Za-z0-9._-]*$/;

/** @throws QuireError INVALID_NAME */
export function topicChoice({ topics, exclude, groups, prefix }: ChoiceFlags): TopicChoice {
  if (!PREFIX.test(prefix))
    throw new QuireError(
      "INVALID_NAME",
      `--prefix ${JSON.stringify(prefix)} is invalid; use characters from A-Z a-z 0-9 . _ -`,
    );
  const isIncluded = anyOf(topics);
  const isExcluded = anyOf(exclude);
  const hasTopic = (name: string): boolean => isIncluded(targetOf(name)) && !isExcluded(targetOf(name));
  const isChosenGroup = anyOf(groups);
  return {
    patterns: topics,
    named: topics.filter((name) => !name.includes("*") && hasTopic(name)),
    prefix,
    hasTopic,
    // Without its group, a companion would deliver its finished jobs again.
    hasGroup: (name) => name === COMPANION_GROUP || isChosenGroup(name),
  };
}

function anyOf(patterns: readonly string[]): (name: string) => boolean {
  const invalid = patterns.find((pattern) => !PATTERN.test(pattern));
  if (invalid !== undefined) {
    throw new QuireError(
      "INVALID_NAME",
      `${JSON.stringify(invalid)} is neither a name nor a pattern; use characters from A-Z a-z 0-9 . ` +
        "_ -, and * for any text",
    );
  }
  const matchers = patterns.map(matcher);
  return (name) => matchers.some((matches) => matches(name));
}
