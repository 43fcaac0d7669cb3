import type { IncomingMessage } from "node:http";
import { HttpError } from "./api-error.ts";

/** Reads the JSON body of a request, of which the server has checked the type and size. @throws HttpError 400 */
export async function readJsonBody(request: IncomingMessage): Promise<unknown> {
  const pieces: Buffer[] = [];
  for await (const piece of request as AsyncIterable<Buffer>) pieces.push(piece);
  return decodeJsonBody(Buffer.concat(pieces));
}

/** @throws HttpError 400 */
export function decodeJsonBody(body: Buffer): unknown {
  try {
    return JSON.parse(new TextDecoder("utf-8", { fatal: true }).decode(body));
  } catch {
    throw new HttpError(400, "the body of the request is not valid JSON");
  }
}
