import { type AccessRule, type Permission, ruledName } from "../../base/access/access.js";

/** Up to this many rules, reading all of them is as fast as an index, and needs no memory. */
const UNINDEXED_MAX = 8;

interface RuleIndex {
  /** By the name in the rule, including a final `*`. */
  readonly byName: ReadonlyMap<string, readonly AccessRule[]>;
  /** The lengths of the prefixes that occur. */
  readonly prefixLengths: readonly number[];
}

const indexes = new WeakMap<readonly AccessRule[], RuleIndex>();

/**
 * Adds to `found` the rules that may concern `permission`. The time does not grow with the number of rules, except for
 * a permission whose name is a prefix. `rules` must not change, because its index is kept.
 */
export function findRules(rules: readonly AccessRule[], permission: Permission, found: AccessRule[]): void {
  const name = ruledName(permission);
  if (rules.length <= UNINDEXED_MAX || name.endsWith("*")) {
    for (const rule of rules) found.push(rule);
    return;
  }
  const { byName, prefixLengths } = indexOf(rules);
  found.push(...(byName.get(name) ?? []));
  for (const length of prefixLengths)
    if (length <= name.length) found.push(...(byName.get(`${name.slice(0, length)}*`) ?? []));
}

function indexOf(rules: readonly AccessRule[]): RuleIndex {
  const known = indexes.get(rules);
  if (known !== undefined) return known;
  const byName = new Map<string, AccessRule[]>();
  const lengths = new Set<number>();
  for (const rule of rules) {
    if (byName.get(rule.name)?.push(rule) === undefined) byName.set(rule.name, [rule]);
    if (rule.name.endsWith("*")) lengths.add(rule.name.length - 1);
  }
  const index = { byName, prefixLengths: [...lengths] };
  indexes.set(rules, index);
  return index;
}
