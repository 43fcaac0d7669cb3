/** Regular expressions for names. JavaScript's `RegExp` would backtrack, and one pattern could stop every broker. */
import { createRequire } from "node:module";
import type * as Re2 from "re2js";
import { amqpLimits } from "../../../base/amqp/amqp-limits.js";

/** Loaded at its first use, because most brokers never need it. */
const re2 = (): typeof Re2 => createRequire(import.meta.url)("re2js");

/** RE2 has no lookahead, but RabbitMQ's users often exclude names with `^(?!amq\.)`. A `|` in the rest would begin an alternative without the exclusion. */
const EXCLUSION = /^\^\(\?!((?:\\.|[^\\()[])*)\)(?![*+?{])([^|]*)$/;

function compile(pattern: string, flags = 0): [wanted: Re2.RE2JS, ...excluded: Re2.RE2JS[]] {
  const { RE2JS } = re2();
  const [, excluded, rest] = EXCLUSION.exec(pattern) ?? [];
  return excluded === undefined ? [RE2JS.compile(pattern, flags)] : [RE2JS.compile(`^${rest}`, flags), RE2JS.compile(`^(?:${excluded})`, flags)];
}

/** Returns why a pattern is refused, or undefined. */
export function patternProblem(pattern: string): string | undefined {
  const { patternLength, patternInstructions } = amqpLimits;
  if (pattern.length > patternLength) return `has ${pattern.length} characters; the limit is ${patternLength}`;
  try {
    const size = compile(pattern).reduce((sum, part) => sum + part.programSize(), 0);
    return size > patternInstructions ? `takes ${size} instructions; the limit is ${patternInstructions}; use fewer repetitions` : undefined;
  } catch (thrown) {
    if (!(thrown instanceof re2().RE2JSException)) throw thrown;
    return `is not valid in RE2's syntax, and the only lookahead is a leading ^(?!a|b): ${thrown.message}`;
  }
}

/** Returns a test of whether a name contains a match. The pattern must have no `patternProblem`. */
export function namePattern(pattern: string, { ignoresCase = false } = {}): (name: string) => boolean {
  const [wanted, excluded] = compile(pattern, ignoresCase ? re2().RE2JS.CASE_INSENSITIVE : 0);
  return (name) => wanted.matcher(name).find() && excluded?.matcher(name).find() !== true;
}
