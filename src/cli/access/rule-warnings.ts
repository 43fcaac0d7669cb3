/** Warnings about new rules that do less than they seem to. The protocols supply the checks. */
import { type AccessRule, allows, principalsOf, type Resource } from "../../base/access/access.ts";
import type { Quire } from "../../client/index.ts";

/** Runs after `added` has been stored. Returns whole sentences. */
export type RuleCheck = (quire: Quire, added: readonly AccessRule[]) => Promise<string[]>;

/** A resource whose messages are records of topics. */
interface StoredResource {
  readonly resource: Resource;
  /** Returns a function that names the topics with the messages that a denial is about. */
  loadTopics(): Promise<(denial: AccessRule) => readonly string[]>;
  readonly remedy: string;
}

const WARNINGS_MAX = 5;
const OPERATIONS = ["read", "write"] as const;

const keyOf = ({ principal, deny, operation, resource, name }: AccessRule): string =>
  [principal, deny, operation, resource, name].join("\n");

/**
 * A permission on a topic covers all its records, whatever the rules for a queue or an MQTT topic deny. Names the
 * denials that a user can get around like this, if the denial or the permission is among `added`.
 */
export async function bypassedDenials(
  quire: Quire,
  added: readonly AccessRule[],
  { resource, loadTopics, remedy }: StoredResource,
): Promise<string[]> {
  const isDenial = (rule: AccessRule): boolean => rule.deny && rule.resource === resource;
  const isGrant = (rule: AccessRule): boolean => !rule.deny && rule.resource === "topic";
  if (!added.some((rule) => isDenial(rule) || isGrant(rule))) return [];
  const rules = (await quire.security.rules()).filter((rule) => isDenial(rule) || rule.resource === "topic");
  if (!rules.some(isDenial) || !rules.some(isGrant)) return [];
  const addedKeys = new Set(added.map(keyOf));
  const isAdded = (rule: AccessRule): boolean => addedKeys.has(keyOf(rule));
  const holders = (await holdersOf(quire, rules)).filter(
    ({ own }) => own.some(isAdded) && own.some(isDenial) && own.some(isGrant),
  );
  if (holders.length === 0) return [];
  const topicsOf = await loadTopics();
  const warnings = new Map<string, string>();
  for (const { who, own } of holders) {
    const addedGrants = own.filter((rule) => isGrant(rule) && isAdded(rule));
    for (const denial of own.filter(isDenial)) {
      for (const operation of OPERATIONS.filter((each) => [each, "all"].includes(denial.operation))) {
        const topic = topicsOf(denial).find((name) => {
          const permission = { operation, resource: "topic", name } as const;
          return allows(own, permission) && (isAdded(denial) || allows(addedGrants, permission));
        });
        const key = `${keyOf(denial)}\n${operation}`;
        if (topic === undefined || warnings.has(key)) continue;
        warnings.set(
          key,
          `${who} may ${operation} the topic ${topic}, and so gets around the denial of --${resource} ${denial.name} ` +
            `with Quire and Kafka clients. ${remedy}`,
        );
        if (warnings.size === WARNINGS_MAX) return [...warnings.values()];
      }
    }
  }
  return [...warnings.values()];
}

/** Returns one principal or stored user for each combination of `rules` that applies to somebody. */
async function holdersOf(quire: Quire, rules: readonly AccessRule[]) {
  const byPrincipal = Map.groupBy(rules, ({ principal }) => principal);
  const users = await quire.security.users();
  const stored = new Set(users.map(({ name }) => `user:${name}`));
  const candidates = [
    ...[...byPrincipal.keys()].filter((who) => !stored.has(who)).map((who) => ({ who, names: [who, "user:*"] })),
    ...users.map(({ name, roles }) => ({ who: `user:${name}`, names: principalsOf(name, roles) })),
  ];
  const holders = new Map<string, { who: string; own: AccessRule[] }>();
  for (const { who, names } of candidates) {
    const withRules = [...new Set(names)].filter((name) => byPrincipal.has(name)).sort();
    const key = withRules.join("\n");
    if (!holders.has(key)) holders.set(key, { who, own: withRules.flatMap((name) => byPrincipal.get(name) ?? []) });
  }
  return [...holders.values()];
}
