import type { RandomStream } from "../../../../src/testing/kernel/random-stream.ts";
import {
  type Deed,
  judge,
  type Named,
  OPERATIONS_OF,
  type Operation,
  type Rule,
  type User,
  type Verdict,
} from "../../checkers/permissions/judge.ts";

const RESOURCES = ["topic", "group", "vhost", "exchange", "queue", "mqtt"] as const;
const OPERATIONS = ["read", "write", "create", "alter", "delete", "describe"] as const;

type Unowned = Omit<Rule, "principal">;

/** Draws rules until the judge gives them the wanted verdict. */
export function drawRules(
  random: RandomStream,
  user: User,
  deed: Deed,
  wanted: Verdict["kind"],
): { readonly rules: Rule[]; readonly verdict: Verdict } {
  for (;;) {
    // The role always has a rule, which shows that a broker knows them all.
    const rules: Rule[] = [
      { principal: `role:${user.role}`, deny: true, operation: "all", resource: "topic", name: "x" },
    ];
    for (const rule of [...drawGrants(random, deed), ...drawDenials(random, deed)]) {
      const isValid = rule.resource !== "mqtt" || ["read", "write", "all"].includes(rule.operation);
      if (isValid) rules.push({ ...rule, principal: random.oneIn(2) ? `user:${user.name}` : `role:${user.role}` });
    }
    const verdict = judge(rules, user, deed);
    if (verdict.kind === wanted) return { rules, verdict };
  }
}

/** Allows everything but altering the cluster, with which a user could allow itself the rest. */
export const BROAD_RULES: readonly Unowned[] = [
  { deny: false, operation: "describe", resource: "cluster", name: "" },
  ...RESOURCES.map((resource): Unowned => ({ deny: false, operation: "all", resource, name: everyName(resource) })),
];

function everyName(resource: Named["resource"]): string {
  return resource === "mqtt" ? "#" : "*";
}

/** Either broad rules, or those that the manual lists, of which one may be missing. */
function drawGrants(random: RandomStream, { needs, uses }: Deed): readonly Unowned[] {
  if (random.oneIn(2)) return BROAD_RULES;
  const missing = random.oneIn(5) ? random.pick(needs) : undefined;
  return [...needs, ...uses]
    .filter((need) => need !== missing)
    .map((need) => ({
      ...widened(random, need),
      deny: false,
      operation: need.resource !== "cluster" && random.oneIn(5) ? "all" : need.operation,
    }));
}

function drawDenials(random: RandomStream, { effect, data, needs }: Deed): Unowned[] {
  const deny = (named: Named, operations: readonly (Operation | "all")[]): Unowned[] =>
    operations.map((operation) => ({ resource: named.resource, name: named.name, deny: true, operation }));
  const named = random.pick(data) as Named;
  const need = random.pick(needs.filter(({ resource }) => resource !== "cluster"));
  const kinds = [
    () => deny(widened(random, named), ["all"]),
    () => deny(widened(random, named), OPERATIONS_OF[effect]),
    () => deny(named, OPERATIONS_OF[effect]),
    () => deny(named, [random.pick(OPERATIONS) ?? "read"]),
    () => (need === undefined ? [] : deny(need, [need.operation])),
    // A name is no prefix.
    () => deny({ ...named, name: named.name.slice(0, -1) }, ["all"]),
    () => [],
  ];
  return random.pick(kinds)?.() ?? [];
}

/** Returns the name itself, or a prefix or filter that covers it. */
function widened(random: RandomStream, { resource, name }: Named): Named {
  if (resource === "cluster" || random.oneIn(2)) return { resource, name };
  if (resource !== "mqtt") {
    const stem = name.replace("*", "");
    return { resource, name: `${stem.slice(0, Math.max(stem.indexOf(":") + 1, stem.length - random.below(3)))}*` };
  }
  const levels = name.split("/");
  const at = random.below(levels.length);
  return { resource, name: (random.oneIn(2) ? levels.with(at, "+") : [...levels.slice(0, at), "#"]).join("/") };
}
