/** Converts between a record and its row. */
import { QuireError } from "../../base/errors.ts";
import { checkTopicName } from "../../base/names.ts";
import type { JobOptions } from "../../base/queues/job-options.ts";
import type { WriteRequest } from "../produce/topic-writer.ts";
import type { TextValues } from "./sql-libraries.ts";

/** The row of a record. Numbers and JSON are text. */
export interface RecordRow {
  readonly id: string;
  readonly topic: string;
  readonly partition: string | null;
  readonly key: Buffer | null;
  readonly value: Buffer | null;
  readonly headers: string;
  readonly job: string | null;
  readonly timestamp_ms: string;
}

/** The result of `READ_COLUMNS`, with bytes in base64. */
export type SelectedRow = Omit<RecordRow, "key" | "value" | "timestamp_ms"> &
  Record<"key" | "value", string | null> &
  Record<"timestamp", string>;

export const WRITTEN_COLUMNS = "topic, partition, key, value, headers, job, timestamp_ms";
export const WRITTEN_VALUES =
  "$1::text, $2::text::integer, decode($3, 'base64'), decode($4, 'base64'), $5::text::json, $6::text::json, " +
  "$7::text::bigint";
export const READ_COLUMNS = `id::text, topic, partition::text, encode(key, 'base64') AS key, encode(value, 'base64') AS value, headers::text, job::text,
  timestamp_ms::text AS timestamp`;

/**
 * The third element of a header that tracing has added. The relay leaves such headers out if the topic has no room for
 * them.
 */
const TRACE = "trace";

/**
 * The column `headers` also tells the format of its row: a list in format 1, and `{ format, headers }` from format 2
 * on, which adds job ids and retries.
 */
const FORMAT = 2;

const base64 = (content: Uint8Array | string | undefined): string | null =>
  content === undefined ? null : Buffer.from(content).toString("base64");
const bytesOf = (column: string | null): Buffer | null => (column === null ? null : Buffer.from(column, "base64"));

/** The encoding of the session or the database could change or refuse other characters. */
const asciiJson = (value: unknown): string =>
  JSON.stringify(value).replace(/[^ -~]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`);

/** Returns the parameters of `WRITTEN_VALUES`. */
export function rowValues(
  topic: string,
  { partition, key, value, headers, job, timestampMs, untraced }: WriteRequest,
): TextValues {
  const list = headers.map((header, at) => [
    header.key,
    base64(header.value),
    ...(at < (untraced?.headers ?? headers).length ? [] : [TRACE]),
  ]);
  return [
    topic,
    partition?.toString() ?? null,
    base64(key),
    base64(value),
    asciiJson({ format: FORMAT, headers: list }),
    job === undefined ? null : asciiJson(job),
    String(timestampMs),
  ];
}

export const decodedRow = ({ key, value, timestamp, ...others }: SelectedRow): RecordRow => ({
  ...others,
  key: bytesOf(key),
  value: bytesOf(value),
  timestamp_ms: timestamp,
});

/**
 * @throws QuireError INVALID_NAME or INVALID_FIELD if the row was changed by hand, UNSUPPORTED if it has a later format
 */
export function recordOf(row: RecordRow): WriteRequest {
  checkTopicName(row.topic);
  const column: unknown = JSON.parse(row.headers);
  const { format = 1, headers = column }: { format?: number; headers?: unknown } = Object(column);
  if (format > FORMAT)
    throw new QuireError(
      "UNSUPPORTED",
      `the row has format ${format}, and this relay reads formats up to ${FORMAT}; upgrade the relay`,
    );
  if (!Array.isArray(headers) || !headers.every(isHeader))
    throw new QuireError(
      "INVALID_FIELD",
      "the column headers must be a list of pairs, each with a name and a value in base64",
    );
  const request = {
    key: row.key ?? undefined,
    value: row.value ?? undefined,
    headers: headers.map(([key, value]) => ({ key, value: Buffer.from(value, "base64") })),
    timestampMs: Number(row.timestamp_ms),
    partition: row.partition === null ? undefined : Number(row.partition),
    job: row.job === null ? undefined : ((JSON.parse(row.job) as JobOptions | null) ?? undefined),
  };
  const own = request.headers.filter((_, at) => headers[at]?.[2] !== TRACE);
  return own.length === headers.length ? request : { ...request, untraced: { ...request, headers: own } };
}

const isHeader = (pair: unknown): pair is [string, string, unknown?] =>
  Array.isArray(pair) && typeof pair[0] === "string" && typeof pair[1] === "string";
