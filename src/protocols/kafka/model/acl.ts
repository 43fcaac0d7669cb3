/** Kafka's ACLs, and their translation to and from Quire's rules. The listener and the mirror share it. */
import {
  type AccessRule,
  CORE_RESOURCES,
  type CoreResource,
  isCoreResource,
  KAFKA_OPERATIONS,
} from "../../../base/access/access.ts";
import { isAnyName, isAnyRole, isStoredName, PLAIN_NAMES, STORED_NAMES } from "../../../base/access/access-names.ts";
import { isHost } from "../../../base/access/networks.ts";
import { atHost, holderOf, SUBJECT_PREFIX, splitHost } from "../../../base/access/principals.ts";
import { isRuleName } from "../../../base/access/rule-names.ts";
import { accessLimits, limits } from "../../../base/limits.ts";

export interface Acl {
  readonly resourceType: number;
  readonly resourceName: string;
  readonly patternType: number;
  readonly principal: string;
  readonly host: string;
  readonly operation: number;
  readonly permissionType: number;
}

type Operation = Exclude<AccessRule["operation"], "impersonate">;

// The numbers of the protocol.
const RESOURCE_TYPES: Readonly<Record<CoreResource, number>> = { topic: 2, group: 3, cluster: 4, producer: 5 };
export const PatternType = { match: 2, literal: 3, prefixed: 4 } as const;
export const PermissionType = { deny: 2, allow: 3 } as const;
export const OPERATIONS: Readonly<Record<Operation, number>> = {
  all: 2,
  read: 3,
  write: 4,
  create: 5,
  "create-topics": 5,
  delete: 6,
  alter: 7,
  "add-partitions": 7,
  describe: 8,
  "cluster-action": 9,
  "describe-configs": 10,
  "alter-configs": 11,
  "idempotent-write": 12,
  "two-phase-commit": 15,
};

const CLUSTER_NAME = "kafka-cluster";

/** Returns the two rules that `alter` on a topic consists of, or else the rule itself. */
export const partsOf = (rule: AccessRule): AccessRule[] =>
  rule.resource === "topic" && rule.operation === "alter"
    ? [
        { ...rule, operation: "add-partitions" },
        { ...rule, operation: "alter-configs" },
      ]
    : [rule];

/** Returns one ACL for each of a rule's parts. Kafka has no ACLs for AMQP objects and MQTT topics. */
export function aclsOf(rule: AccessRule): Acl[] {
  const { deny, resource, name } = rule;
  if (!isCoreResource(resource) || rule.operation === "impersonate") return [];
  const isPrefix = name.length > 1 && name.endsWith("*");
  const { host = "*", rest } = splitHost(rule.principal);
  return partsOf(rule).map(({ operation }) => ({
    resourceType: RESOURCE_TYPES[resource],
    resourceName: resource === "cluster" ? CLUSTER_NAME : isPrefix ? name.slice(0, -1) : name,
    patternType: isPrefix ? PatternType.prefixed : PatternType.literal,
    principal: (rest.startsWith("role:") ? "Role" : "User") + rest.slice(rest.indexOf(":")),
    host,
    operation: OPERATIONS[operation as Operation],
    permissionType: deny ? PermissionType.deny : PermissionType.allow,
  }));
}

/** Why no rule can stand for an ACL. */
export class AclProblem extends Error {}

const invalid = (message: string): never => {
  throw new AclProblem(message);
};

const shown = (text: string): string => JSON.stringify(text.slice(0, accessLimits.principalBytes));

/** Returns the rule that means exactly what the ACL means. */
export function ruleOf(acl: Acl): AccessRule | AclProblem {
  try {
    const { permissionType, resourceType } = acl;
    if (permissionType !== PermissionType.allow && permissionType !== PermissionType.deny)
      invalid(`the permission type is ${permissionType}; use ALLOW or DENY`);
    const resource =
      CORE_RESOURCES.find((each) => RESOURCE_TYPES[each] === resourceType) ??
      invalid(
        `the resource type is ${resourceType}; Quire has rules for topics, groups, transactional ids and the cluster`,
      );
    return {
      principal: principalOf(acl),
      deny: permissionType === PermissionType.deny,
      operation: operationOf(acl.operation, resource),
      resource,
      name: nameOf(resource, acl),
    };
  } catch (thrown) {
    if (thrown instanceof AclProblem) return thrown;
    throw thrown;
  }
}

function principalOf({ principal, host }: Acl): string {
  if (host !== "*" && !isHost(host)) invalid(`the host is ${shown(host)}; use an IP address, a network or *`);
  const whole = host === "*" ? userOf(principal) : atHost(host, userOf(principal));
  if (Buffer.byteLength(whole) > accessLimits.principalBytes || /\p{Cc}/u.test(whole))
    invalid(`the principal is ${shown(principal)}; use a shorter one, without control characters`);
  return whole;
}

function userOf(principal: string): string {
  const [, kind = "", name = ""] = /^(User|Role):(.*)$/s.exec(principal) ?? [];
  if (/^User:([\w.]+=.*[,+] *)?CN=/i.test(principal)) {
    const subject = SUBJECT_PREFIX + name;
    const holder = holderOf(subject);
    if (holder.startsWith("user:") && isStoredName(holder.slice("user:".length))) return subject;
    invalid(`the principal is ${shown(principal)}; a subject needs one common name, of ${STORED_NAMES}`);
  }
  if (kind === "Role" ? isAnyRole(name) : name === "*" || isAnyName(name)) return `${kind.toLowerCase()}:${name}`;
  return invalid(
    `the principal is ${shown(principal)}; use User:NAME, Role:NAME or User:*, ` +
      `with a name of ${kind === "Role" ? PLAIN_NAMES : STORED_NAMES}`,
  );
}

function nameOf(resource: CoreResource, { resourceName, patternType }: Acl): string {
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

function operationOf(code: number, resource: CoreResource): Operation {
  // `create` on the cluster would also allow `describe`, which shows all users and rules.
  if (code === OPERATIONS.create) return resource === "cluster" ? "create-topics" : "create";
  if (code === OPERATIONS.alter) return resource === "topic" ? "add-partitions" : "alter";
  const operation = (Object.keys(OPERATIONS) as Operation[]).find((each) => OPERATIONS[each] === code);
  return operation !== undefined && KAFKA_OPERATIONS[operation]?.includes(resource) !== false
    ? operation
    : invalid(
        `the operation ${operation?.toUpperCase().replaceAll("-", "_") ?? code} has no meaning for this kind of resource; leave it out`,
      );
}
