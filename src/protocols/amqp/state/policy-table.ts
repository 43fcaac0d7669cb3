import { describeObject, preconditionFailed } from "../model/amqp-refusals.ts";
import { type PolicyTarget, targetsOf } from "../model/policy-definition.ts";
import type { PolicySpec, RevisedPolicy } from "../model/topology.ts";
import { namePattern, patternProblem } from "./name-pattern.ts";

/** @throws QuireError PRECONDITION_FAILED */
export function checkPolicyPattern(policy: PolicySpec): void {
  const problem = patternProblem(policy.pattern);
  if (problem === undefined) return;
  const remedy = policy.pattern.includes("(?!")
    ? "; to exclude names, match them with a policy of higher priority"
    : "";
  throw preconditionFailed(`the pattern of ${describeObject("policy", policy)} ${problem}${remedy}`, policy);
}

/** Returns a policy as `set-policy` stores it. */
export const revised = <Policy extends PolicySpec>(policy: Policy): Policy & RevisedPolicy => ({
  ...policy,
  followsRabbitMq: true,
});

interface Entry {
  readonly policy: PolicySpec;
  readonly targets: readonly PolicyTarget[];
  readonly matches: (name: string) => boolean;
}

const applies = ({ targets, matches }: Entry, target: PolicyTarget, name: string): boolean =>
  targets.includes(target) && matches(name);

/**
 * The policies of one virtual host. Of those that match, the one with the highest priority applies, and of equal ones
 * the first by name.
 */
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

  /**
   * Returns a test of whether this policy alone matches an object. The policy must have passed `checkPolicyPattern`.
   */
  set(policy: PolicySpec): (target: PolicyTarget, name: string) => boolean {
    const entry = { policy, targets: targetsOf(policy), matches: namePattern(policy.pattern).matches };
    this.delete(policy.name);
    this.#entries = [...this.#entries, entry].sort(
      ({ policy: a }, { policy: b }) => b.priority - a.priority || (a.name < b.name ? -1 : 1),
    );
    return (target, name) => applies(entry, target, name);
  }

  delete(name: string): void {
    this.#entries = this.#entries.filter(({ policy }) => policy.name !== name);
  }
}
