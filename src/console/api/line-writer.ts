import type { ServerResponse } from "node:http";
import { KIB } from "../../base/limits.ts";
import { onAbort } from "../../base/on-abort.ts";
import { toJson } from "./json-answer.ts";

const WAITING_BYTES_MAX = 64 * KIB;

/** Writes an answer that consists of lines of JSON. */
export class LineWriter<Line> {
  readonly #response: ServerResponse;
  readonly #signal: AbortSignal;

  constructor(response: ServerResponse, signal: AbortSignal) {
    this.#response = response;
    this.#signal = signal;
    // Without the last header, nginx would hold back lines until it has several kilobytes.
    response.writeHead(200, {
      "content-type": "application/x-ndjson",
      "cache-control": "no-store",
      "x-accel-buffering": "no",
    });
    response.flushHeaders();
  }

  /**
   * Writes a line. Resolves when the connection accepts more.
   *
   * @throws the reason of the signal, for example because the browser has closed the request
   */
  async write(line: Line): Promise<void> {
    this.#signal.throwIfAborted();
    if (this.#response.write(`${toJson(line)}\n`)) return;
    await new Promise<void>((resolve) => {
      const done = (): void => {
        stopListening();
        this.#response.off("drain", done);
        resolve();
      };
      const stopListening = onAbort(this.#signal, done);
      this.#response.once("drain", done);
    });
    this.#signal.throwIfAborted();
  }

  /** Writes a line unless too many lines wait for a slow browser. */
  offer(line: Line): void {
    if (this.#response.writableLength < WAITING_BYTES_MAX) this.#response.write(`${toJson(line)}\n`);
  }

  end(): void {
    this.#response.end();
  }
}
