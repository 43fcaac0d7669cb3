/**
 * MQTT's topic names and topic filters (section 4.7 of both standards). Quire calls them names and filters, because a
 * topic is a log.
 */
import { levelsProblem } from "../../../base/access/level-filters.ts";
import { mqttLimits } from "./mqtt-limits.ts";

export { filterProblem, isShared, withoutShare } from "../../../base/access/level-filters.ts";

/** Returns why a text is no name by the standard, or undefined. */
export function nameProblem(name: string): string | undefined {
  if (name === "") return "is empty";
  return /[+#\0]/.test(name) ? "contains +, # or NUL" : undefined;
}

/** Returns why a name or a filter exceeds Quire's limits, or undefined. */
export function sizeProblem(text: string): string | undefined {
  const { nameBytes, nameLevels } = mqttLimits;
  if (text.length < nameLevels) return undefined;
  const bytes = Buffer.byteLength(text);
  if (bytes > nameBytes) return `has ${bytes} bytes; the limit is ${nameBytes}`;
  return levelsProblem(text);
}

/** The functions below take filters without `$share/GROUP/`. */
export const hasWildcard = (filter: string): boolean => filter.endsWith("#") || filter.includes("+");

/** A filter that begins with a wildcard matches no name that begins with `$`. */
const hides = (filter: string, other: string): boolean =>
  other.startsWith("$") && (filter.startsWith("#") || filter.startsWith("+"));

/** Whether `filter` matches a name, or every name that another filter matches. */
export function covers(filter: string, nameOrFilter: string): boolean {
  if (hides(filter, nameOrFilter)) return false;
  const outer = filter.split("/");
  const inner = nameOrFilter.split("/");
  for (const [at, level] of outer.entries()) {
    if (level === "#") return true;
    const other = inner[at];
    if (other === undefined || other === "#" || (level !== "+" && level !== other)) return false;
  }
  return outer.length === inner.length;
}

/** Whether some name matches both filters. */
export function overlap(a: string, b: string): boolean {
  if (hides(a, b) || hides(b, a)) return false;
  const left = a.split("/");
  const right = b.split("/");
  for (let at = 0; at < Math.max(left.length, right.length); at++) {
    const one = left[at];
    const other = right[at];
    if (one === "#" || other === "#") return true;
    if (one === undefined || other === undefined || (one !== other && one !== "+" && other !== "+")) return false;
  }
  return true;
}
