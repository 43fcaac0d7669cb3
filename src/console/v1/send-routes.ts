import { limits, MIB } from "../../base/limits.ts";
import { systemClock } from "../../base/system-ports.ts";
import { QuireError, type SendOptions } from "../../client/index.ts";
import { writeRequest } from "../../client/produce/send-options.ts";
import type { AppendedRecordMessage } from "../../wire/generated/messages.ts";
import { fromStatus } from "../../wire/status.ts";
import { Fields, given, refuseField } from "../api/fields.ts";
import { unchanged } from "../api/new-record.ts";
import { ERROR_SCHEMA, errorJson, sendError } from "./errors.ts";
import { bytesIn, bytesProperties, CONTENT_PROPERTIES, HEADER_PROPERTIES } from "./record-json.ts";
import { parseJson } from "./request-body.ts";
import { flag, integer, list, object, type Properties, text, type V1Request, type V1Route } from "./route.ts";

const BATCH_RECORDS_MAX = 10_000;
const BATCH_BYTES_MAX = 4 * MIB;
/** The latest time that a `Date` can hold. */
const TIME_MS_MAX = 8.64e15;

const OPTIONS: Properties = {
  timestampMs: integer("The record's time in milliseconds since 1970. Default: now."),
  priority: integer("From 0 to 9. Higher priorities run first."),
  delayMs: integer("Runs the job after this time."),
  deliverAtMs: integer("Runs the job at this time, in milliseconds since 1970."),
  expiresAtMs: integer("Gives the job up unless it has started by this time, in milliseconds since 1970."),
  jobId: text("Names the job. Queue groups skip later jobs with this id."),
  deduplicateMs: integer("The time for which they do. Default: 300,000."),
  unique: flag("Skips the job only while one with its id is unfinished."),
  replace: flag("Cancels a job with this id that has not started."),
  debounceMs: integer("Combines `replace` with a delay."),
  tenant: text("The job's owner, for fairness and limits. Default: the key."),
  attempts: integer("Replaces the group's number of attempts."),
};
const PARTITION = integer("The partition. Default: that of the key, or any.");
const IDEMPOTENCY = { "Idempotency-Key": text("Up to 256 bytes. A retry with the same key stores nothing new.") };
const PLACE: Properties = { partition: integer("The partition, from 0."), offset: integer("The offset in it.") };
const SENT: Properties = {
  ...PLACE,
  duplicateOf: { ...object(PLACE), description: "An earlier job with the same id. Queue groups skip this record." },
};
const BATCH_RECORD = { ...CONTENT_PROPERTIES, ...OPTIONS };

interface NewRecord {
  readonly value: Buffer | undefined;
  readonly options: SendOptions;
}

function optionsIn(fields: Fields, headers: NonNullable<SendOptions["headers"]>): SendOptions {
  const dateIn = (name: string): Date | undefined => {
    const ms = fields.wholeNumber(name, { min: 1, max: TIME_MS_MAX });
    return ms === undefined ? undefined : new Date(ms);
  };
  const attempts = fields.wholeNumber("attempts");
  return given({
    key: bytesIn(fields, "key"),
    headers,
    timestampMs: fields.wholeNumber("timestampMs"),
    priority: fields.wholeNumber("priority"),
    delayMs: fields.wholeNumber("delayMs"),
    deliverAt: dateIn("deliverAtMs"),
    expiresAt: dateIn("expiresAtMs"),
    jobId: fields.text("jobId"),
    deduplicateMs: fields.wholeNumber("deduplicateMs"),
    unique: fields.flag("unique"),
    replace: fields.flag("replace"),
    debounceMs: fields.wholeNumber("debounceMs"),
    tenant: fields.text("tenant"),
    retries: attempts === undefined ? undefined : { attempts },
  });
}

function headerOf(parameter: string): { readonly key: string; readonly value: string } {
  const colon = parameter.indexOf(":");
  if (colon < 0) refuseField("header", parameter, "use NAME:VALUE");
  return { key: parameter.slice(0, colon), value: parameter.slice(colon + 1) };
}

function recordIn(fields: Fields): NewRecord {
  const headers = fields.objects("headers", limits.headersPerRecord, Object.keys(HEADER_PROPERTIES))?.map((header) => ({
    key: header.requiredText("name"),
    value: bytesIn(header, "value") ?? "",
  }));
  return { value: bytesIn(fields, "value"), options: optionsIn(fields, headers ?? []) };
}

const idempotencyKeyOf = ({ headers }: V1Request): string | undefined => headers["idempotency-key"]?.toString();

async function append(request: V1Request, records: readonly NewRecord[]): Promise<readonly AppendedRecordMessage[]> {
  const { topic, query, plain, signal } = request;
  const nowMs = systemClock.wallMs();
  const messages = records.map(({ value, options }) => {
    const { key, headers, job } = writeRequest(value, unchanged, nowMs, options, options);
    const encoded = headers.map((header) => ({ key: header.key, value: Buffer.from(header.value) }));
    return { key, value, headers: encoded, timestampMs: options.timestampMs, job };
  });
  const partition = query.wholeNumber("partition", { max: limits.partitionsPerTopic - 1 });
  const idempotencyKey = idempotencyKeyOf(request);
  return (await plain.append({ topic, partition, records: messages, idempotencyKey }, signal)).records;
}

type Sent = Pick<AppendedRecordMessage, "partition" | "offset" | "duplicateOf"> & {
  readonly original?: { readonly partition: number; readonly offset: number } | null | undefined;
};

const sentJson = ({ partition, offset, duplicateOf, original }: Sent): object => ({
  partition,
  offset,
  duplicateOf:
    duplicateOf === undefined
      ? undefined
      : { partition: original?.partition ?? partition, offset: original?.offset ?? duplicateOf },
});

async function sendRecord(request: V1Request): Promise<object> {
  const { quire, topic, query, body, signal } = request;
  const options = optionsIn(query, request.recordHeaders.map(headerOf));
  // A call fails if its only record does.
  if (idempotencyKeyOf(request) !== undefined)
    return sentJson((await append(request, [{ value: body, options }]))[0] as AppendedRecordMessage);
  const placed = { ...options, ...given({ partition: query.wholeNumber("partition") }), signal };
  return sentJson(await quire.topic(topic, { serializer: unchanged }).send(body, placed));
}

/** A failure of some partitions has the status of an error, so that `curl --fail` does not miss it. */
async function sendBatch(request: V1Request): Promise<object | undefined> {
  const body = Fields.ofBody(parseJson(request.body), ["records"]);
  const items = body.required("records", body.objects("records", BATCH_RECORDS_MAX, Object.keys(BATCH_RECORD)));
  if (items.length === 0) refuseField("records", [], `send 1 to ${BATCH_RECORDS_MAX} records`);
  const appended = await append(request, items.map(recordIn));
  const errors = appended.map(({ error }) => (error === null ? undefined : fromStatus(error)));
  const records = appended.map((record, at) => {
    const error = errors[at];
    return error === undefined ? sentJson(record) : { partition: record.partition, error: errorJson(error) };
  });
  const worst = errors.find((error) => error?.reason === "WRITE_OUTCOME_UNKNOWN") ?? errors.find(Boolean);
  if (worst === undefined) return { records };
  const { reason, message, details } = worst;
  const partly = `some records have failed, and \`records\` says which: ${message}`;
  return void sendError(request.response, new QuireError(reason, partly, { details }), { records });
}

export const sendRoutes: readonly V1Route[] = [
  {
    kind: "change",
    path: "/v1/topics/:topic/records",
    name: "sendRecord",
    summary: "Stores the body as one record, and answers when the quorum has it.",
    query: {
      ...bytesProperties("key", "The key"),
      header: { ...list({ type: "string" }), description: "A header of the record, as NAME:VALUE. May be repeated." },
      partition: PARTITION,
      ...OPTIONS,
    },
    headers: IDEMPOTENCY,
    body: { description: "The value, byte for byte, with any content type.", bytesMax: limits.largeRecordBytes },
    answer: object(SENT, ["partition", "offset"]),
    run: sendRecord,
  },
  {
    kind: "change",
    path: "/v1/topics/:topic/batches",
    name: "sendBatch",
    summary: "Stores many records. Those of one partition are stored together and in their order, or not at all.",
    query: { partition: PARTITION },
    headers: IDEMPOTENCY,
    body: {
      description: `Up to ${BATCH_RECORDS_MAX} records.`,
      bytesMax: BATCH_BYTES_MAX,
      schema: object({ records: list(object(BATCH_RECORD)) }, ["records"]),
    },
    answer: object({ records: list(object({ ...SENT, error: ERROR_SCHEMA }, ["partition"])) }, ["records"]),
    run: sendBatch,
  },
];
