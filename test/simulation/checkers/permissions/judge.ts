/**
 * Decides what a user may do, from docs/operate/security.md and docs/reference/security.md alone. It imports nothing,
 * so that it cannot share a mistake with the broker.
 */

export type Operation = "read" | "write" | "create" | "alter" | "delete" | "describe";
export type Resource = "cluster" | "topic" | "group" | "vhost" | "exchange" | "queue" | "mqtt";

/** The name of an exchange or queue is `VHOST:NAME`. */
export interface Named {
  readonly resource: Resource;
  readonly name: string;
}

export interface Permission extends Named {
  readonly operation: Operation;
}

/** Its name may be a prefix that ends in `*`, or an MQTT filter. */
export interface Rule extends Named {
  /** `user:NAME` or `role:NAME`. */
  readonly principal: string;
  readonly operation: Operation | "all";
  readonly deny: boolean;
}

export interface User {
  readonly name: string;
  readonly role: string;
}

/** What happens to data. Its records are gone if it is emptied, and its topic, queue or group if it is destroyed. */
export type Effect = "read" | "written" | "changed" | "emptied" | "destroyed";

export interface Deed {
  readonly effect: Effect;
  /** All names of the data, such as an AMQP queue and its topic, or a retry topic and the topic of its messages. */
  readonly data: readonly Named[];
  /** The permissions that the manual lists for the calls. */
  readonly needs: readonly Permission[];
  /** The permissions for their preparation. The effect may outlast these. */
  readonly uses: readonly Permission[];
  /** Whether the calls name the topic, and not its queue or an MQTT topic in it. */
  readonly isByTopic: boolean;
}

/** The manual leaves the outcome `open` if a rule denies something else on an object that takes part. */
export interface Verdict {
  readonly kind: "forbidden" | "allowed" | "open";
  readonly why: string;
}

/** Each of these operations may have the effect. A consumer empties a queue, and its writer may unbind it. */
export const OPERATIONS_OF: Readonly<Record<Effect, readonly Operation[]>> = {
  read: ["read"],
  written: ["write"],
  changed: ["alter", "create", "write"],
  emptied: ["read", "delete", "alter"],
  destroyed: ["delete"],
};

/** A denial on any name of the data forbids the effect, whichever calls lead to it. */
export function judge(rules: readonly Rule[], user: User, deed: Deed): Verdict {
  const { effect, data, needs, uses, isByTopic } = deed;
  const own = rules.filter(({ principal }) => [`user:${user.name}`, `role:${user.role}`].includes(principal));
  const operationsOn = (named: Named, deny: boolean): string[] =>
    own.filter((rule) => rule.deny === deny && covers(rule, named)).map(({ operation }) => operation);
  const isDenied = (named: Named, operation: Operation): boolean =>
    operationsOn(named, true).some((denied) => denied === operation || denied === "all");
  const lacks = (need: Permission): boolean =>
    isDenied(need, need.operation) ||
    !operationsOn(need, false).some((allowed) => [allowed, "describe"].includes(need.operation) || allowed === "all");

  // "A permission on a topic covers all of its records", but deleting them needs the permission of their queue.
  const removes = effect === "emptied" || effect === "destroyed";
  const guards = isByTopic && !removes ? data.filter(({ resource }) => resource === "topic") : data;
  const guard = guards.find((named) => OPERATIONS_OF[effect].every((operation) => isDenied(named, operation)));
  if (guard !== undefined) return { kind: "forbidden", why: `a rule denies the ${textOf(guard)}` };
  const lacking = needs.find(lacks);
  if (lacking !== undefined)
    return { kind: "forbidden", why: `it may not ${lacking.operation} the ${textOf(lacking)}` };

  // A reader may be denied writing, and a writer reading.
  const harmless = { read: "write", written: "read" }[effect as string];
  const isTouched = (named: Named): boolean => operationsOn(named, true).some((denied) => denied !== harmless);
  const doubtful = uses.find(lacks) ?? [...data, ...needs, ...uses].find(isTouched);
  if (doubtful !== undefined) return { kind: "open", why: `its rules for the ${textOf(doubtful)} may suffice` };
  return { kind: "allowed", why: "it has all permissions" };
}

export const textOf = ({ resource, name }: Named): string => `${resource} ${name}`.trim();

function covers(rule: Rule, { resource, name }: Named): boolean {
  if (rule.resource !== resource) return false;
  if (resource === "mqtt") return matchesLevels(rule.name.split("/"), name.split("/"));
  return rule.name.endsWith("*") ? name.startsWith(rule.name.slice(0, -1)) : name === rule.name;
}

function matchesLevels([first, ...rest]: readonly string[], levels: readonly string[]): boolean {
  if (first === "#") return true;
  if (first === undefined || levels.length === 0) return first === undefined && levels.length === 0;
  return (first === "+" || first === levels[0]) && matchesLevels(rest, levels.slice(1));
}
