import type { ReceivedRecord } from "../../client/index.ts";

type SearchedRecord = Pick<ReceivedRecord<unknown>, "keyBytes" | "valueBytes" | "headers">;

/**
 * Returns a function that finds records with a text in their key, value or headers, without regard to case. A text such
 * as `customer.id=7` also finds records whose value is JSON with this field.
 */
export function recordFilter(filter: string): (record: SearchedRecord) => boolean {
  const text = filter.toLowerCase();
  const field = fieldFilter(filter);
  const has = (bytes: Buffer | undefined): boolean => bytes?.toString().toLowerCase().includes(text) ?? false;
  return ({ keyBytes, valueBytes, headers }) =>
    has(valueBytes) ||
    has(keyBytes) ||
    headers.some(({ key, value }) => key.toLowerCase().includes(text) || has(value)) ||
    (field !== undefined && valueBytes !== undefined && field(valueBytes.toString()));
}

/** @param filter a field, `=` and its value. Dots separate the names of nested fields. */
function fieldFilter(filter: string): ((json: string) => boolean) | undefined {
  const at = filter.indexOf("=");
  if (at < 1) return undefined;
  const path = filter.slice(0, at).split(".");
  const expected = filter.slice(at + 1).toLowerCase();
  return (json) => {
    const lower = json.toLowerCase();
    // Only JSON with escapes can have the value without containing its text. Parsing takes longer than this check.
    if (!lower.includes(expected) && !json.includes("\\")) return false;
    const value = valueAt(json, path);
    if (typeof value !== "number")
      return (
        (typeof value !== "object" || value === null) && value !== undefined && String(value).toLowerCase() === expected
      );
    // `JSON.parse` rounds large numbers, so the digits must be in the text, too.
    return expected !== "" && Number(expected) === value && lower.includes(expected);
  };
}

/** Returns the value of a nested field. Undefined if the text is not JSON or has no such field. */
function valueAt(json: string, path: readonly string[]): unknown {
  let value: unknown;
  try {
    value = JSON.parse(json);
  } catch {
    return undefined;
  }
  for (const name of path) {
    if (typeof value !== "object" || value === null || !Object.hasOwn(value, name)) return undefined;
    value = (value as Readonly<Record<string, unknown>>)[name];
  }
  return value;
}
