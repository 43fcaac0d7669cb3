import type { ServerResponse } from "node:http";
import { QuireError } from "../../client/index.ts";

/** Converts an answer to JSON. Errors in it become `ApiError`, without their stacks and details. */
export const toJson = (value: unknown): string =>
  JSON.stringify(value, (_, item: unknown) =>
    item instanceof QuireError ? { reason: item.reason, message: item.message } : item,
  );

export function sendJson(response: ServerResponse, status: number, json: string | Buffer): void {
  response.writeHead(status, {
    "content-type": "application/json; charset=utf-8",
    "content-length": Buffer.byteLength(json),
    "cache-control": "no-store",
  });
  response.end(json);
}
