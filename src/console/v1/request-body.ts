/** Reads bodies within limits of size, time and depth. */
import type { IncomingMessage } from "node:http";
import { MIB } from "../../base/limits.ts";
import type { Clock } from "../../base/ports.ts";
import { QuireError } from "../../client/index.ts";
import { HttpError } from "../api/api-error.ts";
import { decodeJsonBody } from "../api/request-body.ts";

/** The size of the bodies of all requests under way. */
const TOTAL_BYTES = 64 * MIB;
/** A body must arrive within this time, and a second more for each `BYTES_PER_SECOND_MIN` that have arrived. */
const PATIENCE_MS = 5_000;
const BYTES_PER_SECOND_MIN = 16_384;
const DEPTH_MAX = 8;
/** Each item of an array or object becomes a value on the heap, however short its text is. */
const ITEMS_MAX = 300_000;

const tooLarge = (limit: number): QuireError =>
  new QuireError(
    "RECORD_TOO_LARGE",
    limit === 0
      ? "this route takes no body; put its parameters into the URL"
      : `the body has more than ${limit} bytes; send less in one request`,
    { details: { limit } },
  );

export class Bodies {
  readonly #clock: Clock;
  #freeBytes = TOTAL_BYTES;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Calls `run` with the body. Only bytes that have arrived count, so a sender cannot reserve memory by a promise. */
  async use<Result>(
    request: IncomingMessage,
    bytesMax: number,
    run: (body: Buffer) => Promise<Result>,
  ): Promise<Result> {
    const { headers } = request;
    if (Number(headers["content-length"] ?? 0) > bytesMax) throw tooLarge(bytesMax);
    if ((headers["content-encoding"] ?? "identity") !== "identity")
      throw new HttpError(415, "the body must not have a Content-Encoding; send it uncompressed");
    const held = { bytes: 0 };
    try {
      return await run(await this.#read(request, bytesMax, held));
    } finally {
      this.#freeBytes += held.bytes;
    }
  }

  #read(request: IncomingMessage, bytesMax: number, held: { bytes: number }): Promise<Buffer> {
    return new Promise((resolve, reject) => {
      const pieces: Buffer[] = [];
      const startMs = this.#clock.monotonicMs();
      // After a refusal, the rest is discarded, because many clients read no answer before they have sent everything.
      const end = (error?: Error): void => {
        timer.cancel();
        request.off("data", receive).off("end", end).off("close", closed);
        if (error === undefined) resolve(Buffer.concat(pieces));
        else reject(error);
      };
      const closed = (): void => end(new HttpError(400, "the connection has closed before the end of the body"));
      const receive = (piece: Buffer): void => {
        pieces.push(piece);
        held.bytes += piece.length;
        this.#freeBytes -= piece.length;
        if (held.bytes > bytesMax) end(tooLarge(bytesMax));
        else if (this.#freeBytes < 0) end(busy());
        // Each piece costs the heap far more than a byte.
        else if (pieces.length % 1_000 === 0) pieces.push(Buffer.concat(pieces.splice(0)));
      };
      const timer = this.#clock.every(1_000, () => {
        const allowedMs = PATIENCE_MS + (1_000 * held.bytes) / BYTES_PER_SECOND_MIN;
        if (this.#clock.monotonicMs() - startMs > allowedMs) end(tooSlow(held.bytes));
      });
      request.on("data", receive).on("end", end).on("close", closed);
      if (request.destroyed) closed();
    });
  }
}

const busy = (): QuireError =>
  new QuireError("THROTTLED", `requests of ${TOTAL_BYTES} bytes are under way; try again in a moment`, {
    details: { limit: TOTAL_BYTES },
    retryAfterMs: 1_000,
  });

const tooSlow = (bytes: number): HttpError =>
  new HttpError(408, `only ${bytes} bytes of the body have arrived; send at least ${BYTES_PER_SECOND_MIN} a second`);

const [QUOTE, BACKSLASH, COMMA] = Buffer.from('"\\,');
const OPENING = Buffer.from("[{");
const CLOSING = Buffer.from("]}");

/** Looks at the structure first, because parsing a few megabytes of brackets would fill the heap. @throws HttpError */
export function parseJson(body: Buffer): unknown {
  let depth = 0;
  let items = 0;
  for (let at = 0, isInString = false; at < body.length; at++) {
    const byte = body[at];
    if (byte === QUOTE) isInString = !isInString;
    else if (isInString) at += byte === BACKSLASH ? 1 : 0;
    else if (byte === CLOSING[0] || byte === CLOSING[1]) depth -= 1;
    else if (byte === COMMA) items += 1;
    else if (byte === OPENING[0] || byte === OPENING[1]) {
      items += 1;
      if (++depth > DEPTH_MAX)
        throw new HttpError(400, `the JSON has more than ${DEPTH_MAX} levels; put each record's value into a string`);
    }
  }
  if (items > ITEMS_MAX) throw new HttpError(413, `the JSON has more than ${ITEMS_MAX} items; send fewer records`);
  return decodeJsonBody(body);
}
