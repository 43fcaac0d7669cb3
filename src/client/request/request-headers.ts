/** The headers of requests and replies. docs/reference/messaging.md describes them for other languages. */
import { QuireError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { wholeCharacters } from "../../base/text/whole-characters.ts";
import type { RecordHeader } from "../read/received-record.ts";

const ID = "quire-request-id";
const PARTITION = "quire-reply-partition";
const DEADLINE = "quire-request-deadline-ms";
const ERROR = "quire-reply-error";
const ERROR_NAME = "quire-reply-error-name";
const ERROR_CODE = "quire-reply-error-code";
const ID_BYTES_MAX = 128;
const ERROR_BYTES_MAX = 4_096;

export interface TextHeader {
  readonly key: string;
  readonly value: string;
}

/**
 * Where the reply to a request goes, and until when. It names no topic, so a requester cannot make a responder write
 * anywhere else. The reply topic follows from the request topic, so no process owns one.
 */
export interface ReplyAddress {
  readonly id: string;
  readonly partition: number;
  /** In milliseconds since 1970. Undefined if the requester waits without a limit. */
  readonly deadlineMs: number | undefined;
}

export const isRequestHeader = (key: string): boolean => key === ID || key === PARTITION || key === DEADLINE;

export const requestHeaders = ({ id, partition, deadlineMs }: ReplyAddress): TextHeader[] => [
  { key: ID, value: id },
  { key: PARTITION, value: String(partition) },
  ...(deadlineMs === undefined ? [] : [{ key: DEADLINE, value: String(deadlineMs) }]),
];

export const requestIdOf = (headers: readonly RecordHeader[]): string | undefined => textOf(headers, ID);

/** Returns undefined for a record that is no request. @throws QuireError INVALID_FIELD */
export function replyAddressOf(headers: readonly RecordHeader[]): ReplyAddress | undefined {
  const id = requestIdOf(headers);
  if (id === undefined) return undefined;
  if (id.length > ID_BYTES_MAX || !/^[!-~]+$/.test(id))
    throw invalid(ID, id, `1 to ${ID_BYTES_MAX} printable ASCII characters without spaces`);
  return {
    id,
    partition: numberOf(headers, PARTITION, 2 ** 31 - 1) ?? 0,
    deadlineMs: numberOf(headers, DEADLINE, limits.timestampMsMax),
  };
}

export const replyHeaders = (id: string): TextHeader[] => [{ key: ID, value: id }];

/**
 * Describes what a handler has thrown. Stack and causes stay with the responder, because they may contain its secrets.
 */
export function errorHeaders(thrown: unknown): TextHeader[] {
  try {
    const { message, name, code, reason } = Object(thrown) as Record<string, unknown>;
    const shownCode = thrown instanceof QuireError ? reason : code;
    return [
      { key: ERROR, value: shortened(typeof message === "string" ? message : String(thrown)) },
      ...(typeof name === "string" ? [{ key: ERROR_NAME, value: shortened(name) }] : []),
      ...(typeof shownCode === "string" || typeof shownCode === "number"
        ? [{ key: ERROR_CODE, value: shortened(String(shownCode)) }]
        : []),
    ];
  } catch {
    return [{ key: ERROR, value: "the handler threw a value that is not an error" }];
  }
}

/** Returns the error that a reply reports, if any. */
export function errorOf(topic: string, headers: readonly RecordHeader[]): QuireError | undefined {
  const message = textOf(headers, ERROR);
  if (message === undefined) return undefined;
  const name = textOf(headers, ERROR_NAME);
  const code = textOf(headers, ERROR_CODE);
  const details = { topic, message, ...(name !== undefined && { name }), ...(code !== undefined && { code }) };
  return new QuireError("REQUEST_FAILED", `the responder of ${topic} failed: ${message}`, { details });
}

const shortened = (text: string): string =>
  wholeCharacters(Buffer.from(text.slice(0, ERROR_BYTES_MAX)).subarray(0, ERROR_BYTES_MAX)).toString();

const textOf = (headers: readonly RecordHeader[], name: string): string | undefined =>
  headers.find(({ key }) => key === name)?.value.toString();

function numberOf(headers: readonly RecordHeader[], name: string, max: number): number | undefined {
  const text = textOf(headers, name);
  if (text === undefined) return undefined;
  if (!/^\d{1,16}$/.test(text) || Number(text) > max) throw invalid(name, text, `a whole number from 0 to ${max}`);
  return Number(text);
}

const invalid = (name: string, text: string, wanted: string): QuireError =>
  new QuireError("INVALID_FIELD", `header ${name} is ${JSON.stringify(text.slice(0, 40))}; use ${wanted}`, {
    details: { field: name },
  });
