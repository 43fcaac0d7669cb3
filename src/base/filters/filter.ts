import { QuireError } from "../errors.ts";
import { shown } from "../shown.ts";

/**
 * Selects records on the broker. If both `key` and `where` are set, a record must match both. docs/build/filters.md
 * describes the language.
 */
export interface Filter {
  /**
   * A pattern of keys, such as `orders.*.eu.#`. `*` or `+` stands for one level, and `#` for any number of levels. A
   * backslash makes them literal.
   */
  readonly key?: string;
  /** The character between the levels of `key`. Default: `.` */
  readonly separator?: string;
  /** A condition on headers in SQL, such as `region = 'eu' AND amount > 100`. */
  readonly where?: string;
}

export const DEFAULT_SEPARATOR = ".";

/**
 * Returns the form in which a filter is stored and compared: without empty fields and without the default separator.
 * Returns undefined if no field is set. Accepts the message `quire.v1.Filter`. Does not check the filter.
 */
export function normalFilter(
  filter: { readonly [Field in keyof Filter]?: string | undefined } | null | undefined,
): Filter | undefined {
  if (filter == null) return undefined;
  const { key, separator, where } = filter;
  const hasSeparator = !!separator && separator !== DEFAULT_SEPARATOR;
  if (!key && !where && !hasSeparator) return undefined;
  return { ...(key ? { key } : {}), ...(hasSeparator ? { separator } : {}), ...(where ? { where } : {}) };
}

/** Compares the texts of two filters in normal form. Two spellings of one condition differ. */
export const isSameFilter = (a: Filter | undefined, b: Filter | undefined): boolean =>
  a?.key === b?.key && a?.separator === b?.separator && a?.where === b?.where;

/** Returns the approximate size of a filter in a message or a snapshot. */
export const filterBytes = (filter: Filter | undefined): number =>
  filter === undefined ? 0 : Buffer.byteLength(JSON.stringify(filter));

/** Returns a filter as one line for people, such as `key orders.* where amount > 100`. */
export function describeFilter(filter: Filter | undefined): string {
  if (filter === undefined) return "no filter";
  const { key, separator, where } = filter;
  const parts = [key && `key ${key}`, separator && `(separator ${separator})`, where && `where ${where}`];
  return parts
    .filter(Boolean)
    .join(" ")
    .replace(/\p{Cc}+/gu, " ");
}

/** One field of a filter, and its name in errors. */
export interface FilterText {
  readonly field: string;
  readonly text: string;
}

/** `at` is an index into the text. The message counts characters from 1. @throws QuireError INVALID_FIELD */
export function refuseText(
  { field, text }: FilterText,
  at: number | undefined,
  problem: string,
  remedy: string,
): never {
  const place =
    at === undefined ? "" : at >= text.length ? " at its end" : ` at character ${[...text.slice(0, at)].length + 1}`;
  const description = `${problem}${place}; ${remedy}`;
  throw new QuireError("INVALID_FIELD", `${field} ${shown(text)} ${description}`, {
    details: { field },
    fields: [{ field, description }],
  });
}

/** @throws QuireError INVALID_FIELD */
export function checkText(source: FilterText, bytesMax: number): void {
  const bytes = Buffer.byteLength(source.text);
  if (bytes > bytesMax) refuseText(source, undefined, `is ${bytes} bytes, and the limit is ${bytesMax}`, "shorten it");
  // UTF-8 cannot carry it, so the broker would get another filter than the client has checked.
  const broken = source.text.search(/\p{Surrogate}/u);
  if (broken >= 0) refuseText(source, broken, "has half of a surrogate pair", "use valid Unicode");
}
