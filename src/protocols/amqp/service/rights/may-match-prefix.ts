import { EXCLUSION } from "../../state/name-pattern.js";
import { patternNames } from "../definitions/pattern-names.js";

const PLAIN = /^(?:[\w:/-]|\\\.)+$/;
/** The plain text after `^`, without a last character that may be absent. */
const START = /^\^((?:(?:[\w:/-]|\\\.)(?![?*{]))*)/;

const textOf = (plain: string): string => plain.replaceAll("\\", "");

/** Whether the pattern of a policy may match a name that begins with `prefix`. True if its form does not show that. */
export function mayMatchPrefix(pattern: string, prefix: string): boolean {
  // Unlike in a permission, the empty pattern matches every name.
  if (pattern === "") return true;
  const [, exclusion, rest] = EXCLUSION.exec(pattern) ?? [];
  const excluded = exclusion?.includes("\\|") === false ? exclusion.split("|") : [];
  if (excluded.some((each) => PLAIN.test(each) && prefix.startsWith(textOf(each)))) return false;
  const wanted = exclusion === undefined ? pattern : `^${rest}`;
  const { names, isExact } = patternNames(wanted);
  const start = wanted.includes("|") ? "" : textOf(START.exec(wanted)?.[1] ?? "");
  return (isExact ? names : [`${start}*`]).some(
    (name) => name.startsWith(prefix) || (name.endsWith("*") && prefix.startsWith(name.slice(0, -1))),
  );
}
