import type { IncomingMessage, ServerResponse } from "node:http";
import { MIB } from "../../base/limits.ts";
import type { Router } from "../../base/router.ts";
import { PlainCalls } from "../../client/connection/plain-calls.ts";
import { QuireError } from "../../client/index.ts";
import { errorAnswer, HttpError } from "../api/api-error.ts";
import { Fields } from "../api/fields.ts";
import { sendJson } from "../api/json-answer.ts";
import { findRoute, routerOf } from "../api/routes.ts";
import { Clients, type ClientsOptions } from "./clients.ts";
import { sendError } from "./errors.ts";
import { createRoutes, openApiOf } from "./openapi.ts";
import { Bodies } from "./request-body.ts";
import type { V1Route } from "./route.ts";

export interface V1ApiOptions extends ClientsOptions {
  readonly onUnexpectedError?: ((error: unknown) => void) | undefined;
}

const DOCUMENT_PATH = "/v1/openapi.json";
const UNREAD_BYTES_MAX = 256 * MIB;

/** Answers the requests below `/v1` that `v1-rules.ts` has allowed. */
export class V1Api {
  readonly #options: V1ApiOptions;
  readonly #clients: Clients;
  readonly #bodies: Bodies;
  readonly #routes: readonly V1Route[];
  readonly #router: Router<V1Route>;
  readonly #responses = new Set<ServerResponse>();

  constructor(options: V1ApiOptions) {
    this.#options = options;
    this.#clients = new Clients(options);
    this.#bodies = new Bodies(options.clock);
    this.#routes = createRoutes(options.clock);
    this.#router = routerOf(this.#routes);
  }

  /** Never rejects. */
  async handle(request: IncomingMessage, response: ServerResponse, url: URL): Promise<void> {
    try {
      const isForDocument = request.method === "GET" && url.pathname === DOCUMENT_PATH;
      const answer = isForDocument ? openApiOf(this.#routes) : await this.#run(request, response, url);
      // A buffer waits for its client outside the heap.
      if (answer !== undefined)
        sendJson(response, 200, Buffer.isBuffer(answer) ? answer : Buffer.from(`${JSON.stringify(answer)}\n`));
    } catch (thrown) {
      if (response.destroyed) return;
      if (errorAnswer(thrown).isUnexpected) this.#options.onUnexpectedError?.(thrown);
      if (response.headersSent) response.destroy();
      else sendError(response, thrown);
    }
  }

  close(): Promise<void> {
    return this.#clients.close();
  }

  #checkRoom(response: ServerResponse): void {
    if (!response.destroyed && !this.#responses.has(response)) {
      this.#responses.add(response);
      response.once("close", () => this.#responses.delete(response));
    }
    let unreadBytes = 0;
    for (const { writableLength } of this.#responses) unreadBytes += writableLength;
    if (unreadBytes <= UNREAD_BYTES_MAX) return;
    const message = `other clients leave ${unreadBytes} bytes unread; the limit is ${UNREAD_BYTES_MAX}: try again in a moment`;
    throw new QuireError("THROTTLED", message, { details: { limit: UNREAD_BYTES_MAX }, retryAfterMs: 1_000 });
  }

  /** The login comes before the body, so a stranger cannot use up its memory. */
  #run(request: IncomingMessage, response: ServerResponse, url: URL): Promise<object | undefined> {
    const { method = "GET", headers } = request;
    const missing = `there is no such route; ${DOCUMENT_PATH} lists them`;
    const { route, values } = findRoute(this.#router, method, url.pathname, missing);
    const parameters = parametersIn(url, route);
    const signal = leftSignal(response);
    const checkRoom = (): void => this.#checkRoom(response);
    return this.#clients.use(request, (quire) =>
      this.#bodies.use(request, route.body?.bytesMax ?? 0, (body) => {
        const plain = new PlainCalls(quire.connectionParts);
        return route.run({ ...values, ...parameters, quire, plain, headers, body, response, signal, checkRoom });
      }),
    );
  }
}

/** @throws HttpError 400, QuireError INVALID_FIELD */
function parametersIn({ search, searchParams }: URL, route: V1Route) {
  try {
    decodeURIComponent(search);
  } catch {
    // `URLSearchParams` would replace such bytes, and so store another key than the one that was sent.
    throw new HttpError(
      400,
      "the query is not percent-encoded UTF-8; write % as %25, and use keyBase64 for other bytes",
    );
  }
  const recordHeaders = "header" in route.query ? searchParams.getAll("header") : [];
  if (recordHeaders.length > 1) searchParams.set("header", "");
  return { recordHeaders, query: Fields.ofQuery(searchParams, Object.keys(route.query)) };
}

function leftSignal(response: ServerResponse): AbortSignal {
  const left = new AbortController();
  const leave = (): void => {
    if (!response.writableEnded) left.abort(new HttpError(499, "the client has closed the request"));
  };
  if (response.destroyed) leave();
  else response.once("close", leave);
  return left.signal;
}
