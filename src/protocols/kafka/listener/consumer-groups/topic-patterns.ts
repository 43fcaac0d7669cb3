import { RE2JS, RE2JSException } from "re2js";
import type { Sliced } from "../../../../base/scheduler/sliced.ts";
import type { TopicInfo } from "../../../../core/cluster/view.ts";

const LENGTH_MAX = 2_048;
/** Matching takes at most one step for each instruction and each character of a name. */
const INSTRUCTIONS_MAX = 4_096;
const KEPT_MAX = 256;

type Topics = readonly Pick<TopicInfo, "name">[];

interface Result {
  readonly topics: Topics;
  readonly names: readonly string[];
}

/** Returns why a pattern is refused, or undefined. */
export function checkPattern(pattern: string): string | undefined {
  if (pattern.length > LENGTH_MAX)
    return (
      `the regular expression has ${pattern.length} characters; the limit is ${LENGTH_MAX}; ` +
      "subscribe by names instead"
    );
  try {
    const size = RE2JS.compile(pattern).programSize();
    return size > INSTRUCTIONS_MAX
      ? `the regular expression takes ${size} instructions; the limit is ${INSTRUCTIONS_MAX}; use fewer repetitions`
      : undefined;
  } catch (thrown) {
    if (!(thrown instanceof RE2JSException)) throw thrown;
    return `the regular expression is not valid in RE2's syntax: ${thrown.message}`;
  }
}

/**
 * Finds the topics whose whole names match a regular expression. RE2 never backtracks, so no pattern can take
 * exponential time. Patterns come from clients, so never pass them to JavaScript's `RegExp`.
 */
export class TopicPatterns {
  /** The results of the most recently used patterns. Compiled patterns are not kept, because their automata grow. */
  readonly #results = new Map<string, Result>();

  /** @param pattern has passed `checkPattern` @param topics the same object as long as no topic changes */
  *match(pattern: string, topics: Topics): Sliced<readonly string[]> {
    const known = this.#results.get(pattern);
    const result = known?.topics === topics ? known : yield* matchAll(pattern, topics, known);
    this.#results.delete(pattern);
    this.#results.set(pattern, result);
    for (const oldest of this.#results.keys()) if (this.#results.size > KEPT_MAX) this.#results.delete(oldest);
    return result.names;
  }
}

/** Tests only the names that `known` has not tested. */
function* matchAll(pattern: string, topics: Topics, known: Result | undefined): Sliced<Result> {
  const compiled = RE2JS.compile(pattern);
  const tested = new Set(known?.topics.map(({ name }) => name));
  const matched = new Set(known?.names);
  const names: string[] = [];
  for (const { name } of topics) {
    if (tested.has(name) ? matched.has(name) : compiled.testExact(name)) names.push(name);
    yield;
  }
  return { topics, names };
}
