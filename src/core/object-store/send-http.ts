import http, { type IncomingHttpHeaders, type IncomingMessage } from "node:http";
import https from "node:https";
import { ownBuffer } from "../../base/own-buffer.ts";
import { systemClock } from "../../base/system-ports.ts";
import { DirectBody, directReads } from "./direct-body.ts";
import { NoAnswer } from "./store-use.ts";

export interface HttpRequest {
  readonly method: string;
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: Buffer | undefined;
  /** Takes the body of the answer if it is large enough. */
  readonly into?: Buffer | undefined;
  readonly silenceMs: number;
  readonly signal: AbortSignal;
}

export interface HttpAnswer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

const BODY_BYTES_MAX = 2 ** 30;

/**
 * Unlike `fetch`, this copies neither an upload nor the usual answer with `into`. It follows no redirect, and rejects a
 * body that is cut short.
 */
export function sendHttp({ method, url, headers, body, into, silenceMs, signal }: HttpRequest): Promise<HttpAnswer> {
  return new Promise((resolve, reject) => {
    // Every request passes `onread`, because a later one may get its connection.
    const options = { method, headers, signal, timeout: silenceMs, onread: directReads() };
    const request = (url.startsWith("https:") ? https : http).request(url, options);
    const direct = into && new DirectBody(into);
    request.on("socket", (socket) => direct?.expectOn(socket));
    const fail = (error: unknown): void => {
      reject(error);
      request.destroy();
    };
    // The option covers the time to connect. This call also covers a connection that is used again.
    request.setTimeout(silenceMs, () => fail(new NoAnswer(silenceMs)));
    request.on("error", (error) => fail(direct?.room === undefined ? error : cut(direct.bytes, error)));
    request.on("response", (response) => {
      bodyOf(response, into).then((content) => {
        resolve({ status: response.statusCode as number, headers: response.headers, body: direct?.content ?? content });
        // A service may refuse an upload before its end, and read no further.
        if (!request.writableFinished) request.destroy();
      }, fail);
    });
    if (body === undefined) {
      // Node lets the first timeout pass while a write is pending, as in a TLS handshake that gets no answer.
      // The timer ends with that write, because the response to a direct read follows its whole body.
      const timer = systemClock.after(silenceMs, () => fail(new NoAnswer(silenceMs)));
      for (const event of ["finish", "response", "close"]) request.on(event, () => timer.cancel());
    }
    request.end(body);
  });
}

const cut = (bytes: number, cause: unknown): Error => new Error(`the answer was cut after ${bytes} bytes`, { cause });

function bodyOf(response: IncomingMessage, into: Buffer | undefined): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const announced = Number(response.headers["content-length"]);
    const given = into !== undefined && announced <= into.length ? into : undefined;
    const whole = given ?? (announced <= BODY_BYTES_MAX ? ownBuffer(announced) : undefined);
    const chunks: Buffer[] = [];
    let bytes = 0;
    response.on("data", (chunk: Buffer) => {
      if (whole === undefined) chunks.push(chunk);
      else chunk.copy(whole, bytes);
      bytes += chunk.length;
      if ((announced || bytes) > BODY_BYTES_MAX) reject(new Error("the answer is larger than 1 GiB"));
    });
    response.on("error", (cause) => reject(cut(bytes, cause)));
    response.on("end", () => resolve(whole?.subarray(0, bytes) ?? Buffer.concat(chunks)));
  });
}
