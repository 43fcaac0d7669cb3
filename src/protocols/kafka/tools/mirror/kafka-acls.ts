import type { AccessRule } from "../../../../base/access/access.ts";
import type { SourceRules } from "../../../../tools/mirror/mirror-source.ts";
import { type Acl, AclProblem, PermissionType, partsOf, ruleOf } from "../../model/acl.ts";
import { ErrorCode } from "../../protocol/error-codes.ts";
import { DescribeAclsClient } from "../wire-client/generated/describe-acls.ts";
import type { KafkaCluster } from "../wire-client/kafka-cluster.ts";
import { succeeded } from "../wire-client/kafka-error.ts";

/** The number 1 means "any" in each of these fields. */
const ALL_ACLS = {
  resourceTypeFilter: 1,
  patternTypeFilter: 1,
  operation: 1,
  permissionType: 1,
  resourceNameFilter: null,
  principalFilter: null,
  hostFilter: null,
};

/** Returns no ACLs for a cluster without an authorizer. */
export async function listAcls(cluster: KafkaCluster): Promise<Acl[]> {
  const response = await cluster.askAny((address) => cluster.brokers.send(address, DescribeAclsClient, ALL_ACLS));
  if (response.errorCode === ErrorCode.SECURITY_DISABLED) return [];
  return succeeded("listing the ACLs", response).resources.flatMap(({ acls, ...resource }) =>
    acls.map((acl) => ({ ...resource, ...acl })),
  );
}

/** Translates ACLs. A principal with a denial that has no rule gets no grants, because it would get too much. */
export function rulesOfAcls(acls: readonly Acl[]): SourceRules {
  const translated = acls.map((acl) => ({ acl, rule: ruleOf(acl) }));
  const isDenial = ({ permissionType }: Acl): boolean => permissionType === PermissionType.deny;
  const failed = translated.flatMap(({ acl, rule }) => (rule instanceof AclProblem ? { acl, why: rule.message } : []));
  const held = new Set(failed.flatMap(({ acl }) => (isDenial(acl) ? acl.principal : [])));
  const isHeld = (acl: Acl): boolean =>
    !isDenial(acl) && (held.has(acl.principal) || held.has("User:*") || (acl.principal === "User:*" && held.size > 0));
  const byReason = Map.groupBy(failed, ({ acl, why }) => `an ACL of ${acl.principal}: ${why}`);
  return {
    rules: joined(translated.flatMap(({ acl, rule }) => (rule instanceof AclProblem || isHeld(acl) ? [] : rule))),
    leftOut: [
      ...byReason.keys(),
      ...[...held].map(
        (principal) =>
          `the grants that apply to ${principal}, also those for User:*, because one of its denials is not copied`,
      ),
    ],
  };
}

/** ALTER and ALTER_CONFIGS on a topic become the one rule that Quire's own calls need, as in CreateAcls. */
function joined(rules: readonly AccessRule[]): AccessRule[] {
  const keyOf = ({ principal, resource, name, operation, deny }: AccessRule): string =>
    JSON.stringify([principal, resource, name, operation, deny]);
  const keys = new Set(rules.map(keyOf));
  return rules.flatMap((rule) => {
    const whole: AccessRule = { ...rule, operation: "alter" };
    const parts = partsOf(whole);
    const isPart = parts.length > 1 && parts.some(({ operation }) => operation === rule.operation);
    if (!isPart || !parts.every((part) => keys.has(keyOf(part)))) return rule;
    return rule.operation === parts[0]?.operation ? whole : [];
  });
}
