/**
 * Evaluates the access rules of the resource `mqtt`, whose names are filters. See docs/reference/security.md. The rules
 * of each principal become tries, because every delivery is checked.
 */
import type { AccessRule, RuleLists } from "../../base/access/access.ts";
import { ownNameOf } from "../../base/access/access-names.ts";

/** The values of `%u` and `%c`. Undefined if a value cannot be one level of a name. */
export interface Placeholders {
  readonly user: string | undefined;
  /** The user's name without the prefix of its provider or fleet. */
  readonly ownName: string | undefined;
  readonly clientId: string | undefined;
}

/** A level of a filter that is `+`, or a placeholder between two texts. */
interface Variable {
  readonly of: keyof Placeholders | "+";
  readonly prefix: string;
  readonly suffix: string;
  readonly next: Level;
}

/** Undefined if the placeholder has no value. */
function textOf({ of, prefix, suffix }: Variable, values: Placeholders): string | undefined {
  const value = of === "+" ? of : values[of];
  return value === undefined ? undefined : prefix + value + suffix;
}

/** Only the rule's own text allows a name that begins with `$`, and never a wildcard or a value. */
const reachesReserved = ({ prefix }: Variable): boolean => prefix !== "";

/** A node in a trie of filters. */
class Level {
  isEnd = false;
  /** Whether a filter continues with `#`. */
  hasRest = false;
  literals: Map<string, Level> | undefined;
  /** The children for `+` and for placeholders. */
  readonly variables: Variable[] = [];

  add(filter: string, user: "user" | "ownName"): void {
    let node: Level = this;
    for (const text of filter.split("/")) {
      const [prefix = "", placeholder, suffix = ""] = text.split(/(%[uc])/);
      if (text === "#") node.hasRest = true;
      else if (text === "+") node = node.#variable({ of: text, prefix: "", suffix: "" });
      else if (placeholder === undefined) node = node.#literal(text);
      else node = node.#variable({ of: placeholder === "%u" ? user : "clientId", prefix, suffix });
    }
    node.isEnd = true;
  }

  #literal(text: string): Level {
    this.literals ??= new Map();
    return this.literals.getOrInsertComputed(text, () => new Level());
  }

  #variable({ of, prefix, suffix }: Omit<Variable, "next">): Level {
    const known = this.variables.find((each) => each.of === of && each.prefix === prefix && each.suffix === suffix);
    if (known !== undefined) return known.next;
    const next = new Level();
    this.variables.push({ of, prefix, suffix, next });
    return next;
  }
}

type Tries = Readonly<Record<"read" | "write", { readonly allowed: Level; readonly denied: Level }>>;

/** The key is the list of one principal, so all devices of a role share their tries. */
const compiled = new WeakMap<readonly AccessRule[], Tries>();

function compile(rules: readonly AccessRule[]): Tries {
  const tries = {
    read: { allowed: new Level(), denied: new Level() },
    write: { allowed: new Level(), denied: new Level() },
  };
  for (const { principal, resource, operation, deny, name } of rules) {
    for (const each of ["read", "write"] as const) {
      if (resource !== "mqtt" || (operation !== each && operation !== "all")) continue;
      const trie = deny ? tries[each].denied : tries[each].allowed;
      // A rule for all users needs the whole name. Otherwise the device `ada` would get the names of the stored user
      // `ada`.
      if (principal === "user:*") trie.add(name, "user");
      if (principal !== "user:*" || deny) trie.add(name, "ownName");
    }
  }
  compiled.set(rules, tries);
  return tries;
}

const asLevel = (value: string): string | undefined => (/^[^/+#]+$/.test(value) ? value : undefined);

export const placeholdersOf = (user: string, clientId: string): Placeholders => ({
  user: asLevel(user),
  ownName: asLevel(ownNameOf(user)),
  clientId: asLevel(clientId),
});

/** A message is checked for one subscriber after the other, and is split only once. */
let latest = { text: "", levels: [""] };

/** Whether an allowing rule covers a name or a filter, and no denial does. */
export function allowsName(lists: RuleLists, operation: "read" | "write", text: string, values: Placeholders): boolean {
  if (latest.text !== text) latest = { text, levels: text.split("/") };
  const { levels } = latest;
  let isAllowed = false;
  for (const rules of lists) {
    const { allowed, denied } = (compiled.get(rules) ?? compile(rules))[operation];
    if (covers(denied, levels, 0, values, true)) return false;
    isAllowed ||= covers(allowed, levels, 0, values, false);
  }
  return isAllowed;
}

/** Whether a rule denies the operation on a name. */
export const deniesName = (
  lists: RuleLists,
  operation: "read" | "write",
  name: string,
  values: Placeholders,
): boolean =>
  lists.some((rules) =>
    covers((compiled.get(rules) ?? compile(rules))[operation].denied, name.split("/"), 0, values, true),
  );

const readTries = (rules: readonly AccessRule[]): Tries["read"] => (compiled.get(rules) ?? compile(rules)).read;

/** Whether a rule denies reading any name that matches the filter. */
export const deniesPartOf = (lists: RuleLists, filter: string, values: Placeholders): boolean =>
  lists.some((rules) => overlaps(readTries(rules).denied, filter.split("/"), 0, values, true));

/** Whether a rule allows reading any name that matches the filter, and no denial covers the filter. */
export function allowsPartOf(lists: RuleLists, filter: string, values: Placeholders): boolean {
  const levels = filter.split("/");
  return (
    lists.some((rules) => overlaps(readTries(rules).allowed, levels, 0, values, false)) &&
    !lists.some((rules) => covers(readTries(rules).denied, levels, 0, values, true))
  );
}

/**
 * A denial is read broadly: its wildcards also match a leading `$`, and a placeholder without a value acts like `#`.
 */
function covers(node: Level, levels: readonly string[], at: number, values: Placeholders, isDenial: boolean): boolean {
  const text = levels[at];
  if (text === undefined) return node.isEnd;
  const literal = node.literals?.get(text);
  if (literal !== undefined && covers(literal, levels, at + 1, values, isDenial)) return true;
  const isReserved = at === 0 && !isDenial && text.startsWith("$");
  if (node.hasRest && !isReserved) return true;
  for (const variable of node.variables) {
    if (isReserved && !reachesReserved(variable)) continue;
    const level = textOf(variable, values);
    if (isDenial && level === undefined) return true;
    if ((level === "+" ? text !== "#" : text === level) && covers(variable.next, levels, at + 1, values, isDenial))
      return true;
  }
  return false;
}

const BELOW_ANY = ["+", "#"];

function overlaps(
  node: Level,
  levels: readonly string[],
  at: number,
  values: Placeholders,
  isDenial: boolean,
): boolean {
  const text = levels[at];
  if (text === undefined) return node.isEnd;
  const isReserved = at === 0 && !isDenial && text.startsWith("$");
  if ((node.hasRest && !isReserved) || (text === "#" && node.isEnd)) return true;
  const continuesWith = (level: string | undefined, next: Level): boolean => {
    if (level === undefined) return isDenial;
    if (text !== "+" && text !== "#")
      return (level === text || level === "+") && overlaps(next, levels, at + 1, values, isDenial);
    if (at === 0 && level.startsWith("$")) return false;
    // Below `#`, the rest of the rule still needs values for its placeholders.
    return text === "#"
      ? overlaps(next, BELOW_ANY, 1, values, isDenial)
      : overlaps(next, levels, at + 1, values, isDenial);
  };
  for (const [level, next] of node.literals ?? []) if (continuesWith(level, next)) return true;
  return node.variables.some(
    (variable) => (!isReserved || reachesReserved(variable)) && continuesWith(textOf(variable, values), variable.next),
  );
}
