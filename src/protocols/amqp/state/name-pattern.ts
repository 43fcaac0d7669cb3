/** Regular expressions for names. JavaScript's `RegExp` would backtrack, and one pattern could stop every broker. */
import { createRequire } from "node:module";
import type * as Re2 from "re2js";
import { amqpLimits } from "../model/amqp-limits.ts";

/** Loaded at its first use, because most brokers never need it. */
const re2 = (): typeof Re2 => createRequire(import.meta.url)("re2js");

/**
 * RE2 has no lookahead, but RabbitMQ's users often exclude names with `^(?!amq\.)`. A `|` in the rest would begin an
 * alternative without the exclusion.
 */
export const EXCLUSION = /^\^\(\?!((?:\\.|[^\\()[])*)\)(?![*+?{])([^|]*)$/;

/** Plain text with anchors, such as `^orders\.` or `.*`. Most policies have such a pattern. */
const LITERAL = /^(\^?)((?:[\w:/-]|\\\.)*)(\$|\.\*)?$/;

/** RE2 takes microseconds for each name, and a policy is compared with all queues within one command. */
function literalTest(pattern: string): NamePattern["matches"] | undefined {
  const [, start, escaped, end] = LITERAL.exec(pattern) ?? [];
  if (escaped === undefined) return undefined;
  const text = escaped.replaceAll("\\", "");
  if (end === "$") return start === "" ? (name) => name.endsWith(text) : (name) => name === text;
  return start === "" ? (name) => name.includes(text) : (name) => name.startsWith(text);
}

export interface NamePattern {
  /** Matching takes at most this many steps for each character. */
  readonly instructions: number;
  /** Whether the name contains a match. */
  readonly matches: (name: string) => boolean;
}

/** The pattern must have no `patternProblem`. */
export function namePattern(pattern: string, { ignoresCase = false } = {}): NamePattern {
  const { RE2JS } = re2();
  const flags = ignoresCase ? RE2JS.CASE_INSENSITIVE : 0;
  const [, exclusion, rest] = EXCLUSION.exec(pattern) ?? [];
  const wanted = RE2JS.compile(exclusion === undefined ? pattern : `^${rest}`, flags);
  const excluded = exclusion === undefined ? undefined : RE2JS.compile(`^(?:${exclusion})`, flags);
  return {
    instructions: wanted.programSize() + (excluded?.programSize() ?? 0),
    matches:
      (ignoresCase ? undefined : literalTest(pattern)) ??
      ((name) => wanted.matcher(name).find() && excluded?.matcher(name).find() !== true),
  };
}

/** Returns why a pattern is refused, or undefined. */
export function patternProblem(pattern: string): string | undefined {
  const { patternLength, patternInstructions } = amqpLimits;
  if (pattern.length > patternLength) return `has ${pattern.length} characters; the limit is ${patternLength}`;
  try {
    const size = namePattern(pattern).instructions;
    return size > patternInstructions
      ? `takes ${size} instructions; the limit is ${patternInstructions}; use fewer repetitions`
      : undefined;
  } catch (thrown) {
    if (!(thrown instanceof re2().RE2JSException)) throw thrown;
    return `is not valid in RE2's syntax, and the only lookahead is a leading ^(?!a|b): ${thrown.message}`;
  }
}
