import { QuireError } from "../../base/errors.js";

export interface NamePatterns {
  /** Without patterns, every name matches. */
  readonly matches: (name: string) => boolean;
  /** A misspelt name must not pass for an empty choice. @throws QuireError TOPIC_NOT_FOUND */
  checkAllMatch(names: readonly string[], where: string): void;
}

/** @param patterns names of topics, in which `*` matches any text */
export function namePatterns(patterns: readonly string[]): NamePatterns {
  const expressions = patterns.map((pattern) => new RegExp(`^${pattern.replace(/[^\w*]/g, "\\$&").replace(/\*+/g, ".*")}$`));
  return {
    matches: (name) => patterns.length === 0 || expressions.some((expression) => expression.test(name)),
    checkAllMatch(names, where) {
      const unmatched = patterns.find((_, at) => !names.some((name) => expressions[at]?.test(name)));
      if (unmatched !== undefined)
        throw new QuireError("TOPIC_NOT_FOUND", `${where} has no topic ${unmatched}; check --topic`, { details: { topic: unmatched } });
    },
  };
}
