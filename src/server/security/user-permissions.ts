import {
  type AccessRule,
  allows,
  implied,
  type Operation,
  type Permission,
  type Permissions,
  principalsOf,
  type RuleLists,
  ruledName,
} from "../../base/access/access.ts";
import { JWT_PREFIX } from "../../base/access/access-names.ts";
import { hasDenials } from "../../base/access/check-permissions.ts";
import { isShared, withoutShare } from "../../base/access/level-filters.ts";
import { holderOf } from "../../base/access/principals.ts";
import type { Caller } from "../../base/call-context.ts";
import { QuireError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { onAbort } from "../../base/on-abort.ts";
import type { IdentityView } from "../../core/cluster/access-info.ts";
import { rulesAt } from "./conditional-rules.ts";
import { allowsName, allowsPartOf, deniesName, deniesPartOf, placeholdersOf } from "./name-rules.ts";

/** The denials of a source that refuse an operation. A user who may alter a topic could remove its marks. */
const OF_SOURCES: Readonly<Partial<Record<Operation, readonly Operation[]>>> = {
  read: ["read"],
  delete: ["delete"],
  alter: ["alter", "read"],
  "alter-configs": ["alter-configs", "read"],
  "add-partitions": ["add-partitions"],
};
const DENIED_SOURCE = "it holds the failed messages of a topic that a rule denies this user";

export interface UserPermissionsOptions {
  readonly access: IdentityView;
  readonly caller: Caller & { readonly principal: string };
  /** Its signal ends the calls of `watch`. */
  readonly call: { readonly signal: AbortSignal };
  /** Called with each error that `refusal` returns. */
  denied(error: QuireError): void;
}

/** The permissions of a user during one call. They follow the rules in the cluster metadata. */
export class UserPermissions implements Permissions {
  readonly #options: UserPermissionsOptions;
  #version = -1;
  /** One list for each of the user's principals that has rules. The array is replaced only when these rules change. */
  #ruleLists: RuleLists = [];

  constructor(options: UserPermissionsOptions) {
    this.#options = options;
  }

  get rules(): readonly AccessRule[] {
    return this.ruleLists.flat();
  }

  allows(permission: Permission): boolean {
    if (permission.resource === "mqtt") return this.#allowsName(permission);
    const { ruleLists } = this;
    return listsAllow(ruleLists, permission) && !deniesSource(this.#options.access, ruleLists, permission);
  }

  refusal(needed: readonly Permission[]): QuireError | undefined {
    const missing = needed.find((permission) => !this.allows(permission));
    if (missing === undefined) return undefined;
    const { caller } = this.#options;
    const isOfSource = deniesSource(this.#options.access, this.ruleLists, missing);
    const error = permissionDenied(caller, isOfSource ? { ...missing, why: DENIED_SOURCE } : missing);
    this.#options.denied(error);
    const isHidden = missing.via !== undefined && !this.allows({ ...missing, operation: "describe" });
    return isHidden ? permissionDenied(caller, { ...missing, name: "" }) : error;
  }

  watch(changed: () => void): () => void {
    const { access, call } = this.#options;
    const { signal } = call;
    if (signal.aborted) return () => {};
    let known = this.ruleLists;
    let sourcesVersion = access.sources.version;
    const unwatch = access.watch(() => {
      const hasNewSources = sourcesVersion !== access.sources.version;
      sourcesVersion = access.sources.version;
      if (this.ruleLists === known && !(hasNewSources && hasDenials(this))) return;
      known = this.ruleLists;
      changed();
    });
    const unlisten = onAbort(signal, unwatch);
    return () => {
      unlisten();
      unwatch();
    };
  }

  get ruleLists(): RuleLists {
    const { access, caller } = this.#options;
    if (access.version === this.#version) return this.#ruleLists;
    this.#version = access.version;
    const lists = ruleListsOf(access, caller);
    if (lists.length !== this.#ruleLists.length || lists.some((rules, at) => rules !== this.#ruleLists[at]))
      this.#ruleLists = lists;
    return this.#ruleLists;
  }

  #allowsName({ operation, name, clientId = "", isPartial, isImplied }: Permission): boolean {
    if (operation !== "read" && operation !== "write") return false;
    const values = placeholdersOf(this.#options.caller.principal, clientId);
    if (isImplied) return !deniesName(this.ruleLists, operation, name, values);
    if (isPartial)
      return allowsName(this.ruleLists, operation, name, values) || allowsPartOf(this.ruleLists, name, values);
    if (operation === "write" || !isShared(name)) return allowsName(this.ruleLists, operation, name, values);
    // A member that may not receive some of its group's messages would discard them for all members.
    return (
      allowsName(this.ruleLists, operation, withoutShare(name), values) &&
      !deniesPartOf(this.ruleLists, withoutShare(name), values)
    );
  }
}

/** Whether the rules allow an operation on a name. Not for the resource `mqtt`. */
export function listsAllow(lists: RuleLists, permission: Permission): boolean {
  const found: AccessRule[] = [];
  for (const rules of lists) findRules(rules, permission, found);
  return allows(found, permission);
}

/**
 * Whether a denial of one of a topic's sources refuses the permission. Writing does not count, because consumers write
 * their own dead letters.
 */
export function deniesSource(access: IdentityView, ruleLists: RuleLists, permission: Permission): boolean {
  const operations = permission.resource === "topic" ? OF_SOURCES[permission.operation] : undefined;
  if (operations === undefined || permission.isByRecord || !hasDenials({ ruleLists })) return false;
  return access.sources
    .of(permission.name)
    .some((name) =>
      operations.some((operation) => !listsAllow(ruleLists, implied({ operation, resource: "topic", name }))),
    );
}

/** The author of a route has no address and no connection, and gets its grants for all hosts and subjects. */
export function ruleListsOf(
  access: IdentityView,
  caller: Omit<UserPermissionsOptions["caller"], "address"> & { readonly address?: string },
): RuleLists {
  const principals = principalsOf(caller.principal, caller.roles ?? access.rolesOf(caller.principal));
  const ofUnknownRoles = caller.hasUnknownRoles ? roleDenials(access) : [];
  // `filter` reserves room for 17 elements, and the copy has none to spare. Each MQTT connection keeps such an array.
  return [...principals.map((principal) => access.rulesOf(principal)), ofUnknownRoles]
    .flatMap((rules) => rulesAt(rules, caller))
    .filter(({ length }) => length > 0)
    .slice();
}

function mqttAction(operation: Permission["operation"], name: string, isPartial: boolean): string {
  if (operation !== "read") return `publish to the MQTT topic ${JSON.stringify(name)}`;
  if (isPartial) return `subscribe to the MQTT filter ${JSON.stringify(name)}: the rules allow none of its MQTT topics`;
  return (
    `subscribe to the MQTT filter ${JSON.stringify(name)}: ` +
    `one rule must allow all its MQTT topics${isShared(name) ? ", and no rule may deny any of them" : ""}`
  );
}

export function permissionDenied(
  { principal: user, hasUnknownRoles }: UserPermissionsOptions["caller"],
  { operation, resource, name: given, via, why, isPartial }: Permission,
): QuireError {
  // The name is not checked yet, and may be as long as a request.
  const name = given.slice(0, limits.topicNameLength + 1);
  const named = name === "" && via !== undefined ? `the ${resource} of ${via}` : `${resource} ${JSON.stringify(name)}`;
  const object = resource === "cluster" ? "the cluster" : named;
  const action = resource === "mqtt" ? mqttAction(operation, name, isPartial === true) : `${operation} ${object}`;
  const note = hasUnknownRoles
    ? "; its JWT does not list its roles (jwt.rolesClaim, jwt.missingRoles), so the denials of all roles apply"
    : "";
  const message =
    `user ${user} may not ${action}${why === undefined ? "" : `: ${why}`}${note}; ` +
    `"quire whoami" shows its rules, and an administrator changes them with "quire rule"`;
  return new QuireError("PERMISSION_DENIED", message, { details: { user, operation, resource, name } });
}

type Rules = Pick<IdentityView, "version" | "rules">;

const known = new WeakMap<Rules, { readonly version: number; readonly denials: readonly AccessRule[] }>();

/** Returns the rules that deny something to any role of JWTs. They all apply to a user whose roles are unknown. */
function roleDenials(access: Rules): readonly AccessRule[] {
  const found = known.get(access);
  if (found?.version === access.version) return found.denials;
  const denials = [...access.rules()].filter(
    ({ deny, principal }) => deny && holderOf(principal).startsWith(`role:${JWT_PREFIX}`),
  );
  known.set(access, { version: access.version, denials });
  return denials;
}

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
function findRules(rules: readonly AccessRule[], permission: Permission, found: AccessRule[]): void {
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
