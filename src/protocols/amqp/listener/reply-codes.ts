/**
 * The reply codes with which channels and connections are closed. They are those of RabbitMQ, because clients branch on
 * them.
 */

import { type GrpcStatusName, type QuireError, type Reason, toQuireError } from "../../../base/errors.ts";
import { type CloseReason, ConnectionRefusal } from "../../../server/listener/connection-refusal.ts";
import { amqpLimits } from "../model/amqp-limits.ts";
import { bytesOf, textOf } from "../model/short-text.ts";
import { METHODS, type Method, type MethodKind } from "./codec/methods.ts";

export const REPLY_CODES = {
  NO_ROUTE: 312,
  CONNECTION_FORCED: 320,
  ACCESS_REFUSED: 403,
  NOT_FOUND: 404,
  RESOURCE_LOCKED: 405,
  PRECONDITION_FAILED: 406,
  FRAME_ERROR: 501,
  SYNTAX_ERROR: 502,
  COMMAND_INVALID: 503,
  CHANNEL_ERROR: 504,
  UNEXPECTED_FRAME: 505,
  RESOURCE_ERROR: 506,
  NOT_ALLOWED: 530,
  NOT_IMPLEMENTED: 540,
  INTERNAL_ERROR: 541,
} as const;

export type ReplyName = keyof typeof REPLY_CODES;

/** A breach of the protocol, for which no `QuireError` exists. */
export class AmqpException extends Error {
  override name = "AmqpException";
  readonly reply: ReplyName;

  constructor(reply: ReplyName, message: string) {
    super(message);
    this.reply = reply;
  }
}

export interface Reply {
  readonly replyCode: number;
  readonly replyText: string;
  /** Whether the error closes the connection. Otherwise it closes one channel. */
  readonly isHard: boolean;
}

const BY_REASON: Partial<Record<Reason, ReplyName>> = {
  QUEUE_LOCKED: "RESOURCE_LOCKED",
  EXCLUSIVE_CONSUMER: "ACCESS_REFUSED",
  VHOST_NOT_FOUND: "NOT_ALLOWED",
  SHUTTING_DOWN: "CONNECTION_FORCED",
  // These pass by themselves, although their status says otherwise.
  NOT_LEADER: "INTERNAL_ERROR",
  STALE_TERM: "INTERNAL_ERROR",
  PARTITIONS_ADDED: "INTERNAL_ERROR",
  RECONFIGURATION_IN_PROGRESS: "INTERNAL_ERROR",
  THROTTLED: "RESOURCE_ERROR",
  DISK_FULL: "RESOURCE_ERROR",
};

/**
 * Trouble in the cluster closes the connection, because clients recover from that by themselves, and from a closed
 * channel they do not.
 */
const BY_STATUS: Record<GrpcStatusName, ReplyName> = {
  CANCELLED: "CONNECTION_FORCED",
  UNKNOWN: "INTERNAL_ERROR",
  INVALID_ARGUMENT: "PRECONDITION_FAILED",
  DEADLINE_EXCEEDED: "INTERNAL_ERROR",
  NOT_FOUND: "NOT_FOUND",
  ALREADY_EXISTS: "PRECONDITION_FAILED",
  PERMISSION_DENIED: "ACCESS_REFUSED",
  RESOURCE_EXHAUSTED: "PRECONDITION_FAILED",
  FAILED_PRECONDITION: "PRECONDITION_FAILED",
  ABORTED: "PRECONDITION_FAILED",
  OUT_OF_RANGE: "PRECONDITION_FAILED",
  UNIMPLEMENTED: "NOT_IMPLEMENTED",
  INTERNAL: "INTERNAL_ERROR",
  UNAVAILABLE: "INTERNAL_ERROR",
  DATA_LOSS: "INTERNAL_ERROR",
  UNAUTHENTICATED: "CONNECTION_FORCED",
};

const nameOf = (error: QuireError): ReplyName => BY_REASON[error.reason] ?? BY_STATUS[error.status];

export function replyOf(thrown: unknown): Reply {
  const error = thrown instanceof AmqpException ? thrown : toQuireError(thrown);
  const name = error instanceof AmqpException ? error.reply : nameOf(error);
  const replyCode = REPLY_CODES[name];
  return { replyCode, replyText: shortened(`${name} - ${error.message}`), isHard: replyCode < 400 || replyCode >= 500 };
}

export function closeFieldsOf(
  { replyCode, replyText }: Reply,
  cause: MethodKind | undefined,
): Omit<Method<"channel.close">, "kind"> {
  const { classId, methodId } = cause === undefined ? { classId: 0, methodId: 0 } : METHODS[cause];
  return { replyCode, replyText, classId, methodId };
}

const CLOSE_REASONS: Partial<Record<ReplyName, CloseReason>> = {
  ACCESS_REFUSED: "login",
  RESOURCE_ERROR: "too_large",
  NOT_ALLOWED: "refused",
  NOT_IMPLEMENTED: "unsupported",
  INTERNAL_ERROR: "refused",
};

/**
 * Returns what the listener logs and counts for an error that closes a connection. Undefined if the client has done
 * nothing wrong.
 */
export function refusalOf(error: unknown): unknown {
  if (!(error instanceof AmqpException)) return error;
  return error.reply === "CONNECTION_FORCED"
    ? undefined
    : new ConnectionRefusal(CLOSE_REASONS[error.reply] ?? "malformed", error.message);
}

/** Cuts a text to the size of a short string, between two characters. */
export function shortened(text: string): string {
  const bytes = bytesOf(text);
  if (bytes.length <= amqpLimits.nameBytes) return text;
  let end = amqpLimits.nameBytes - 3;
  while (end > 0 && ((bytes[end] as number) & 0xc0) === 0x80) end -= 1;
  return `${textOf(bytes, 0, end)}...`;
}
