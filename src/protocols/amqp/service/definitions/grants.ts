/** Translates RabbitMQ's tags and permissions into access rules. No result allows more than RabbitMQ does. */

import type { AccessRule, Operation } from "../../../../base/access/access.ts";
import { hasConditions } from "../../../../base/access/principals.ts";
import { isRuleName } from "../../../../base/access/rule-names.ts";
import { ruleNameOf } from "../../../../base/access/scoped-rule-names.ts";
import { shown } from "../../../../base/shown.ts";
import { onExchange, onVhost, toImpersonate } from "../../model/amqp-permissions.ts";
import type { FileEntry } from "../../model/definitions-file.ts";
import { keepsIntent, patternNames } from "./pattern-names.ts";

export type Grant = Omit<AccessRule, "principal" | "deny"> & { readonly deny?: boolean };

export const OPERATIONS_OF = {
  configure: ["create", "delete"],
  write: ["write"],
  read: ["read"],
} as const satisfies Record<string, readonly Operation[]>;

const describing = (name: string): Grant[] => [
  { operation: "describe", resource: "exchange", name },
  { operation: "describe", resource: "queue", name },
];

/**
 * As in RabbitMQ, an administrator sees every object and can change permissions, but needs a permission to use an
 * object.
 */
const ADMINISTRATOR: readonly Grant[] = [
  { operation: "all", resource: "cluster", name: "" },
  { operation: "all", resource: "vhost", name: "*" },
  ...describing("*"),
];

/**
 * The tags that show all exchanges and queues of a user's virtual hosts, each with the part that does not carry over. A
 * user for monitoring often has empty permissions. Without these rules its lists are empty, and an autoscaler stops all
 * workers.
 */
export const VIEWER_TAGS: ReadonlyMap<string, string> = new Map([
  ["management", ""],
  [
    "monitoring",
    "connections and consumers need describe on the cluster, which also shows users and rules: use quire rule allow",
  ],
  ["policymaker", "changing policies needs alter on the virtual host: use quire rule allow"],
]);

export const TAGS: readonly string[] = ["administrator", ...VIEWER_TAGS.keys(), "impersonator"];

/**
 * `lost` is the part of the tag that does not carry over.
 *
 * @param vhosts those in which the user has permissions. A rule for any other would let the user connect to it.
 */
export function tagGrants(tag: string, vhosts: readonly string[]): { grants: readonly Grant[]; lost: string } {
  if (tag === "administrator") return { grants: ADMINISTRATOR, lost: "" };
  if (tag === "impersonator") return { grants: vhosts.map(toImpersonate), lost: "" };
  const lost = VIEWER_TAGS.get(tag);
  if (lost === undefined) return { grants: [], lost: "Quire has no such tag; rules decide what the HTTP API allows" };
  return { grants: vhosts.flatMap((vhost) => describing(ruleNameFor(vhost, "*"))), lost };
}

/** Returns the tag that gives such a rule, in any virtual host. `management` stands for all `VIEWER_TAGS`. */
export function tagOfRule({ deny, operation, resource, name }: AccessRule): string | undefined {
  if (deny) return undefined;
  if (operation === "impersonate") return name.endsWith("*") ? undefined : "impersonator";
  if ((resource === "exchange" || resource === "queue") && operation === "describe" && /^[^:]*:\*$/.test(name))
    return "management";
  return ADMINISTRATOR.some((each) => each.operation === operation && each.resource === resource && each.name === name)
    ? "administrator"
    : undefined;
}

/** No queue can have this name, and a denial of it would refuse all server-named queues. */
const SERVER_NAMED_PREFIX = "amq.gen-";

interface PermissionGrants {
  readonly grants: readonly Grant[];
  /** A sentence for each expression that rules cannot express. */
  readonly narrowed: readonly string[];
  /** Whether the rules allow the names that the expressions were written for: see `keepsIntent`. */
  readonly isUsable: boolean;
}

export function permissionGrants(permission: FileEntry<"permissions">): PermissionGrants {
  const { vhost } = permission;
  const grants: Grant[] = [onVhost("describe", vhost)];
  const narrowed: string[] = [];
  let isUsable = true;
  const fits = (name: string): boolean => isRuleName("queue", ruleNameFor(vhost, name));
  for (const access of ["configure", "write", "read"] as const) {
    const { names, except = [], isExact } = patternNames(permission[access]);
    const on = (name: string): Grant[] =>
      OPERATIONS_OF[access].flatMap((operation) =>
        (["exchange", "queue"] as const).map((resource) => ({ operation, resource, name: ruleNameFor(vhost, name) })),
      );
    const valid = names.filter(fits);
    const denied = except.filter((name) => fits(name) && name !== SERVER_NAMED_PREFIX);
    grants.push(...valid.flatMap(on), ...denied.flatMap(on).map((grant) => ({ ...grant, deny: true as const })));
    isUsable &&= valid.length === names.length && (isExact || keepsIntent(permission[access]));
    if (!isExact || valid.length < names.length)
      narrowed.push(`${access} ${shown(permission[access])} is narrowed to ${valid.join(", ") || "nothing"}`);
  }
  return { grants, narrowed, isUsable };
}

/** Unlike a name, a routing key can be empty, which `.+` does not match. */
export const allowsAllKeys = (pattern: string): boolean =>
  patternNames(pattern).names.includes("*") && !pattern.includes(".+");

/** Rules cannot name routing keys, so a topic permission that limits them denies the whole exchange. */
export const topicDenials = (topic: FileEntry<"topic_permissions">): AccessRule[] =>
  rulesFor(
    topic.user,
    (["write", "read"] as const).flatMap((operation) =>
      allowsAllKeys(topic[operation])
        ? []
        : { ...onExchange(operation, { vhost: topic.vhost, name: topic.exchange }), deny: true as const },
    ),
  );

const ruleNameFor = (vhost: string, name: string): string =>
  name.endsWith("*") ? `${ruleNameOf({ vhost, name: name.slice(0, -1) })}*` : ruleNameOf({ vhost, name });

export const rulesFor = (user: string, grants: readonly Grant[]): AccessRule[] =>
  grants.map(({ deny = false, operation, resource, name }) => ({
    principal: `user:${user}`,
    deny,
    operation,
    resource,
    name,
  }));

/** Identifies a rule among those of its principal. */
export const keyOfRule = ({ principal, deny, operation, resource, name }: AccessRule): string =>
  `${hasConditions(principal) ? `${principal} ` : ""}${deny} ${operation} ${resource} ${name}`;
