/** Evaluates the access rules of the resource `mqtt`, whose names are filters. docs/security.md explains them. */
import type { AccessRule, RuleLists } from "../../base/access/access.js";
import { ownNameOf } from "../../base/access/access-names.js";

/** The values of `%u` and `%c`. Undefined if a value cannot be one level of a name. */
export interface Placeholders {
  readonly user: string | undefined;
  /** The user's name without the prefix of its provider or fleet. */
  readonly ownName: string | undefined;
  readonly clientId: string | undefined;
}

/** A node in a trie of filters. */
class Level {
  isEnd = false;
  /** Whether a filter continues with `#`. */
  hasRest = false;
  literals: Map<string, Level> | undefined;
  /** The children for `+` and for placeholders. */
  readonly variables: { readonly of: keyof Placeholders | "+"; readonly next: Level }[] = [];

  add(filter: string, user: "user" | "ownName"): void {
    let node: Level = this;
    for (const text of filter.split("/")) {
      if (text === "#") node.hasRest = true;
      else if (text === "+") node = node.#variable(text);
      else if (text === "%u") node = node.#variable(user);
      else node = text === "%c" ? node.#variable("clientId") : node.#literal(text);
    }
    node.isEnd = true;
  }

  #literal(text: string): Level {
    this.literals ??= new Map();
    const next = this.literals.get(text) ?? new Level();
    this.literals.set(text, next);
    return next;
  }

  #variable(of: keyof Placeholders | "+"): Level {
    const known = this.variables.find((each) => each.of === of);
    if (known !== undefined) return known.next;
    const next = new Level();
    this.variables.push({ of, next });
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

/** Whether a rule denies reading any name that matches the filter. */
export const deniesPartOf = (lists: RuleLists, filter: string, values: Placeholders): boolean =>
  lists.some((rules) => overlaps((compiled.get(rules) ?? compile(rules)).read.denied, filter.split("/"), 0, values));

/**
 * A denial is read broadly: its wildcards also match a leading `$`, and a placeholder without a value acts like `#`.
 */
function covers(node: Level, levels: readonly string[], at: number, values: Placeholders, isDenial: boolean): boolean {
  const text = levels[at];
  if (text === undefined) return node.isEnd;
  const literal = node.literals?.get(text);
  if (literal !== undefined && covers(literal, levels, at + 1, values, isDenial)) return true;
  if (at === 0 && !isDenial && text.startsWith("$")) return false;
  if (node.hasRest) return true;
  for (const { of, next } of node.variables) {
    if (isDenial && of !== "+" && values[of] === undefined) return true;
    if ((of === "+" ? text !== "#" : text === values[of]) && covers(next, levels, at + 1, values, isDenial))
      return true;
  }
  return false;
}

function overlaps(node: Level, levels: readonly string[], at: number, values: Placeholders): boolean {
  const text = levels[at];
  if (text === undefined) return node.isEnd;
  if (node.hasRest || (text === "#" && node.isEnd)) return true;
  const continuesWith = (level: string | undefined, next: Level): boolean => {
    if (level === undefined) return true;
    if (text !== "+" && text !== "#")
      return (level === text || level === "+") && overlaps(next, levels, at + 1, values);
    return !(at === 0 && level.startsWith("$")) && (text === "#" || overlaps(next, levels, at + 1, values));
  };
  for (const [level, next] of node.literals ?? []) if (continuesWith(level, next)) return true;
  return node.variables.some(({ of, next }) => continuesWith(of === "+" ? of : values[of], next));
}
