/** Keys, values and headers in JSON: as a string if they are UTF-8, and otherwise in base64 under another name. */
import { isUtf8 } from "node:buffer";
import { MIB } from "../../base/limits.ts";
import type { FollowedRecordMessage } from "../../wire/generated/messages.ts";
import type { Fields } from "../api/fields.ts";
import { integer, list, object, type Properties, text } from "./route.ts";

/** Escapes can make text six times as long, and it must fit into the small heap of this thread. */
const TEXT_BYTES_MAX = 4 * MIB;

export const bytesProperties = (name: string, what: string): Properties => ({
  [name]: text(`${what}, if it is UTF-8 of up to 4 MiB. JSON stands in a string, so that its numbers stay exact.`),
  [`${name}Base64`]: { ...text(`${what} in base64, instead of \`${name}\`.`), contentEncoding: "base64" },
});

export const HEADER_PROPERTIES: Properties = {
  name: text("The header's name."),
  ...bytesProperties("value", "Its value"),
};

export const CONTENT_PROPERTIES: Properties = {
  ...bytesProperties("key", "The key"),
  ...bytesProperties("value", "The value"),
  headers: list(object(HEADER_PROPERTIES, ["name"])),
};

export const RECORD_PROPERTIES: Properties = {
  partition: integer("The partition, from 0."),
  offset: integer("The offset in the partition."),
  timestampMs: integer("Milliseconds since 1970."),
  ...CONTENT_PROPERTIES,
};
export const RECORD_REQUIRED = ["partition", "offset", "timestampMs", "headers"];

function bytesJson(name: string, bytes: Buffer | undefined): Readonly<Record<string, string>> {
  if (bytes === undefined) return {};
  const isText = bytes.length <= TEXT_BYTES_MAX && isUtf8(bytes);
  return isText ? { [name]: bytes.toString() } : { [`${name}Base64`]: bytes.toString("base64") };
}

export const recordJson = ({ partition, offset, timestampMs, key, value, headers }: FollowedRecordMessage): object => ({
  partition,
  offset,
  timestampMs,
  ...bytesJson("key", key),
  ...bytesJson("value", value),
  headers: headers.map((header) => ({ name: header.key, ...bytesJson("value", header.value) })),
});

/** Reads `name` or `nameBase64`. @throws QuireError INVALID_FIELD, also if the bytes would be stored with changes */
export function bytesIn(fields: Fields, name: string): Buffer | undefined {
  const encodedName = `${name}Base64`;
  const encoded = fields.text(encodedName);
  if (encoded !== undefined) {
    if (fields.has(name)) fields.refuse(encodedName, `use either ${name} or ${encodedName}`);
    const bytes = Buffer.from(encoded, "base64");
    return bytes.toString("base64") === encoded ? bytes : fields.refuse(encodedName, "use base64 with padding");
  }
  if (!fields.has(name) || fields.isNull(name)) return undefined;
  if (!fields.isText(name)) fields.refuse(name, "use a string, also for JSON, so that its numbers stay exact");
  const given = fields.requiredText(name);
  const bytes = Buffer.from(given);
  return bytes.toString() === given ? bytes : fields.refuse(name, "half of a surrogate pair is no text");
}
