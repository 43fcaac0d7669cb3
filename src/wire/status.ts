/**
 * Converts a `QuireError` to a `google.rpc.Status` or to a gRPC error, and back. The details of a status are one
 * `ErrorInfo` with the domain `quire`, a `RetryInfo` if the error has a `retryAfterMs`, and a `BadRequest` if it names
 * invalid fields (googleapis `google/rpc/error_details.proto`).
 */
import * as grpc from "@grpc/grpc-js";
import { GrpcStatus, isReason, QuireError, type Reason, toQuireError } from "../base/errors.ts";
import { limits } from "../base/limits.ts";
import { readStatus, writeStatusFields } from "./codecs/batch-codec.ts";
import { describeFailure } from "./describe-failure.ts";
import type { AnyMessage, Init, StatusMessage } from "./messages/messages.ts";
import { ProtoReader } from "./protobuf/proto-reader.ts";
import { encode, type Sink } from "./protobuf/proto-writer.ts";
import { bytesField, varintField } from "./protobuf/tags.ts";

const TYPE_URL = "type.googleapis.com/google.rpc.";
const DOMAIN = "quire";
const DETAILS_KEY = "grpc-status-details-bin";
/**
 * The approximate maximum sizes, in bytes, of an error's message, of each text in the details, and of all texts in the
 * details together.
 */
const bounds = { messageBytes: 1_024, valueBytes: 300, detailsBytes: limits.errorBytes - 1_024 - 300 } as const;
/** An upper bound, in bytes, for the size of the tags and lengths in the encoding of a pair of texts. */
const PAIR_BYTES = 12;

const ErrorInfo = { reason: bytesField(1), domain: bytesField(2), metadata: bytesField(3) } as const;
const MapEntry = { key: bytesField(1), value: bytesField(2) } as const;
const RetryInfo = { retryDelay: bytesField(1) } as const;
const Duration = { seconds: varintField(1), nanos: varintField(2) } as const;
const BadRequest = { fieldViolations: bytesField(1) } as const;
const FieldViolation = { field: bytesField(1), description: bytesField(2) } as const;

/**
 * Converts an error to a message, for fields like `ProduceResult.error`. Long texts are cut, and details that exceed
 * the size limit are left out.
 */
export function toStatus(error: QuireError): StatusMessage {
  const room = { bytes: bounds.detailsBytes };
  const values = withinRoom(
    Object.entries(error.details).map(([key, value]) => [key, String(value)]),
    room,
  );
  const fields = withinRoom(
    error.fields.map(({ field, description }) => [field, description]),
    room,
  );
  const details: AnyMessage[] = [any("ErrorInfo", encode(writeErrorInfo, { reason: error.reason, values }))];
  if (error.retryAfterMs !== undefined) details.push(any("RetryInfo", encode(writeRetryInfo, error.retryAfterMs)));
  if (fields.length > 0) details.push(any("BadRequest", encode(writeBadRequest, fields)));
  return { code: GrpcStatus[error.status], message: clip(error.message, bounds.messageBytes), details };
}

/**
 * Returns a short form of an error, for a response that also contains a complete error with the same reason. `reason`
 * is undefined if the response has no room for it.
 */
export const briefStatus = (code: number, reason: Reason | undefined): Init<StatusMessage> =>
  reason === undefined
    ? { code }
    : { code, message: reason, details: [any("ErrorInfo", encode(writeErrorInfo, { reason, values: [] }))] };

/** Returns an upper bound, in bytes, for the encoded size of an error that is a field of a message. */
export function statusBytes({ message = "", details = [] }: Init<StatusMessage>): number {
  let bytes = 5 + (message === "" ? 0 : 3 + Buffer.byteLength(message));
  for (const { type_url: typeUrl = "", value = NO_BYTES } of details) bytes += 9 + typeUrl.length + value.length;
  return bytes;
}

const NO_BYTES = new Uint8Array();

const any = (name: string, value: Buffer): AnyMessage => ({ type_url: TYPE_URL + name, value });

/**
 * Cuts a text to about `bytesMax` bytes. The result never contains half a surrogate pair, which would break the
 * encoding of the trailer.
 */
function clip(text: string, bytesMax: number): string {
  const bytes = Buffer.from(text);
  return bytes.length <= bytesMax ? bytes.toString() : `${bytes.toString("utf8", 0, bytesMax)}…`;
}

type Pair = readonly [first: string, second: string];

/**
 * Returns the first pairs that fit into `room`, and subtracts their size from it. Each text is cut to
 * `bounds.valueBytes`.
 */
function withinRoom(pairs: readonly Pair[], room: { bytes: number }): Pair[] {
  const kept: Pair[] = [];
  for (const [first, second] of pairs) {
    const pair: Pair = [clip(first, bounds.valueBytes), clip(second, bounds.valueBytes)];
    const bytes = PAIR_BYTES + Buffer.byteLength(pair[0]) + Buffer.byteLength(pair[1]);
    if (bytes > room.bytes) break;
    room.bytes -= bytes;
    kept.push(pair);
  }
  return kept;
}

function writeErrorInfo(
  sink: Sink,
  { reason, values }: { readonly reason: string; readonly values: readonly Pair[] },
): void {
  sink.string(ErrorInfo.reason, reason);
  sink.string(ErrorInfo.domain, DOMAIN);
  for (const [key, value] of values) {
    sink.begin(ErrorInfo.metadata);
    sink.string(MapEntry.key, key);
    sink.string(MapEntry.value, value);
    sink.end();
  }
}

function writeRetryInfo(sink: Sink, retryAfterMs: number): void {
  const ms = Math.ceil(retryAfterMs);
  sink.begin(RetryInfo.retryDelay);
  sink.integer(Duration.seconds, Math.floor(ms / 1_000));
  sink.integer(Duration.nanos, (ms % 1_000) * 1_000_000);
  sink.end();
}

function writeBadRequest(sink: Sink, fields: readonly Pair[]): void {
  for (const [field, description] of fields) {
    sink.begin(BadRequest.fieldViolations);
    sink.string(FieldViolation.field, field);
    sink.string(FieldViolation.description, description);
    sink.end();
  }
}

/**
 * Returns the error that a handler passes to grpc-js: `callback(toServiceError(thrown))` or
 * `stream.emit("error", toServiceError(thrown))`.
 */
export function toServiceError(thrown: unknown): grpc.ServiceError {
  const error = toQuireError(thrown);
  const { code, details, metadata } = toStatusObject(error);
  return Object.assign(new Error(details), { code, details, metadata });
}

/** Returns the status that an interceptor passes to grpc-js. */
export function toStatusObject(error: QuireError): grpc.StatusObject {
  const status = toStatus(error);
  const metadata = new grpc.Metadata();
  metadata.set(DETAILS_KEY, encode(writeStatusFields, status));
  return { code: status.code, details: status.message, metadata };
}

/**
 * Converts a status to an error. If the status has no reason, or one that this version does not know, the error gets a
 * reason that fits the status code.
 */
export function fromStatus(status: StatusMessage): QuireError {
  let reason: Reason | undefined;
  let details: Record<string, string> = {};
  let retryAfterMs: number | undefined;
  let fields: { field: string; description: string }[] = [];
  for (const { type_url: typeUrl, value } of status.details) {
    const reader = new ProtoReader(value);
    if (typeUrl === `${TYPE_URL}ErrorInfo`) {
      const info = readErrorInfo(reader);
      if (info.domain !== DOMAIN) continue;
      details = info.metadata;
      if (isReason(info.reason)) reason = info.reason;
      else details = { ...info.metadata, reason: info.reason };
    } else if (typeUrl === `${TYPE_URL}RetryInfo`) retryAfterMs = readRetryInfo(reader);
    else if (typeUrl === `${TYPE_URL}BadRequest`) fields = readBadRequest(reader);
  }
  return new QuireError(reason ?? reasonOfCode(status.code), status.message, {
    details,
    fields,
    ...(retryAfterMs !== undefined && { retryAfterMs }),
  });
}

function readErrorInfo(reader: ProtoReader): { reason: string; domain: string; metadata: Record<string, string> } {
  const info = { reason: "", domain: "", metadata: {} as Record<string, string> };
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === ErrorInfo.reason) info.reason = reader.string();
    else if (tag === ErrorInfo.domain) info.domain = reader.string();
    else if (tag === ErrorInfo.metadata) {
      const [key, value] = readStringPair(reader.message(), MapEntry.key, MapEntry.value);
      // A plain assignment to the key `__proto__` would change the prototype instead of adding a property.
      Object.defineProperty(info.metadata, key, { value, enumerable: true, configurable: true, writable: true });
    } else reader.skip(tag);
  }
  return info;
}

function readRetryInfo(reader: ProtoReader): number {
  let ms = 0;
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === RetryInfo.retryDelay) {
      const duration = reader.message();
      for (let inner = duration.tag(); inner !== 0; inner = duration.tag()) {
        if (inner === Duration.seconds) ms += duration.integer() * 1_000;
        else if (inner === Duration.nanos) ms += duration.int32() / 1_000_000;
        else duration.skip(inner);
      }
    } else reader.skip(tag);
  }
  return Math.max(0, ms);
}

function readBadRequest(reader: ProtoReader): { field: string; description: string }[] {
  const fields: { field: string; description: string }[] = [];
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === BadRequest.fieldViolations) {
      const [field, description] = readStringPair(reader.message(), FieldViolation.field, FieldViolation.description);
      fields.push({ field, description });
    } else reader.skip(tag);
  }
  return fields;
}

function readStringPair(reader: ProtoReader, firstTag: number, secondTag: number): [first: string, second: string] {
  let first = "";
  let second = "";
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === firstTag) first = reader.string();
    else if (tag === secondTag) second = reader.string();
    else reader.skip(tag);
  }
  return [first, second];
}

/**
 * Returns a reason for a status code. Used for errors without a known reason, such as those from a proxy or from gRPC
 * itself.
 */
function reasonOfCode(code: number): Reason {
  switch (code) {
    case GrpcStatus.CANCELLED:
      return "CANCELLED";
    case GrpcStatus.DEADLINE_EXCEEDED:
      return "DEADLINE";
    case GrpcStatus.UNAVAILABLE:
      return "BROKER_UNREACHABLE";
    case GrpcStatus.INVALID_ARGUMENT:
      return "INVALID_FIELD";
    case GrpcStatus.UNIMPLEMENTED:
      return "UNSUPPORTED";
    case GrpcStatus.RESOURCE_EXHAUSTED:
      return "THROTTLED";
    case GrpcStatus.ABORTED:
      return "CONFLICT";
    case GrpcStatus.DATA_LOSS:
      return "LOG_CORRUPT";
    default:
      return "INTERNAL";
  }
}

/**
 * Converts any error of a call to a `QuireError`. An error from a broker has details, from which the original error is
 * restored. Without details, a failed connection or a reset stream becomes BROKER_UNREACHABLE. The broker may then have
 * carried out the request. Any other gRPC error gets a reason that fits its status code.
 */
export function fromGrpcError(thrown: unknown): QuireError {
  if (thrown instanceof QuireError || !isGrpcError(thrown)) return toQuireError(thrown);
  const details = thrown.metadata?.get(DETAILS_KEY)[0];
  if (details !== undefined) {
    try {
      const bytes = typeof details === "string" ? Buffer.from(details, "base64") : details;
      return fromStatus(readStatus(new ProtoReader(bytes)));
    } catch {
      // The details are unreadable, so the error is made from the status code and the message.
    }
  }
  // When a broker stops or crashes, its streams are reset. Instead of UNAVAILABLE, grpc-js may report INTERNAL, or
  // CANCELLED with the text "Call cancelled".
  const reset = /RST_STREAM|GOAWAY|ECONNRESET|socket hang up|^Call cancelled$/.test(thrown.details);
  const reason =
    reset && thrown.code !== GrpcStatus.DEADLINE_EXCEEDED ? "BROKER_UNREACHABLE" : reasonOfCode(thrown.code);
  const options = { details: { grpcStatus: thrown.code } };
  const message = describeFailure(thrown.details, reason);
  // Logs and uncaught errors print the cause, so an error that is explained has none.
  if (message !== undefined) return new QuireError(reason, message, options);
  return new QuireError(reason, thrown.details || thrown.message, { ...options, cause: thrown });
}

/**
 * Whether gRPC itself, not a broker, ended the call because of a limit, such as the maximum size of a response. It is
 * then unknown whether a write was carried out.
 */
export const isGrpcLimit = (error: QuireError): boolean =>
  error.details["grpcStatus"] === GrpcStatus.RESOURCE_EXHAUSTED;

interface GrpcError extends Error {
  readonly code: number;
  readonly details: string;
  readonly metadata?: grpc.Metadata;
}

function isGrpcError(thrown: unknown): thrown is GrpcError {
  return (
    thrown instanceof Error &&
    "code" in thrown &&
    typeof thrown.code === "number" &&
    "details" in thrown &&
    typeof thrown.details === "string"
  );
}
