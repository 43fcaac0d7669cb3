/** Kafka's ACLs, and how Quire's rules look as ACLs. */
import { type AccessRule, type CoreResource, isCoreResource } from "../../../../../base/access/access.js";

export interface Acl {
  readonly resourceType: number;
  readonly resourceName: string;
  readonly patternType: number;
  readonly principal: string;
  readonly host: string;
  readonly operation: number;
  readonly permissionType: number;
}

// The numbers of the protocol.
export const RESOURCE_TYPES: Readonly<Record<CoreResource, number>> = { topic: 2, group: 3, cluster: 4, producer: 5 };
export const PatternType = { match: 2, literal: 3, prefixed: 4 } as const;
export const PermissionType = { deny: 2, allow: 3 } as const;
export const OPERATIONS: Readonly<Record<Exclude<AccessRule["operation"], "impersonate">, number>> = {
  all: 2,
  read: 3,
  write: 4,
  create: 5,
  delete: 6,
  alter: 7,
  describe: 8,
};
export const KafkaOnlyOperation = { describeConfigs: 10, alterConfigs: 11, idempotentWrite: 12 } as const;
/** In a filter, this number matches every resource type, pattern type, operation or permission type. */
const ANY = 1;

export const CLUSTER_NAME = "kafka-cluster";

/**
 * Returns one ACL, or two for `alter` on a topic, which covers both its partitions and its configurations. Kafka has no
 * ACLs for AMQP objects and MQTT topics.
 */
export function aclsOf({ principal, deny, operation, resource, name }: AccessRule): Acl[] {
  if (!isCoreResource(resource) || operation === "impersonate") return [];
  const isPrefix = name.length > 1 && name.endsWith("*");
  const acl: Acl = {
    resourceType: RESOURCE_TYPES[resource],
    resourceName: resource === "cluster" ? CLUSTER_NAME : isPrefix ? name.slice(0, -1) : name,
    patternType: isPrefix ? PatternType.prefixed : PatternType.literal,
    principal: principal.charAt(0).toUpperCase() + principal.slice(1),
    host: "*",
    operation: OPERATIONS[operation],
    permissionType: deny ? PermissionType.deny : PermissionType.allow,
  };
  return resource === "topic" && operation === "alter"
    ? [acl, { ...acl, operation: KafkaOnlyOperation.alterConfigs }]
    : [acl];
}

/** Null matches every text. */
export interface AclFilter {
  readonly resourceTypeFilter: number;
  readonly resourceNameFilter: string | null;
  readonly patternTypeFilter: number;
  readonly principalFilter: string | null;
  readonly hostFilter: string | null;
  readonly operation: number;
  readonly permissionType: number;
}

export function matches(filter: AclFilter, acl: Acl): boolean {
  const fits = (wanted: number, value: number): boolean => wanted === ANY || wanted === value;
  return (
    fits(filter.resourceTypeFilter, acl.resourceType) &&
    fits(filter.operation, acl.operation) &&
    fits(filter.permissionType, acl.permissionType) &&
    (filter.principalFilter ?? acl.principal) === acl.principal &&
    (filter.hostFilter ?? acl.host) === acl.host &&
    (filter.patternTypeFilter === PatternType.match
      ? appliesTo(acl, filter.resourceNameFilter)
      : fits(filter.patternTypeFilter, acl.patternType) &&
        (filter.resourceNameFilter ?? acl.resourceName) === acl.resourceName)
  );
}

function appliesTo({ patternType, resourceName }: Acl, name: string | null): boolean {
  if (name === null) return true;
  return patternType === PatternType.prefixed
    ? name.startsWith(resourceName)
    : resourceName === name || resourceName === "*";
}
