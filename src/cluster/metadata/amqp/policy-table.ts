import { createRequire } from "node:module";
import type * as Re2 from "re2js";
import { amqpLimits } from "../../../base/amqp/amqp-limits.js";
import { describeObject, preconditionFailed } from "../../../base/amqp/amqp-refusals.js";
import { type PolicyTarget, targetsOf } from "../../../base/amqp/policy-definition.js";
import type { PolicySpec } from "../../../base/amqp/topology.js";

/** Loaded at its first use, because most brokers never need it. JavaScript's `RegExp` would backtrack, and one pattern could stop every broker. */
const re2 = (): typeof Re2 => createRequire(import.meta.url)("re2js");

/** @throws QuireError PRECONDITION_FAILED */
export function checkPolicyPattern(policy: PolicySpec): void {
  const problem = patternProblem(policy.pattern);
  if (problem === undefined) return;
  const remedy = policy.pattern.includes("(?!") ? "; to exclude names, match them with a policy of higher priority" : "";
  throw preconditionFailed(`the pattern of ${describeObject("policy", policy)} ${problem}${remedy}`, policy);
}

/** Returns why a regular expression for names is refused, or undefined. */
export function patternProblem(pattern: string): string | undefined {
  const { patternLength, patternInstructions } = amqpLimits;
  if (pattern.length > patternLength) return `has ${pattern.length} characters; the limit is ${patternLength}`;
  const { RE2JS, RE2JSException } = re2();
  try {
    const size = RE2JS.compile(pattern).programSize();
    return size > patternInstructions ? `takes ${size} instructions; the limit is ${patternInstructions}; use fewer repetitions` : undefined;
  } catch (thrown) {
    if (!(thrown instanceof RE2JSException)) throw thrown;
    return `is not valid in RE2's syntax, which has no lookahead: ${thrown.message}`;
  }
}

interface Entry {
  readonly policy: PolicySpec;
  readonly targets: readonly PolicyTarget[];
  readonly pattern: Re2.RE2JS;
}

const applies = ({ targets, pattern }: Entry, target: PolicyTarget, name: string): boolean => targets.includes(target) && pattern.matcher(name).find();

/** The policies of one virtual host. Of those that match, the one with the highest priority applies, and of equal ones the first by name. */
export class PolicyTable {
  /** In the order of precedence. */
  #entries: readonly Entry[] = [];

  get all(): PolicySpec[] {
    return this.#entries.map(({ policy }) => policy);
  }

  get(name: string): PolicySpec | undefined {
    return this.#entries.find(({ policy }) => policy.name === name)?.policy;
  }

  policyFor(target: PolicyTarget, name: string): PolicySpec | undefined {
    return this.#entries.find((entry) => applies(entry, target, name))?.policy;
  }

  /** Returns a test of whether this policy alone matches an object. The policy must have passed `checkPolicyPattern`. */
  set(policy: PolicySpec): (target: PolicyTarget, name: string) => boolean {
    const entry = { policy, targets: targetsOf(policy), pattern: re2().RE2JS.compile(policy.pattern) };
    this.delete(policy.name);
    this.#entries = [...this.#entries, entry].sort(({ policy: a }, { policy: b }) => b.priority - a.priority || (a.name < b.name ? -1 : 1));
    return (target, name) => applies(entry, target, name);
  }

  delete(name: string): void {
    this.#entries = this.#entries.filter(({ policy }) => policy.name !== name);
  }
}
