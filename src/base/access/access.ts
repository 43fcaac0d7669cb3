/**
 * The terms of access control that brokers, the client and the console share. docs/operate/security.md explains them.
 */
import type { QuireError } from "../errors.ts";
import { targetOf } from "../topics/companion-topic.ts";

/** `impersonate` is only for a virtual host of AMQP. See also `KAFKA_OPERATIONS`. */
export const OPERATIONS = [
  "read",
  "write",
  "create",
  "alter",
  "delete",
  "describe",
  "impersonate",
  "describe-configs",
  "alter-configs",
  "add-partitions",
  "cluster-action",
  "create-topics",
  "idempotent-write",
  "two-phase-commit",
] as const;
export type Operation = (typeof OPERATIONS)[number];

/**
 * The operations that only Kafka's requests need, with their resources. `alter` includes `alter-configs` and
 * `add-partitions`, which is Kafka's ALTER on a topic. No request needs the last three.
 */
export const KAFKA_OPERATIONS: Readonly<Partial<Record<Operation | "all", readonly CoreResource[]>>> = {
  "describe-configs": ["topic", "group", "cluster"],
  "alter-configs": ["topic", "group", "cluster"],
  "add-partitions": ["topic"],
  "cluster-action": ["cluster"],
  "create-topics": ["cluster"],
  "idempotent-write": ["cluster"],
  "two-phase-commit": ["producer"],
};

/** `group` covers consumer groups and queue groups. `producer` covers the names of idempotent producers. */
export const CORE_RESOURCES = ["topic", "group", "producer", "cluster"] as const;
export type CoreResource = (typeof CORE_RESOURCES)[number];

/** The AMQP objects. scoped-rule-names.ts explains their names. */
export const AMQP_RESOURCES = ["vhost", "exchange", "queue"] as const;

/** `mqtt` covers MQTT topics. Its rules have filters, which security/name-rules.ts evaluates. */
export const RESOURCES = [...CORE_RESOURCES, ...AMQP_RESOURCES, "mqtt"] as const;
export type Resource = (typeof RESOURCES)[number];

export const isCoreResource = (resource: Resource): resource is CoreResource =>
  CORE_RESOURCES.some((each) => each === resource);

/** The kinds of credentials with which a user can log in. */
export type CredentialKind = "password" | "token" | "certificate" | "jwt";

/** An operation on one resource. */
export interface Permission {
  readonly operation: Operation;
  readonly resource: Resource;
  /** Empty for the cluster. With a final `*`, the permission is for all names with this prefix. */
  readonly name: string;
  /**
   * Present if the request has an id in place of the name, such as `queue 7`. A refusal then reveals the name only to a
   * user who may describe it.
   */
  readonly via?: string | undefined;
  /** Explains in a refusal why the request needs the permission. */
  readonly why?: string;
  /** The value of `%c` for the resource `mqtt`, whose `name` is an MQTT topic or filter. */
  readonly clientId?: string | undefined;
  /** Present if reading some of the MQTT topics of a filter is enough, because each delivery is checked. */
  readonly isPartial?: true;
  /**
   * Present if another permission implies this one. It then needs no rule that allows it, but a denial still refuses
   * it. Not for the resource `mqtt`.
   */
  readonly isImplied?: true;
  /** Present if each record is checked against its own source, so that the other sources of its topic do not count. */
  readonly isByRecord?: true;
}

export const implied = (permission: Permission): Permission => ({ ...permission, isImplied: true });

/** The rules of a user, in one list for each principal. A list stays the same object until its rules change. */
export type RuleLists = readonly (readonly AccessRule[])[];

/** What one user may do. */
export interface Permissions {
  /** The rules that apply to the user. */
  readonly rules: readonly AccessRule[];
  readonly ruleLists: RuleLists;
  allows(permission: Permission): boolean;
  /** Returns PERMISSION_DENIED for the first permission that the user lacks, and records it in the audit log. */
  refusal(needed: readonly Permission[]): QuireError | undefined;
  /**
   * Calls `changed` after each change of the user's rules or roles, until the call ends or the returned function is
   * called.
   */
  watch(changed: () => void): () => void;
}

/** Allows or denies an operation. A request needs a rule that allows it, and no rule that denies it. */
export interface AccessRule {
  /** `user:NAME`, `role:NAME`, or `user:*` for all users. principals.ts has the forms with conditions. */
  readonly principal: string;
  readonly deny: boolean;
  readonly operation: Operation | "all";
  readonly resource: Resource;
  /**
   * A final `*` matches any rest, so `*` alone matches all names. Empty for the cluster. For `mqtt`, a filter in which
   * a level may contain `%u` or `%c`.
   */
  readonly name: string;
}

/** Limits for a user, a client id or both, on each broker. 0 means no limit. */
export interface Quota {
  /** A user name, `*` for each user, or empty to limit a client id regardless of its user. */
  readonly user: string;
  /** A client id, `*` for each client id, or empty to limit all clients of the user together. */
  readonly clientId: string;
  readonly bytesInPerSecond: number;
  readonly bytesOutPerSecond: number;
  readonly recordsInPerSecond: number;
  readonly recordsOutPerSecond: number;
  readonly requestsPerSecond: number;
  readonly connections: number;
}

/** Tells a client that a quota delays it. */
export interface Throttle {
  /** The limit that is reached, by its name in the protocol, for example `bytes_in_per_second`. */
  readonly quota: string;
  /** The value of that limit. */
  readonly limit: number;
  /** The expected delay in milliseconds. After a refusal, the shortest useful pause before a retry. */
  readonly delayMs: number;
}

/** Returns the principals by which rules can name a user. */
export const principalsOf = (user: string, roles: readonly string[]): string[] => [
  `user:${user}`,
  "user:*",
  ...roles.map((role) => `role:${role}`),
];

/**
 * Whether `rules`, which all apply to one user, allow `permission`. Allowing an operation also allows `describe`,
 * except for some of Kafka's. A denial implies nothing.
 */
export function allows(rules: Iterable<AccessRule>, permission: Permission): boolean {
  const { operation, resource, isImplied } = permission;
  const name = ruledName(permission);
  let isAllowed = isImplied === true;
  for (const rule of rules) {
    if (rule.resource !== resource) continue;
    // A permission for a prefix is denied by a rule for any of its names.
    if (!matchesName(rule.name, name) && !(rule.deny && matchesName(name, rule.name))) continue;
    const isNamed = rule.operation === operation || rule.operation === "all" || isPartOf(operation, rule);
    if (rule.deny && (isNamed || (resource === "topic" && isPartOf(rule.operation, permission)))) return false;
    if (!rule.deny && (isNamed || implies(rule, operation))) isAllowed = true;
  }
  return isAllowed;
}

const isPartOf = (part: AccessRule["operation"], { operation }: Pick<AccessRule, "operation">): boolean =>
  (operation === "alter" && (part === "alter-configs" || part === "add-partitions")) ||
  (operation === "create" && part === "create-topics");

function implies(rule: AccessRule, operation: Operation): boolean {
  if (operation === "describe") return rule.operation === "add-partitions" || !(rule.operation in KAFKA_OPERATIONS);
  if (operation !== "describe-configs") return false;
  return rule.operation === "alter-configs" || isPartOf("alter-configs", rule);
}

/** Returns the name that rules are matched with. A companion topic has the rules of its target. */
export const ruledName = ({ resource, name }: Permission): string => (resource === "topic" ? targetOf(name) : name);

export const matchesName = (pattern: string, name: string): boolean =>
  pattern.endsWith("*") ? name.startsWith(pattern.slice(0, -1)) : pattern === name;
