/** Converts between a record and its row. */
import { QuireError } from "../base/errors.js";
import type { JobOptions } from "../base/job-options.js";
import { checkTopicName } from "../base/names.js";
import type { WriteRequest } from "../client/produce/topic-writer.js";

/** A row as the relay selects it. Numbers and JSON are text, because an application may have replaced the parsers of `pg` for their types. */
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

export const WRITTEN_COLUMNS = "topic, partition, key, value, headers, job, timestamp_ms";
export const READ_COLUMNS = "id::text, topic, partition::text, key, value, headers::text, job::text, timestamp_ms::text";

/** The third element of a header that tracing has added. The relay leaves such headers out if the topic has no room for them. */
const TRACE = "trace";

const column = (content: Uint8Array | string | undefined): Buffer | null => (content === undefined ? null : Buffer.from(content));

/** Returns the values of `WRITTEN_COLUMNS`. */
export const rowValues = (topic: string, { partition, key, value, headers, job, timestampMs, untraced }: WriteRequest): unknown[] => [
  topic,
  partition ?? null,
  column(key),
  column(value),
  JSON.stringify(
    headers.map((header, at) => [header.key, Buffer.from(header.value).toString("base64"), ...(at < (untraced?.headers ?? headers).length ? [] : [TRACE])]),
  ),
  job === undefined ? null : JSON.stringify(job),
  timestampMs,
];

/** @throws QuireError INVALID_NAME or INVALID_FIELD if the row was changed by hand */
export function recordOf(row: RecordRow): WriteRequest {
  checkTopicName(row.topic);
  const headers: unknown = JSON.parse(row.headers);
  if (!Array.isArray(headers) || !headers.every(isHeader))
    throw new QuireError("INVALID_FIELD", "the column headers must be a list of pairs, each with a name and a value in base64");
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

const isHeader = (pair: unknown): pair is [string, string, unknown?] => Array.isArray(pair) && typeof pair[0] === "string" && typeof pair[1] === "string";
