import { QuireError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import type { Duplicate } from "../../base/queues/job-options.ts";
import { shortened, shown } from "../../base/shown.ts";
import type { HeaderContent } from "../../wire/codecs/records-codec.ts";
import { checkNames, refuse } from "../options/option-checks.ts";
import { schemaOf, type TopicSchema } from "../schema/topic-schema.ts";
import type { Serializer } from "../shared/serializers.ts";
import type { Completion } from "./outgoing-batch.ts";
import { JOB_NAMES, jobOptionsOf, type SendJobOptions } from "./send-job-options.ts";
import type { WriteRequest } from "./topic-writer.ts";

/** The key of a record. A string is written as UTF-8. */
export type Key = string | Uint8Array;
/**
 * The headers of a record: an object with names and values, or a list, in which names can repeat. Strings are written
 * as UTF-8. In a list, an empty value with `isNull` is null for Kafka's clients.
 */
export type Headers = Readonly<Record<string, string | Uint8Array>> | readonly HeaderContent[];

export interface SendOptions extends SendJobOptions {
  /**
   * The key of the record. If `partition` is not set, records with the same key go to the same partition and stay in
   * order. Adding partitions to the topic can change the partition of a key, and keeps its order only with `keepOrder`.
   */
  readonly key?: Key | undefined;
  readonly headers?: Headers;
  /** The timestamp of the record, in milliseconds since 1970. Default: the current time. */
  readonly timestampMs?: number;
  /** The number of the partition. Default: the partition of the key, or any partition if there is no key. */
  readonly partition?: number;
  /** Cancels `send`, which then rejects with the signal's reason. The record may still be written. */
  readonly signal?: AbortSignal;
}

/** The position and the timestamp of an acknowledged record. */
export interface SendResult {
  readonly partition: number;
  /** The offset of the record, or -1 with `acks: "none"`. */
  readonly offset: number;
  /**
   * The timestamp of the record, in milliseconds since 1970. With the topic setting `timestampType: "append"`, the
   * leader's, unless `acks` is `none`.
   */
  readonly timestampMs: number;
  /**
   * The offset of an earlier record with the same `jobId`. The record is then written, but queue groups skip it. With
   * `original`, this is the record's own offset.
   */
  readonly duplicateOf?: number;
  /** The place of that earlier record, if it is in another partition because the topic has grown since. */
  readonly original?: { readonly partition: number; readonly offset: number };
}

export function sendResultOf(
  partition: number,
  offset: number,
  timestampMs: number,
  duplicate?: Duplicate,
): SendResult {
  if (duplicate === undefined) return { partition, offset, timestampMs };
  const { originalOffset: duplicateOf, original } = duplicate;
  return { partition, offset, timestampMs, duplicateOf, ...(original && { original }) };
}

export const SEND_NAMES = ["key", "headers", "timestampMs", "partition", "signal"];
const ALL_NAMES = [...SEND_NAMES, ...JOB_NAMES];
const NO_HEADERS: readonly HeaderContent[] = [];

/** @throws QuireError INVALID_SETTING @internal */
export const checkSendOptions = (options: SendOptions): void => checkNames("send", options, ALL_NAMES);

type RecordOptions = {
  readonly [Name in "key" | "headers" | "timestampMs" | "partition"]?: SendOptions[Name] | undefined;
};

/**
 * Returns the request to write a value. Serializes the value, and checks the key, headers and timestamp of its record.
 *
 * @throws QuireError INVALID_FIELD, INVALID_SETTING, or the error of the serializer
 * @internal
 */
export function writeRequest<Value>(
  value: Value,
  serializer: Serializer<Value>,
  nowMs: number,
  { key, headers, timestampMs, partition }: RecordOptions,
  job: SendJobOptions | undefined,
): WriteRequest {
  const request = {
    key: key === undefined ? undefined : keyBytes(key),
    value: checkValue(serializer.serialize(value)),
    headers: headers === undefined ? NO_HEADERS : headerList(headers),
    timestampMs: timestampMs === undefined ? nowMs : checkTimestamp(timestampMs),
    partition: partition === undefined ? undefined : checkPartition(partition),
    job: job === undefined ? undefined : jobOptionsOf(job, nowMs),
  };
  const schema = schemaOf(serializer);
  return schema === undefined ? request : validated(request, schema);
}

/** A record that is passed on with the headers of another one must not keep that record's version. */
function validated(request: WriteRequest, schema: TopicSchema): WriteRequest {
  const headers = headerList([...request.headers.filter(({ key }) => key !== schema.header.key), schema.header]);
  return { ...request, headers, validation: schema.checkSent(request.value) };
}

/** The options of `Topic.send`, except the key. */
export type TombstoneOptions = Omit<SendOptions, "key">;

/**
 * Returns the options that send a tombstone.
 *
 * @throws QuireError INVALID_FIELD without a key, because the record would delete nothing
 * @internal
 */
export const withTombstoneKey = (key: Key, options: TombstoneOptions): SendOptions => ({
  ...options,
  key: keyBytes(key),
});

/** Programs without types may use `text` for numbers, for example. */
function checkValue(value: unknown): Uint8Array | string | undefined {
  if (typeof value === "string" || value instanceof Uint8Array || value === undefined) return value;
  throw new QuireError(
    "INVALID_FIELD",
    `the serializer returned ${value === null ? "null" : `a ${typeof value}`}; ` +
      "it must return a string, bytes or undefined",
    {
      fields: [{ field: "value", description: "not a string or bytes" }],
    },
  );
}

/** The writer checks the range, because it knows the partitions of the topic. */
function checkPartition(partition: number): number {
  if (typeof partition === "number") return partition;
  return refuse(
    "partition",
    `partition is ${typeof partition === "string" ? "the text " : ""}${shown(partition)}; use a number`,
  );
}

function checkTimestamp(timestampMs: number): number {
  if (Number.isSafeInteger(timestampMs) && timestampMs >= 0 && timestampMs <= limits.timestampMsMax) return timestampMs;
  return refuse(
    "timestampMs",
    `timestampMs is ${shown(timestampMs)}; use whole milliseconds since 1970, at most ${limits.timestampMsMax}`,
  );
}

function keyBytes(key: unknown): Uint8Array {
  if (typeof key === "string") return Buffer.from(key);
  if (key instanceof Uint8Array) return key;
  throw new QuireError("INVALID_FIELD", `a key must be a string or bytes, not ${key === null ? "null" : typeof key}`, {
    fields: [{ field: "key", description: "not a string or bytes" }],
  });
}

/** @throws QuireError INVALID_FIELD @internal */
export function headerList(headers: Headers): readonly HeaderContent[] {
  if (typeof headers !== "object" || headers === null)
    refuseHeaders(`headers must be an object or a list, not ${headers === null ? "null" : typeof headers}`);
  const list = Array.isArray(headers)
    ? (headers as readonly HeaderContent[])
    : Object.entries(headers as Record<string, string | Uint8Array>).map(([key, value]) => ({ key, value }));
  if (list.length > limits.headersPerRecord)
    refuseHeaders(`a record has ${list.length} headers; the limit is ${limits.headersPerRecord}`);
  for (const header of list) {
    if (typeof header !== "object" || header === null)
      refuseHeaders(`a header in the list is ${shown(header)}; use { key, value }`);
    const { key, value } = header;
    const isContent = typeof value === "string" || value instanceof Uint8Array;
    if (typeof key === "string" && isContent) continue;
    refuseHeaders(
      `header ${typeof key === "string" ? shortened(key) : shown(key)} is ${typeof value}; ` +
        "its key must be text, and its value text or bytes",
    );
  }
  return list;
}

function refuseHeaders(description: string): never {
  throw new QuireError("INVALID_FIELD", description, { fields: [{ field: "headers", description }] });
}

/** Settles the promise of one record. @internal */
export class SendCompletion implements Completion {
  readonly #resolve: (result: SendResult) => void;
  readonly #reject: (error: unknown) => void;
  readonly #timestampMs: number;

  constructor(resolve: (result: SendResult) => void, reject: (error: unknown) => void, timestampMs: number) {
    this.#resolve = resolve;
    this.#reject = reject;
    this.#timestampMs = timestampMs;
  }

  acknowledged(partition: number, offset: number, _count: number, duplicate?: Duplicate, appendTimeMs?: number): void {
    this.#resolve(sendResultOf(partition, offset, appendTimeMs ?? this.#timestampMs, duplicate));
  }

  rejected(error: QuireError): void {
    this.#reject(error);
  }
}
