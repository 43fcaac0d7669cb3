/** Finds the names that match a filter. After a name that does not match, the search jumps to the next key that may. */
import { keyOf, type NameTable, nameOf, type Row, successorOf } from "./name-table.ts";
import { retainedLimits } from "./retained-limits.ts";

export interface NameRange {
  /** Absent for all names, including those that begin with `$`. */
  readonly filter?: string | undefined;
  /** A name, or the empty text. */
  readonly after: string;
}

export interface FoundRows {
  readonly rows: Row[];
  /** The `after` with which the search continues. Undefined at its end. */
  readonly next: string | undefined;
}

/** Above every key, because UTF-8 does not use this byte. */
const END = "\xff";

/**
 * Examines at most `sliceRows` rows. `judge` gets those that match, and answers `stop` for the first that does not fit
 * any more.
 */
export function findRows(
  table: NameTable,
  { filter, after }: NameRange,
  judge: (row: Row) => "take" | "skip" | "stop",
): FoundRows {
  const pattern = keyOf(filter ?? "");
  const levels = pattern.split("/");
  const prefix = pattern.replace(/(\+|\/?#).*/s, "");
  const end = filter !== undefined && prefix === pattern ? successorOf(prefix) : prefix + END;
  const rows: Row[] = [];
  let last = keyOf(after);
  let rest = table.from(last < prefix ? prefix : successorOf(last));
  for (let examined = 0; examined < retainedLimits.sliceRows; examined++) {
    const row = rest.next().value;
    if (row === undefined || row.key >= end) return { rows, next: undefined };
    const candidate = filter === undefined ? row.key : nextCandidate(levels, row.key);
    const verdict = candidate === row.key ? judge(row) : "skip";
    if (verdict === "stop") break;
    if (verdict === "take") rows.push(row);
    if (candidate !== row.key) rest = table.from(candidate);
    last = row.key;
  }
  return { rows, next: nameOf(last) };
}

/** Returns the key if it matches. Otherwise returns a higher text, before which no further key matches. */
function nextCandidate(levels: readonly string[], key: string): string {
  if (key.startsWith("$") && (levels[0] === "+" || levels[0] === "#")) return `$${END}`;
  let start = 0;
  for (const level of levels) {
    if (level === "#") return key;
    if (start > key.length) return successorOf(key);
    const slash = key.indexOf("/", start);
    const end = slash < 0 ? key.length : slash;
    if (level !== "+" && level !== key.slice(start, end)) {
      const parent = key.slice(0, start);
      // Names such as `a-b` lie between `a` and `a/b`.
      return [parent + level, `${parent}${level}/`].find((candidate) => candidate > key) ?? parent + END;
    }
    start = end + 1;
  }
  return start > key.length ? key : key.slice(0, start) + END;
}
