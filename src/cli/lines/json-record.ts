/** A record as one line of JSON: `quire consume --json` writes it, and `quire produce --records` reads it. */

import { isUtf8 } from "node:buffer";
import { QuireError } from "../../base/errors.ts";
import { NO_TIMESTAMP } from "../../base/records/kafka-batch.ts";
import type { ReceivedRecord, RecordHeader } from "../../client/index.ts";
import { hasImpossibleDay } from "../options/parse-time.ts";
import type { LineRecord } from "./parse-line.ts";

/**
 * The fields of a record or header. Text is in a field such as `value`. Bytes that are not UTF-8 are in a field such as
 * `valueBase64`, in base64.
 */
type Fields = Readonly<Record<string, unknown>>;

export function formatJsonRecord({
  partition,
  offset,
  timestampMs,
  keyBytes,
  valueBytes,
  headers,
}: Pick<
  ReceivedRecord<unknown>,
  "partition" | "offset" | "timestampMs" | "keyBytes" | "valueBytes" | "headers"
>): string {
  const record = {
    partition,
    offset,
    timestamp: timestampMs === NO_TIMESTAMP ? null : new Date(timestampMs).toISOString(),
    ...bytesField("key", keyBytes),
    ...bytesField("value", valueBytes),
    headers: headers.map((header) => ({
      key: header.key,
      ...bytesField("value", header.isNull ? undefined : header.value),
    })),
  };
  return `${JSON.stringify(record)}\n`;
}

/** Returns the field `name` with text, or the field `nameBase64` for bytes that are not UTF-8. */
export function bytesField(name: string, bytes: Buffer | undefined): Fields {
  if (bytes === undefined) return { [name]: null };
  return isUtf8(bytes) ? { [name]: bytes.toString() } : { [`${name}Base64`]: bytes.toString("base64") };
}

/**
 * Parses a record. Ignores its partition and offset, because the record gets new ones. @throws QuireError INVALID_FIELD
 */
export function parseJsonRecord(line: Buffer): LineRecord {
  const fields = objectOf(parsedJson(line));
  const { timestamp, headers = [] } = fields as { timestamp?: unknown; headers?: unknown };
  if (!Array.isArray(headers)) throw notRecord("its headers are not a list");
  const timestampMs = typeof timestamp === "string" && !hasImpossibleDay(timestamp) ? Date.parse(timestamp) : undefined;
  if ((timestamp ?? undefined) !== undefined && !Number.isFinite(timestampMs))
    throw notRecord("its timestamp is not a time");
  return {
    key: bytesIn(fields, "key") ?? undefined,
    value: bytesIn(fields, "value"),
    headers: headers.map((header: unknown) => headerOf(objectOf(header))),
    ...(timestampMs !== undefined && { timestampMs }),
  };
}

function headerOf(fields: Fields): RecordHeader {
  if (fields["key"] === undefined) throw notRecord("a header has no key");
  if (typeof fields["key"] === "object") throw notRecord("the key of a header is not text");
  const key = String(fields["key"]);
  const value = bytesIn(fields, "value");
  return value === null ? { key, value: Buffer.alloc(0), isNull: true } : { key, value };
}

function parsedJson(line: Buffer): unknown {
  try {
    return JSON.parse(line.toString());
  } catch {
    throw notRecord("it is not JSON");
  }
}

function objectOf(parsed: unknown): Fields {
  if (typeof parsed !== "object" || parsed === null) throw notRecord("it is not an object");
  return parsed as Fields;
}

function bytesIn(fields: Fields, name: string): Buffer | null {
  const text = fields[name];
  const base64 = fields[`${name}Base64`];
  if (typeof text === "string") return Buffer.from(text);
  if (typeof base64 === "string") {
    // `Buffer.from` skips invalid characters, and stops at the first `=`.
    if (/[^\w\s+/=-]|=[^=\s]/.test(base64)) throw notRecord(`its ${name}Base64 is not base64`);
    return Buffer.from(base64, "base64");
  }
  if (text === null) return null;
  throw notRecord(`it has no ${name}`);
}

const notRecord = (why: string): QuireError =>
  new QuireError("INVALID_FIELD", `is not a record as quire consume --json writes it: ${why}`);
