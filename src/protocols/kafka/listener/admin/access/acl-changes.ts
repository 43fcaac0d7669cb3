/** Decides which rules a request adds or removes. No decision allows more than the request asks for. */

import type { AccessRule } from "../../../../../base/access/access.ts";
import { holderOf } from "../../../../../base/access/principals.ts";
import { QuireError } from "../../../../../base/errors.ts";
import { ANONYMOUS_USER } from "../../../../../base/settings/listener-security.ts";
import { ruleKey } from "../../../../../core/cluster/metadata/rule-table.ts";
import { type Acl, AclProblem, aclsOf, partsOf, ruleOf } from "../../../model/acl.ts";
import { refuse } from "../refusal.ts";
import { type AclFilter, matches } from "./acl-filter.ts";

/** The rule to add for an ACL, or its refusal. */
export type Creation = AccessRule | QuireError;

interface AclSupport {
  /** Whether `auth.mode` is required. Otherwise, a client without a login may do everything. */
  readonly requiresLogins?: boolean | undefined;
}

/** Whether the request or the cluster has a rule that differs from the decided one only in this operation. */
type HasSibling = (operation: AccessRule["operation"]) => boolean;

const invalid = (message: string): never => refuse("INVALID_REQUEST", message);

/** Returns one decision for each ACL. @param rulesOf returns the present rules of a principal without conditions */
export function creationsOf(
  acls: readonly Acl[],
  rulesOf: (principal: string) => readonly AccessRule[],
  support: AclSupport,
): Creation[] {
  const asked = acls.map(ruleOf);
  const isRule = (each: AccessRule | AclProblem): each is AccessRule => !(each instanceof AclProblem);
  const holders = new Set(asked.filter(isRule).map(({ principal }) => holderOf(principal)));
  const present = [...holders].flatMap((holder) => rulesOf(holder));
  const presentKeys = new Set(present.map(ruleKey));
  const decideBeside = (siblings: readonly AccessRule[]): Creation[] => {
    const known = new Set([...present.flatMap(partsOf), ...siblings].map(ruleKey));
    return asked.map((rule) => {
      try {
        if (!isRule(rule)) return invalid(rule.message);
        const hasSibling: HasSibling = (operation) => known.has(ruleKey({ ...rule, operation }));
        const operation = operationFor(rule, hasSibling, support);
        // A part that has a rule of its own would be listed twice beside `alter`.
        const hasPart = partsOf({ ...rule, operation }).some((part) => presentKeys.has(ruleKey(part)));
        return hasPart ? rule : { ...rule, operation };
      } catch (thrown) {
        if (thrown instanceof QuireError) return thrown;
        throw thrown;
      }
    });
  };
  // A refused ACL gets no rule, so it cannot stand for a sibling.
  const first = decideBeside(asked.filter(isRule));
  return decideBeside(asked.filter((_, at) => !(first[at] instanceof QuireError)).filter(isRule));
}

function operationFor(rule: AccessRule, hasSibling: HasSibling, support: AclSupport): AccessRule["operation"] {
  const { operation, resource } = rule;
  if (holderOf(rule.principal) === `user:${ANONYMOUS_USER}` && !support.requiresLogins)
    invalid("no rule restricts User:ANONYMOUS here; require a login with auth.mode, and use an anonymous listener");
  const isPart = resource === "topic" && (operation === "add-partitions" || operation === "alter-configs");
  const isWhole = isPart && hasSibling("add-partitions") && hasSibling("alter-configs");
  return isWhole ? "alter" : operation;
}

export interface Deletion {
  readonly rule: AccessRule;
  /**
   * The ACLs that each filter reports, by the filter's position. An ACL appears once, so a response is no larger than
   * all rules.
   */
  readonly acls: readonly { readonly filter: number; readonly acl: Acl }[];
  /** The part of the rule that stays, as a rule of its own. */
  readonly rest?: AccessRule;
}

/**
 * Without exact ACLs, half of a rule that allows takes the whole rule with it. Half of a rule that denies cannot,
 * because that would allow the other half.
 */
export function deletionOf(filters: readonly AclFilter[], rule: AccessRule): Deletion | undefined {
  const all = aclsOf(rule).map((acl) => ({ acl, filter: filters.findIndex((filter) => matches(filter, acl)) }));
  const acls = all.filter(({ filter }) => filter >= 0);
  const [first] = acls;
  if (first === undefined) return undefined;
  const rest = partsOf(rule).find((_, at) => all[at]?.filter === -1);
  return rest === undefined ? { rule, acls } : { rule, acls, rest };
}

export const distinctRules = (rules: readonly AccessRule[]): AccessRule[] => [
  ...new Map(rules.map((rule) => [ruleKey(rule), rule])).values(),
];
