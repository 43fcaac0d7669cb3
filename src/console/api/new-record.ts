import type { Serializer } from "../../client/index.ts";
import { type Fields, given } from "./fields.ts";
import type { NewData } from "./messages.ts";

const HEADERS_MAX = 100;
const NULL_HEADER = { value: Buffer.alloc(0), isNull: true };
export const DATA_FIELDS: readonly (keyof NewData)[] = ["encoding", "data"];

export const RECORD_FIELDS = ["key", "value", "headers", "priority", "tenant"];

/** Writes bytes unchanged, and undefined as a record without a value. */
export const unchanged: Serializer<Uint8Array | undefined> = {
  serialize: (value) => value,
  deserialize: (read) => read,
};

/** Reads the fields that a record and a schedule share. @throws QuireError INVALID_FIELD */
export function newRecordOf(fields: Fields) {
  const key = fields.object("key", DATA_FIELDS);
  const value = fields.object("value", DATA_FIELDS);
  const headers = fields.objects("headers", HEADERS_MAX, ["name", "value"])?.map((header) => ({
    key: header.required("name", header.text("name")),
    ...(header.isNull("value")
      ? NULL_HEADER
      : { value: contentOf(header.required("value", header.object("value", DATA_FIELDS))) }),
  }));
  return given({
    key: key && contentOf(key),
    value: value && contentOf(value),
    headers,
    priority: fields.wholeNumber("priority"),
    tenant: fields.text("tenant"),
  });
}

/** Returns the bytes of `NewData`. @throws QuireError INVALID_FIELD, also if the data would be written with changes */
export function contentOf(fields: Fields): Buffer {
  const encoding = fields.required("encoding", fields.oneOf("encoding", ["text", "base64"]));
  const data = fields.required("data", fields.text("data"));
  const content = Buffer.from(data, encoding === "text" ? "utf8" : "base64");
  if (encoding === "base64" && content.toString("base64") !== data) fields.refuse("data", "use base64 with padding");
  if (encoding === "text" && content.toString() !== data) fields.refuse("data", "half of a surrogate pair is no text");
  return content;
}
