/**
 * Reads the stored headers of AMQP messages, which docs/reference/amqp.md describes. Records keep them in a build
 * without AMQP too.
 */
import { KIB } from "../../../base/limits.ts";

interface Header {
  readonly key: string;
  readonly value: Buffer;
}

/** These headers only route or store a message. */
const ENVELOPE = new Set([
  "amqp-exchange",
  "amqp-routing-key",
  "amqp-dead-letter",
  "amqp-crossed",
  "amqp-copies",
  "amqp-delivery-mode",
  "amqp-priority",
]);
/** A table with the typed values of other headers. */
const TYPES = "amqp-types";
const TYPES_BYTES_MAX = 256 * KIB;
const FIXED_BYTES: Readonly<Record<string, number>> = {
  t: 1,
  b: 1,
  B: 1,
  s: 2,
  u: 2,
  I: 4,
  i: 4,
  f: 4,
  d: 8,
  l: 8,
  L: 8,
  T: 8,
  D: 5,
  V: 0,
};
const TYPES_WITH_LENGTH = "SxAF";

/** Whether a header with the prefix `amqp-` has content for consumers that the other headers lack. */
export function hasAmqpContent({ key, value }: Header, headers: readonly Header[]): boolean {
  if (key !== TYPES) return !ENVELOPE.has(key);
  const fields = value.length > TYPES_BYTES_MAX ? undefined : fieldNames(value);
  const names = new Set(headers.map((header) => header.key));
  return fields === undefined || !fields.every((name) => !name.startsWith("amqp-") && names.delete(name));
}

/** Skips the values of a table. Returns undefined if a field is incomplete or has an unknown type. */
function fieldNames(table: Buffer): string[] | undefined {
  const names: string[] = [];
  for (let at = 0; at < table.length;) {
    const typeAt = at + 1 + table.readUInt8(at);
    const type = String.fromCharCode(table[typeAt] ?? 0);
    const valueBytes =
      TYPES_WITH_LENGTH.includes(type) && typeAt + 5 <= table.length
        ? 4 + table.readUInt32BE(typeAt + 1)
        : FIXED_BYTES[type];
    if (valueBytes === undefined || typeAt + 1 + valueBytes > table.length) return undefined;
    names.push(table.toString("utf8", at + 1, typeAt));
    at = typeAt + 1 + valueBytes;
  }
  return names;
}
