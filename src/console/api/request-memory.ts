import type { ServerResponse } from "node:http";
import { MIB } from "../../base/limits.js";
import { HttpError } from "./api-error.js";

const TOTAL_BYTES = 96 * MIB;

/**
 * Limits the memory of all requests under way. Each request reserves what it may need, until its connection has
 * accepted the answer or is closed.
 */
export class RequestMemory {
  #freeBytes = TOTAL_BYTES;

  /** @throws HttpError 503 if the other requests leave too little */
  reserve(bytes: number, response: ServerResponse): void {
    if (bytes === 0 || response.destroyed) return;
    if (bytes > this.#freeBytes)
      throw new HttpError(
        503,
        "the console has too many large requests to answer; stop a search, or try again in a moment",
      );
    this.#freeBytes -= bytes;
    response.once("close", () => {
      this.#freeBytes += bytes;
    });
  }
}
