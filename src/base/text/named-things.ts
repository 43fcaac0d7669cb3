import { formatCount, plural } from "./format.ts";
import { printable } from "./printable.ts";

const NAMED_MAX = 5;

/** Returns one text, such as `the passwords of 7 users (a, b, c, d, e and 2 more)`, or none without names. */
export function namedThings(names: Iterable<string>, thing: string, before = ""): string[] {
  const all = [...new Set(names)].sort();
  const more = all.length > NAMED_MAX ? ` and ${formatCount(all.length - NAMED_MAX)} more` : "";
  return all.length === 0
    ? []
    : [`${before} ${plural(all.length, thing)} (${printable(all.slice(0, NAMED_MAX).join(", "))}${more})`.trim()];
}
