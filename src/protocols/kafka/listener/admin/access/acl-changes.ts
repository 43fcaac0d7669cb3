/** Decides which rules a request adds or removes. No decision allows more than the request asks for. */
import { type AccessRule, CORE_RESOURCES, type Resource } from "../../../../../base/access/access.js";
import { isAnyName, isAnyRole, PLAIN_NAMES, STORED_NAMES } from "../../../../../base/access/access-names.js";
import { isRuleName } from "../../../../../base/access/rule-names.js";
import { QuireError } from "../../../../../base/errors.js";
import { limits } from "../../../../../base/limits.js";
import { ruleKey } from "../../../../../core/cluster/metadata/rule-table.js";
import { refuse, shown } from "../refusal.js";
import {
  type Acl,
  type AclFilter,
  aclsOf,
  CLUSTER_NAME,
  KafkaOnlyOperation,
  matches,
  OPERATIONS,
  PatternType,
  PermissionType,
  RESOURCE_TYPES,
} from "./acl.js";

/** The rule to add for an ACL; null if the ACL needs none; or its refusal. */
export type Creation = AccessRule | null | QuireError;

/** What a rule is about, without its operation. */
type Subject = Omit<AccessRule, "operation">;

/**
 * Whether the request has an ACL with this operation for the same subject, or the cluster has a rule that stands for
 * it.
 */
type HasSibling = (operation: number) => boolean;

/** Returns one decision for each ACL. @param rulesOf returns the present rules of a principal */
export function creationsOf(acls: readonly Acl[], rulesOf: (principal: string) => readonly AccessRule[]): Creation[] {
  const keyOf = (acl: Acl, operation = acl.operation): string =>
    JSON.stringify([
      acl.resourceType,
      acl.resourceName,
      acl.patternType,
      acl.principal,
      acl.host,
      acl.permissionType,
      operation,
    ]);
  const principals = new Set(acls.map(({ principal }) => principal.charAt(0).toLowerCase() + principal.slice(1)));
  const present = [...principals].flatMap((principal) => rulesOf(principal).flatMap(aclsOf));
  const decideBeside = (siblings: readonly Acl[]): Creation[] => {
    const known = new Set([...present, ...siblings].map((acl) => keyOf(acl)));
    return acls.map((acl) => creationOf(acl, (other) => known.has(keyOf(acl, other))));
  };
  // A refused ACL gets no rule, so it cannot stand for a sibling.
  const first = decideBeside(acls);
  return decideBeside(acls.filter((_, at) => !(first[at] instanceof QuireError)));
}

function creationOf(acl: Acl, hasSibling: HasSibling): Creation {
  try {
    const subject = subjectOf(acl);
    const operation = operationOf(acl.operation, subject, hasSibling);
    return operation && { ...subject, operation };
  } catch (thrown) {
    if (thrown instanceof QuireError) return thrown;
    throw thrown;
  }
}

const invalid = (message: string): never => refuse("INVALID_REQUEST", message);

function subjectOf(acl: Acl): Subject {
  const { host, permissionType, resourceType } = acl;
  if (host !== "*") invalid(`the host is ${shown(host)}; Quire's rules apply to all hosts, so use *`);
  if (permissionType !== PermissionType.allow && permissionType !== PermissionType.deny)
    invalid(`the permission type is ${permissionType}; use ALLOW or DENY`);
  const resource =
    CORE_RESOURCES.find((each) => RESOURCE_TYPES[each] === resourceType) ??
    invalid(
      `the resource type is ${resourceType}; Quire has rules for topics, groups, transactional ids and the cluster`,
    );
  return {
    principal: principalOf(acl.principal),
    deny: permissionType === PermissionType.deny,
    resource,
    name: nameOf(resource, acl),
  };
}

function principalOf(principal: string): string {
  const [, kind = "", name = ""] = /^(User|Role):(.*)$/s.exec(principal) ?? [];
  // In Kafka, these mean the subject of a certificate and the clients without a login. Such a denial would stop nobody.
  if (/^User:([\w.]+=.*[,+] *)?CN=/i.test(principal) || principal === "User:ANONYMOUS")
    return invalid(`the principal is ${shown(principal)}; name a user, or only the common name of its certificate`);
  if (kind === "Role" ? isAnyRole(name) : name === "*" || isAnyName(name)) return `${kind.toLowerCase()}:${name}`;
  return invalid(
    `the principal is ${shown(principal)}; use User:NAME, Role:NAME or User:*, ` +
      `with a name of ${kind === "Role" ? PLAIN_NAMES : STORED_NAMES}`,
  );
}

function nameOf(resource: Resource, { resourceName, patternType }: Acl): string {
  const isLiteral = patternType === PatternType.literal;
  if (!isLiteral && patternType !== PatternType.prefixed)
    invalid(`the pattern type is ${patternType}; use LITERAL or PREFIXED`);
  if (resource === "cluster")
    return isLiteral && resourceName === CLUSTER_NAME
      ? ""
      : invalid(`the cluster has the literal name ${CLUSTER_NAME}`);
  if (isLiteral && resourceName === "*") return "*";
  const name = isLiteral ? resourceName : `${resourceName}*`;
  // A literal name that ends in a star, or an empty prefix, would match more names as a rule.
  if (resourceName !== "" && !resourceName.includes("*") && isRuleName(resource, name)) return name;
  const characters = resource === "topic" ? "of A-Z a-z 0-9 . _ -" : "without * and control characters";
  return invalid(
    `the resource name is ${shown(resourceName)}; ` +
      `use 1 to ${limits.topicNameLength} bytes ${characters}, or the literal name *`,
  );
}

function operationOf(code: number, subject: Subject, hasSibling: HasSibling): AccessRule["operation"] | null {
  const { resource, deny } = subject;
  if (resource === "topic" && (code === OPERATIONS.alter || code === KafkaOnlyOperation.alterConfigs)) {
    const isWhole =
      hasSibling(OPERATIONS.all) || (hasSibling(OPERATIONS.alter) && hasSibling(KafkaOnlyOperation.alterConfigs));
    return isWhole
      ? "alter"
      : invalid("Quire has one permission for ALTER and ALTER_CONFIGS on a topic; ask for both in one request");
  }
  if (code === KafkaOnlyOperation.describeConfigs) return describeConfigsOf(subject, hasSibling);
  // Every user may produce with idempotence.
  if (code === KafkaOnlyOperation.idempotentWrite && resource === "cluster" && !deny) return null;
  if (code === OPERATIONS.create && resource === "cluster")
    invalid("CREATE on the cluster has no effect in Quire; use CREATE on topics, such as the topic *");
  const found = Object.entries(OPERATIONS).find(([, each]) => each === code)?.[0] as
    | AccessRule["operation"]
    | undefined;
  return (
    found ??
    invalid(
      `Quire has no counterpart of the operation ${code} on this resource; ` +
        "use READ, WRITE, CREATE, DELETE, ALTER, DESCRIBE or ALL",
    )
  );
}

/**
 * Configurations are visible to every user who may describe the resource, so the ACL is accepted only where it says
 * nothing new.
 */
function describeConfigsOf({ deny }: Subject, hasSibling: HasSibling): null {
  const covering = deny ? [OPERATIONS.all, OPERATIONS.describe] : Object.values(OPERATIONS);
  return covering.some(hasSibling)
    ? null
    : invalid("Quire has one permission for DESCRIBE and DESCRIBE_CONFIGS; ask for both in one request");
}

export interface Deletion {
  readonly rule: AccessRule;
  /**
   * The ACLs that each filter reports, by the filter's position. An ACL appears once, so a response is no larger than
   * all rules.
   */
  readonly acls: readonly { readonly filter: number; readonly acl: Acl }[];
  /** Present if the rule must stay. */
  readonly refusal?: string;
}

/**
 * Half of a rule that allows takes the whole rule with it. Half of a rule that denies cannot, because that would allow
 * the other half.
 */
export function deletionsOf(filters: readonly AclFilter[], rules: Iterable<AccessRule>): Deletion[] {
  const deletions: Deletion[] = [];
  for (const rule of rules) {
    const all = aclsOf(rule).map((acl) => ({ acl, filter: filters.findIndex((filter) => matches(filter, acl)) }));
    const found = all.filter(({ filter }) => filter >= 0);
    const [first] = found;
    if (first === undefined) continue;
    const isRefused = rule.deny && found.length < all.length;
    if (isRefused)
      deletions.push({
        rule,
        acls: found,
        refusal: "one rule denies ALTER and ALTER_CONFIGS on a topic; delete both in one request",
      });
    else
      deletions.push({
        rule,
        acls: all.map(({ acl, filter }) => ({ acl, filter: filter < 0 ? first.filter : filter })),
      });
  }
  return deletions;
}

export const distinctRules = (rules: readonly AccessRule[]): AccessRule[] => [
  ...new Map(rules.map((rule) => [ruleKey(rule), rule])).values(),
];
