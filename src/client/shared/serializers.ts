import { isUtf8 } from "node:buffer";
import { QuireError } from "../../base/errors.ts";
import { jsonText } from "./json-text.ts";

/** Converts the values of a topic to bytes and back. */
export interface Serializer<Value> {
  /**
   * Returns the value as bytes, or as a string, which is written as UTF-8. Undefined means that the record has no
   * value. If this method throws, the record is not sent, and `send` rejects with the error.
   */
  serialize(value: Value): Uint8Array | string | undefined;
  /** Returns the value of a record. `bytes` is undefined if the record has no value. */
  deserialize(bytes: Buffer | undefined): Value;
}

/**
 * Returns the default serializer. It writes `null` as a record without a value, bytes unchanged, and other values as
 * JSON. A string is always read back as that string: it is written unchanged, or in quotes if it would otherwise be
 * read as another value, like `"7"`.
 *
 * To send text that is already JSON, use the serializer `text`. To read bytes as bytes whatever they contain, use
 * `bytes`.
 */
export function json<Value>(): Serializer<Value> {
  return jsonSerializer as Serializer<Value>;
}

const jsonSerializer: Serializer<unknown> = {
  serialize(value) {
    if (value === null) return undefined;
    if (typeof value === "string") return needsQuotes(value) ? quoted(value) : value;
    if (value instanceof Uint8Array) return value;
    const written = jsonText("value", value);
    if (written === undefined) refuseValue(`a value of type ${typeof value}`);
    if (written === "{}" || written === "null") checkNothingIsLost(value);
    return written;
  },
  deserialize(bytes) {
    if (bytes === undefined) return null;
    if (!isUtf8(bytes)) return bytes;
    const written = bytes.toString();
    try {
      return JSON.parse(written);
    } catch {
      return written;
    }
  },
};

/**
 * Matches every JSON text and few other strings, because a `JSON.parse` that throws costs more than sending a record.
 */
const MAYBE_JSON = /^\s*(?:[{["]|(?:-?\d[\d.eE+-]*|true|false|null)\s*$)/;

/**
 * Other strings get no quotes, so that Kafka clients and `quire consume` see plain text. UTF-8 has no bytes for half of
 * a surrogate pair, but JSON has an escape.
 */
function needsQuotes(value: string): boolean {
  if (!(value as string & { isWellFormed(): boolean }).isWellFormed()) return true;
  if (!MAYBE_JSON.test(value)) return false;
  try {
    JSON.parse(value);
    return true;
  } catch {
    return false;
  }
}

/** A program with this variable relies on strings without quotes, and its readers would get other values. */
function quoted(value: string): string {
  if (process.env["QUIRE_JSON_STRINGS"] !== "raw") return JSON.stringify(value);
  throw new QuireError(
    "INVALID_SETTING",
    "QUIRE_JSON_STRINGS=raw is not supported; replace send(JSON.stringify(x)) with send(x), " +
      "or use the serializer text, and unset the variable",
  );
}

const kindOf = (value: unknown): string => Object.prototype.toString.call(value).slice("[object ".length, -1);

/**
 * Checks a value whose JSON is empty or null. Its fields are left to the rules of JSON, because an object may contain
 * a `Map` that no reader needs.
 *
 * @internal
 */
export function checkNothingIsLost(value: unknown): void {
  if (typeof value === "number") refuseValue(`the number ${value}`);
  const kind = kindOf(value);
  if ((kind === "Map" || kind === "Set") && (value as ReadonlySet<unknown>).size === 0) return;
  if (kind === "Promise")
    throw new QuireError("INVALID_FIELD", "the value is a promise; await it, and send its result");
  if (kind !== "Object") refuseValue(kind === "Date" ? "an invalid Date" : `a value of type ${kind}`);
}

function refuseValue(what: string): never {
  throw new QuireError(
    "INVALID_FIELD",
    `${what} cannot be written as JSON; send a plain object, array, string, finite number, boolean, null or Uint8Array`,
  );
}

/** Writes and reads strings as UTF-8. A record without a value is read as an empty string. */
export const text: Serializer<string> = {
  serialize: (value) => value,
  deserialize: (bytes) => bytes?.toString() ?? "",
};

/** Writes and reads bytes unchanged. A record without a value is read as an empty buffer. */
export const bytes: Serializer<Uint8Array> = {
  serialize: (value) => value,
  deserialize: (read) => read ?? Buffer.alloc(0),
};
