import { type GrpcStatusName, toQuireError } from "../../../../base/errors.js";

/** A refusal for which no `QuireError` exists. */
export class HttpProblem extends Error {
  override name = "HttpProblem";
  readonly status: number;

  constructor(status: number, reason: string) {
    super(reason);
    this.status = status;
  }
}

export const badRequest = (reason: string): HttpProblem => new HttpProblem(400, reason);

export const notFound = (reason: string): HttpProblem => new HttpProblem(404, reason);

export interface Answer {
  readonly status: number;
  readonly json?: unknown;
  /** The header `Location`, relative to the path of the request. */
  readonly location?: string;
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

export function answerOfError(thrown: unknown): Answer {
  const error = thrown instanceof HttpProblem ? thrown : toQuireError(thrown);
  const status = typeof error.status === "number" ? error.status : (STATUSES[error.status] ?? 400);
  return {
    status,
    json: { error: ERRORS[status] ?? (status < 500 ? "bad_request" : "unavailable"), reason: error.message },
  };
}
