import type { IncomingMessage, ServerResponse } from "node:http";
import { QuireError } from "../../../../base/errors.ts";
import { onAbort } from "../../../../base/on-abort.ts";
import { jsonInTurns } from "../../../../base/scheduler/long-lists.ts";
import { abortable } from "../../../../base/waiting.ts";
import type { ClientSession } from "../../../../server/listener/client-session.ts";
import { ConnectionRefusal } from "../../../../server/listener/connection-refusal.ts";
import type { AcceptedSocket, ProtocolConnection } from "../../../../server/listener/listener.ts";
import type { ListenerLimits } from "../../../../server/listener/listener-limits.ts";
import type { RequestBudget } from "../../../../server/listener/request-budget.ts";
import { amqpLimits } from "../../model/amqp-limits.ts";
import { type Answer, answerOfError, HttpProblem } from "./http-problem.ts";

export interface HttpRequest extends Pick<IncomingMessage, "method" | "url" | "headers"> {
  readonly session: ClientSession;
  /** Call it once, and only after the login, so that an unauthenticated connection takes no memory. */
  body(): Promise<Buffer>;
}

const HEADERS = { connection: "close", "cache-control": "no-store", "x-content-type-options": "nosniff" };

/**
 * Serves one request, and closes. A session has one user, whereas a proxy would send the requests of several over a
 * lasting connection.
 */
export class HttpConnection implements ProtocolConnection {
  readonly #accepted: AcceptedSocket;
  readonly #budget: RequestBudget;
  #phase: "head" | "handling" | "body" | "answered" = "head";
  #phaseMs = 0;
  #handled: Promise<void> | undefined;
  #budgetBytes = 0;
  #hasFailed = false;

  constructor(accepted: AcceptedSocket, budget: RequestBudget) {
    this.#accepted = accepted;
    this.#budget = budget;
    accepted.socket.once("close", () => {
      accepted.session.cancel(new QuireError("CANCELLED", "the client has gone"));
      void Promise.resolve(this.#handled).then(() => accepted.ended());
    });
  }

  get unsentBytes(): number {
    return this.#accepted.socket.writableLength;
  }

  serve(request: IncomingMessage, response: ServerResponse, answer: (request: HttpRequest) => Promise<Answer>): void {
    if (this.#phase !== "head")
      return this.close(
        new ConnectionRefusal("unsupported", "the client has sent a second request before the first answer"),
      );
    this.#enter("handling");
    const { method, url, headers } = request;
    this.#handled = answer({
      method,
      url,
      headers,
      session: this.#accepted.session,
      body: () => this.#readBody(request, response),
    })
      .then((given) => this.#send(response, given))
      .catch((thrown: unknown) => {
        const refusal = answerOfError(thrown);
        if (refusal.status === 500) this.#report(thrown);
        return this.#send(response, refusal);
      })
      .finally(() => this.#budget.release(this.#budgetBytes));
  }

  inspect(elapsedMs: number, { requestMs, stalledMs }: ListenerLimits, hasTooMuchUnsent: boolean): void {
    this.#phaseMs += elapsedMs;
    const isMemoryShort =
      this.#phase === "body" ? this.#budget.hasWaiters : this.#phase === "answered" && hasTooMuchUnsent;
    const limitMs = isMemoryShort ? stalledMs : requestMs;
    if (this.#phase === "handling" || this.#phaseMs <= limitMs) return;
    this.close(
      new ConnectionRefusal(
        "too_slow",
        `the client did not ${this.#phase === "answered" ? "read its answer" : "send its request"} ` +
          `within ${limitMs} ms`,
      ),
    );
  }

  drain(): void {
    if (this.#phase === "head") this.close();
  }

  close(error?: Error): void {
    const { socket } = this.#accepted;
    if (error !== undefined && !socket.destroyed) this.#report(error);
    socket.destroy();
  }

  #report(error: unknown): void {
    if (!this.#hasFailed) this.#accepted.failed(error);
    this.#hasFailed = true;
  }

  #enter(phase: "handling" | "body" | "answered"): void {
    this.#phase = phase;
    this.#phaseMs = 0;
  }

  async #readBody(request: IncomingMessage, response: ServerResponse): Promise<Buffer> {
    const { headers } = request;
    const { managementBodyBytes: bytesMax } = amqpLimits;
    const tooLarge = () => new HttpProblem(413, `the body has more than ${bytesMax} bytes, which is the limit`);
    const expectedBytes =
      headers["transfer-encoding"] === undefined ? Number(headers["content-length"] ?? 0) : bytesMax;
    if (expectedBytes > bytesMax) throw tooLarge();
    await this.#reserve(expectedBytes);
    if (headers.expect !== undefined) response.writeContinue();
    this.#enter("body");
    // A list of the chunks would cost far more memory if they arrive byte by byte.
    const body = Buffer.allocUnsafe(expectedBytes);
    let bytes = 0;
    const reading = new Promise<void>((resolve, reject) => {
      request.on("end", resolve).on("data", (chunk: Buffer) => {
        if (bytes + chunk.length > body.length) reject(tooLarge());
        else bytes += chunk.copy(body, bytes);
      });
    });
    await abortable(reading, this.#accepted.session.signal);
    this.#enter("handling");
    return body.subarray(0, bytes);
  }

  #reserve(bytes: number): Promise<void> {
    const { signal } = this.#accepted.session;
    return new Promise((resolve, reject) => {
      signal.throwIfAborted();
      const granted = (): void => {
        this.#budgetBytes = bytes;
        stopWatching();
        resolve();
      };
      const stopWatching = onAbort(signal, () => {
        this.#budget.cancel(granted);
        reject(signal.reason);
      });
      if (this.#budget.take(bytes, granted)) granted();
    });
  }

  async #send(response: ServerResponse, { status, json, headers }: Answer): Promise<void> {
    const body = json === undefined ? undefined : Buffer.from(await jsonInTurns(this.#accepted.session.lane, json));
    this.#enter("answered");
    response.writeHead(status, {
      ...HEADERS,
      ...(status !== 204 && { "content-length": body?.length ?? 0 }),
      ...(body !== undefined && { "content-type": "application/json" }),
      ...headers,
    });
    response.end(body);
  }
}
