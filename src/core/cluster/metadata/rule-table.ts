import type { AccessRule } from "../../../base/access/access.ts";
import { holderOf } from "../../../base/access/principals.ts";
import { accessLimits } from "../../../base/limits.ts";
import type { ChangeRules } from "../access-info.ts";
import { checkAccessLimit } from "./access-limit.ts";

const NO_RULES: readonly AccessRule[] = [];

/** Identifies a rule. No field can contain the separator, which sorts before every other character. */
export const ruleKey = ({ principal, resource, name, operation, deny }: AccessRule): string =>
  `${principal}\n${resource}\n${name}\n${operation}\n${deny ? "deny" : "allow"}`;

/** The access rules, by their principals without conditions. A change replaces only the arrays that change. */
export class RuleTable {
  readonly #byPrincipal = new Map<string, readonly AccessRule[]>();
  #count = 0;

  of(principal: string): readonly AccessRule[] {
    return this.#byPrincipal.get(principal) ?? NO_RULES;
  }

  all(): AccessRule[] {
    return [...this.#byPrincipal.values()].flat();
  }

  /** @throws QuireError QUOTA_EXCEEDED; no rule has then changed */
  change({ add, remove }: Pick<ChangeRules, "add" | "remove">): { added: number; removed: number } {
    const drafts = new Map<string, Map<string, AccessRule>>();
    const draftOf = (changed: AccessRule): Map<string, AccessRule> => {
      const principal = holderOf(changed.principal);
      return drafts.getOrInsertComputed(
        principal,
        () => new Map(this.of(principal).map((rule) => [ruleKey(rule), rule])),
      );
    };
    const removed = remove.filter((rule) => draftOf(rule).delete(ruleKey(rule)));
    const added = add.filter((rule) => !draftOf(rule).has(ruleKey(rule)) && draftOf(rule).set(ruleKey(rule), rule));
    const count = this.#count + added.length - removed.length;
    checkAccessLimit("the cluster", "access rules", { count, limit: accessLimits.rules });
    this.#count = count;
    for (const principal of new Set([...removed, ...added].map((rule) => holderOf(rule.principal)))) {
      const rules = [...(drafts.get(principal)?.values() ?? [])];
      if (rules.length === 0) this.#byPrincipal.delete(principal);
      else this.#byPrincipal.set(principal, rules);
    }
    return { added: added.length, removed: removed.length };
  }

  deleteAllOf(principal: string): void {
    this.#count -= this.of(principal).length;
    this.#byPrincipal.delete(principal);
  }
}
