import type { ServerResponse } from "node:http";
import { QuireError } from "../../client/index.ts";
import { errorAnswer } from "../api/api-error.ts";
import { sendJson } from "../api/json-answer.ts";
import { object, type Schema, text } from "./route.ts";

export const ERROR_SCHEMA: Schema = object(
  {
    reason: text("A stable code from Quire's table of errors, or HTTP for a refusal of the server itself."),
    message: text("The problem and its remedy, for people."),
    details: { type: "object", description: "The values involved." },
  },
  ["reason", "message"],
);

export const errorJson = (thrown: unknown): object => ({
  ...errorAnswer(thrown).error,
  ...(thrown instanceof QuireError && { details: thrown.details }),
});

function statusOf(thrown: unknown): number {
  const { status, error } = errorAnswer(thrown);
  return error.reason.endsWith("_TOO_LARGE") ? 413 : status;
}

export function sendError(response: ServerResponse, thrown: unknown, more: object = {}): void {
  const status = statusOf(thrown);
  // Basic is not named, because a browser would ask for a password and then send it for any page.
  if (status === 401) response.setHeader("WWW-Authenticate", 'Bearer realm="quire"');
  if (status === 408) response.setHeader("Connection", "close");
  if (thrown instanceof QuireError && thrown.retryAfterMs !== undefined)
    response.setHeader("Retry-After", Math.ceil(thrown.retryAfterMs / 1_000));
  sendJson(response, status, `${JSON.stringify({ ...errorJson(thrown), ...more })}\n`);
}
