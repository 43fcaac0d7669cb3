import { matcher } from "../../base/algorithms/matcher.ts";
import { QuireError } from "../../base/errors.ts";
import { targetOf } from "../../base/topics/companion-topic.ts";

export interface NamePatterns {
  /** Without patterns, every name matches. A companion topic matches if its target does. */
  readonly matches: (name: string) => boolean;
  /** A misspelt name must not pass for an empty choice. @throws QuireError TOPIC_NOT_FOUND */
  checkAllMatch(names: readonly string[], where: string): void;
}

/** @param patterns names of topics, in which `*` matches any text */
export function namePatterns(patterns: readonly string[]): NamePatterns {
  const matchers = patterns.map(matcher);
  return {
    matches: (name) => patterns.length === 0 || matchers.some((matches) => matches(targetOf(name))),
    checkAllMatch(names, where) {
      const unmatched = patterns.find((_, at) => !names.some((name) => matchers[at]?.(name)));
      if (unmatched !== undefined)
        throw new QuireError("TOPIC_NOT_FOUND", `${where} has no topic ${unmatched}; check --topic`, {
          details: { topic: unmatched },
        });
    },
  };
}
