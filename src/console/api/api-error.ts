import { QuireError } from "../../client/index.ts";
import type { ApiError } from "./messages.ts";

/** The HTTP status for each gRPC status of a `QuireError`. */
const HTTP_STATUS: Readonly<Record<QuireError["status"], number>> = {
  INVALID_ARGUMENT: 400,
  UNAUTHENTICATED: 401,
  PERMISSION_DENIED: 403,
  NOT_FOUND: 404,
  OUT_OF_RANGE: 404,
  ALREADY_EXISTS: 409,
  FAILED_PRECONDITION: 409,
  ABORTED: 409,
  RESOURCE_EXHAUSTED: 429,
  UNKNOWN: 500,
  INTERNAL: 500,
  DATA_LOSS: 500,
  UNIMPLEMENTED: 501,
  UNAVAILABLE: 503,
  CANCELLED: 503,
  DEADLINE_EXCEEDED: 504,
};

/** An error of the console itself. `message` is shown to the user. */
export class HttpError extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

export interface ErrorAnswer {
  readonly status: number;
  readonly error: ApiError;
  /** Whether the error is a fault of the console. Its message is then only for the log. */
  readonly isUnexpected: boolean;
}

export function errorAnswer(thrown: unknown): ErrorAnswer {
  if (thrown instanceof QuireError) {
    // These two concern the connection from the console to a broker, so other credentials would not help.
    const status =
      thrown.reason === "TLS_FAILED" || thrown.reason === "ENCRYPTION_REQUIRED" ? 502 : HTTP_STATUS[thrown.status];
    return { status, error: { reason: thrown.reason, message: thrown.message }, isUnexpected: false };
  }
  if (thrown instanceof HttpError)
    return { status: thrown.status, error: { reason: "HTTP", message: thrown.message }, isUnexpected: false };
  return {
    status: 500,
    error: { reason: "INTERNAL", message: "the console has failed; the log of the broker has the cause" },
    isUnexpected: true,
  };
}
