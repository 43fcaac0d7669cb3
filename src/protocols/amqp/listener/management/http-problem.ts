import { type GrpcStatusName, toQuireError } from "../../../../base/errors.ts";

/** A refusal for which no `QuireError` exists. */
export class HttpProblem extends Error {
  override name = "HttpProblem";
  readonly status: number;
  readonly headers: Answer["headers"];

  constructor(status: number, reason: string, headers?: Answer["headers"]) {
    super(reason);
    this.status = status;
    this.headers = headers;
  }
}

export const badRequest = (reason: string): HttpProblem => new HttpProblem(400, reason);

export const notFound = (reason: string): HttpProblem => new HttpProblem(404, reason);

export interface Answer {
  readonly status: number;
  readonly json?: unknown;
  readonly headers?: Readonly<Record<string, string>> | undefined;
}

export const ok = (json: unknown): Answer => ({ status: 200, json });

export const NO_CONTENT: Answer = { status: 204 };

export const declared = (existed: boolean): Answer => (existed ? NO_CONTENT : { status: 201 });

/** Like RabbitMQ, answers a missing permission with 401. */
const STATUSES: Partial<Record<GrpcStatusName, number>> = {
  UNAUTHENTICATED: 401,
  PERMISSION_DENIED: 401,
  NOT_FOUND: 404,
  RESOURCE_EXHAUSTED: 429,
  INTERNAL: 500,
  UNKNOWN: 500,
  DATA_LOSS: 500,
  UNAVAILABLE: 503,
  DEADLINE_EXCEEDED: 503,
  CANCELLED: 503,
};

const ERRORS: Readonly<Record<number, string>> = {
  401: "not_authorized",
  403: "forbidden",
  404: "Object Not Found",
  405: "method_not_allowed",
};

const ASK_FOR_PASSWORD = { "www-authenticate": 'Basic realm="Quire"' };

/**
 * Answers a missing permission like RabbitMQ, which spells it unlike a failed login. A caller without a login is asked
 * for its password, because clients such as Python's urllib send it only then.
 */
export const denied = (reason: string, authorization: string | undefined): Answer => ({
  status: 401,
  headers: authorization === undefined ? ASK_FOR_PASSWORD : undefined,
  json: { error: "not_authorised", reason },
});

export function answerOfError(thrown: unknown): Answer {
  const error = thrown instanceof HttpProblem ? thrown : toQuireError(thrown);
  const status = typeof error.status === "number" ? error.status : (STATUSES[error.status] ?? 400);
  const reason = error.message;
  const ownHeaders = error instanceof HttpProblem ? error.headers : undefined;
  return {
    status,
    headers: status === 401 ? ASK_FOR_PASSWORD : ownHeaders,
    json: { error: ERRORS[status] ?? (status < 500 ? "bad_request" : "unavailable"), reason },
  };
}
