import { isUtf8 } from "node:buffer";
import { QuireError } from "../base/errors.js";

/** Converts the values of a topic to bytes and back. */
export interface Serializer<Value> {
  /**
   * Returns the value as bytes, or as a string, which is written as UTF-8. Undefined means that the record has no value. If this method throws, the record is
   * not sent, and `send` rejects with the error.
   */
  serialize(value: Value): Uint8Array | string | undefined;
  /** Returns the value of a record. `bytes` is undefined if the record has no value. */
  deserialize(bytes: Buffer | undefined): Value;
}

/**
 * Returns the default serializer. It writes strings and bytes unchanged, `null` as a record without a value, and all other values as JSON. A string that is
 * valid JSON is therefore read back as the parsed value: `"7"` becomes 7. For topics of strings, use `text`.
 */
export function json<Value>(): Serializer<Value> {
  return jsonSerializer as Serializer<Value>;
}

const jsonSerializer: Serializer<unknown> = {
  serialize(value) {
    if (value === null) return undefined;
    if (typeof value === "string" || value instanceof Uint8Array) return value;
    const written = JSON.stringify(value) as string | undefined;
    if (written === undefined)
      throw new QuireError(
        "INVALID_FIELD",
        `a value of type ${typeof value} cannot be written as JSON; send an object, string, number, boolean, null or bytes`,
      );
    if (written === "{}" && value instanceof Promise) throw new QuireError("INVALID_FIELD", "the value is a promise; await it, and send its result");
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
