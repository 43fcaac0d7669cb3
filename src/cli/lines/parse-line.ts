import { assert } from "../../base/assert.ts";
import { QuireError } from "../../base/errors.ts";
import { parseJsonRecord } from "./json-record.ts";

/**
 * How a line becomes a record:
 * - `value`: the line is the value.
 * - `separator`: the key is the text before the first separator, and the value is the text after it. A value that
 *   equals `tombstone` stands for no value.
 * - `field`: the line is the value. It is a JSON object, and one of its fields is the key.
 * - `record`: the line is a whole record as JSON.
 */
export type LineFormat =
  | { readonly kind: "value" }
  | { readonly kind: "separator"; readonly separator: string; readonly tombstone?: Buffer }
  | { readonly kind: "field"; readonly field: string }
  | { readonly kind: "record" };

export interface LineRecord {
  readonly key: Buffer | undefined;
  /** Null for a record without a value. */
  readonly value: Buffer | null;
  readonly headers?: readonly { readonly key: string; readonly value: Buffer }[];
  readonly timestampMs?: number;
}

const SPACE = 32;

/**
 * Whether a line is blank and contains no record in this format. Such lines are skipped, because edited files often end
 * with blank lines. With the format `value`, every line is a record.
 */
export function isBlank(line: Buffer, format: LineFormat): boolean {
  if (format.kind === "value" || line.some((byte) => byte > SPACE)) return false;
  return format.kind !== "separator" || !line.includes(format.separator);
}

/** @throws QuireError INVALID_FIELD if the line does not have the format */
export function parseLine(line: Buffer, format: LineFormat): LineRecord {
  if (format.kind === "value") return { key: undefined, value: line };
  if (format.kind === "record") return parseJsonRecord(line);
  if (format.kind === "separator") {
    const at = line.indexOf(format.separator);
    if (at === -1) throw new QuireError("INVALID_FIELD", `has no separator ${JSON.stringify(format.separator)}`);
    const value = line.subarray(at + Buffer.byteLength(format.separator));
    return { key: line.subarray(0, at), value: format.tombstone?.equals(value) === true ? null : value };
  }
  return { key: Buffer.from(keyInField(line, format.field)), value: line };
}

function keyInField(line: Buffer, field: string): string {
  const text = line.toString();
  let parsed: unknown;
  try {
    parsed = JSON.parse(text);
  } catch {
    throw new QuireError("INVALID_FIELD", "is not JSON, which --key-field needs");
  }
  const isObject = typeof parsed === "object" && parsed !== null && Object.hasOwn(parsed, field);
  const value = isObject ? (parsed as Record<string, unknown>)[field] : undefined;
  if (typeof value === "number") return numberAsWritten(text, field);
  if (typeof value === "boolean") return String(value);
  if (typeof value !== "string")
    throw new QuireError("INVALID_FIELD", `has no field ${JSON.stringify(field)} with a text or a number`);
  if (Buffer.from(value).toString() === value) return value;
  throw new QuireError(
    "INVALID_FIELD",
    `has half a character (an unpaired surrogate) in field ${JSON.stringify(field)}, which cannot be a key`,
  );
}

/** Matches a token of JSON: a string, a bracket, a colon, a comma, a number or a word. */
const TOKENS = /"[^"\\]*(?:\\.[^"\\]*)*"|[[\]{}:,]|[^\s"[\]{}:,]+/g;
const NUMBER = /-?\d[^\s,}]*/;

/**
 * Returns a number in a JSON object as it is written. `JSON.parse` changes some numbers: it returns 9007199254740992
 * for 9007199254740993, and 1 for 1.0.
 *
 * @param json valid JSON
 * @param field a top-level field whose value is a number. If several fields have this name, the last one counts, as in
 * `JSON.parse`.
 */
function numberAsWritten(json: string, field: string): string {
  const name = `"${field}"`;
  const at = json.indexOf(name);
  // If the name occurs only once and the JSON has no escapes, this occurrence is the name of the field.
  const isPlain = at === json.lastIndexOf(name) && !json.includes("\\");
  const found = isPlain ? NUMBER.exec(json.slice(at + name.length))?.[0] : lastNumber(json, field);
  assert(found !== undefined, "a field that was parsed is in the text");
  return found;
}

function lastNumber(json: string, field: string): string | undefined {
  let found: string | undefined;
  let depth = 0;
  let name = "";
  let before = "";
  for (const [token] of json.matchAll(TOKENS)) {
    if (token === "{" || token === "[") depth += 1;
    else if (token === "}" || token === "]") depth -= 1;
    else if (depth === 1 && token === ":") name = before;
    else if (depth === 1 && before === ":" && JSON.parse(name) === field) found = token;
    before = token;
  }
  return found;
}
