import type { IncomingMessage, ServerResponse } from "node:http";
import { unreachable } from "../../base/assert.js";
import { MIB } from "../../base/limits.js";
import { onAbort } from "../../base/on-abort.js";
import type { Clock } from "../../base/ports.js";
import { systemClock } from "../../base/system-ports.js";
import { type ConnectOptions, connect, type Quire } from "../../client/index.js";
import type { Playground } from "../playground.js";
import { errorAnswer, HttpError } from "./api-error.js";
import { changeRoutes } from "./change-routes.js";
import { sendJson, toJson } from "./json-answer.js";
import { playgroundRoutes } from "./playground/playground-routes.js";
import { queueRoutes } from "./queue-routes.js";
import { readRoutes } from "./read-routes.js";
import { recordRoutes } from "./record-routes.js";
import { readJsonBody } from "./request-body.js";
import { RequestMemory } from "./request-memory.js";
import { findRoute, type Route } from "./routes.js";
import { searchRoute } from "./search/search-route.js";
import { SharedClient } from "./shared-client.js";
import { SharedReads } from "./shared-reads.js";
import { transactionRoutes } from "./transaction-routes.js";

export interface ConsoleApiOptions {
  /** Addresses of brokers (`host:port`). */
  readonly brokers: readonly string[];
  readonly readOnly: boolean;
  /** Only for `quire dev`. */
  readonly playground?: Playground;
  /** Called with errors that are a fault of the console. The browser gets only a general message. */
  readonly onUnexpectedError?: (error: unknown) => void;
}

/** Answers the requests below `/api`, which `messages.ts` lists. */
export interface ConsoleApi {
  /** Called after the server has allowed the request by `request-rules.ts`. Never rejects. */
  handle(request: IncomingMessage, response: ServerResponse, url: URL): Promise<void>;
  close(): Promise<void>;
}

/** What a test can replace. */
export interface ConsoleApiParts {
  readonly connect: (options: ConnectOptions) => Promise<Quire>;
  readonly clock: Clock;
}

/** Connects to the cluster at the first request. */
export function createConsoleApi(options: ConsoleApiOptions, parts: ConsoleApiParts = { connect, clock: systemClock }): ConsoleApi {
  return new ClusterConsoleApi(options, parts);
}

const CONNECT_TIMEOUT_MS = 5_000;
/** Readers of the client fetch this much in advance from each broker. Its default, 4 MiB, is for programs with few readers. */
const READ_AHEAD_BYTES = MIB;
/** A body is in memory as bytes, as text, as parsed JSON and as the bytes of a record. */
const BODY_COPIES = 4;

class ClusterConsoleApi implements ConsoleApi {
  readonly #options: ConsoleApiOptions;
  readonly #client: SharedClient;
  readonly #reads = new SharedReads();
  readonly #memory = new RequestMemory();
  readonly #routes: readonly Route[];
  readonly #closing = new AbortController();

  constructor(options: ConsoleApiOptions, { connect, clock }: ConsoleApiParts) {
    this.#options = options;
    this.#client = new SharedClient(() => connect({ brokers: options.brokers, connectTimeoutMs: CONNECT_TIMEOUT_MS, readAheadBytes: READ_AHEAD_BYTES }), clock);
    this.#routes = [
      ...readRoutes({ readOnly: options.readOnly, playground: options.playground !== undefined }),
      searchRoute(clock),
      ...recordRoutes(clock),
      ...changeRoutes,
      ...queueRoutes,
      ...transactionRoutes,
      ...(options.playground === undefined ? [] : playgroundRoutes(options.playground, clock)),
    ];
  }

  async handle(request: IncomingMessage, response: ServerResponse, url: URL): Promise<void> {
    try {
      await this.#answer(request, response, url);
    } catch (thrown) {
      const { status, error, isUnexpected } = errorAnswer(thrown);
      if (response.destroyed) return;
      if (isUnexpected) this.#options.onUnexpectedError?.(thrown);
      if (response.headersSent) response.destroy();
      else sendJson(response, status, toJson(error));
    }
  }

  async close(): Promise<void> {
    this.#closing.abort(new HttpError(503, "the console is closing"));
    await this.#client.close();
  }

  async #answer(request: IncomingMessage, response: ServerResponse, url: URL): Promise<void> {
    const { route, values } = findRoute(this.#routes, request.method ?? "GET", url.pathname.replace(/^\/api(?=\/)/, ""));
    const bodyBytes = route.kind.endsWith("change") ? Number(request.headers["content-length"] ?? 0) : 0;
    this.#memory.reserve((route.memoryBytes ?? 0) + BODY_COPIES * bodyBytes, response);
    const body = bodyBytes === 0 ? undefined : await readJsonBody(request);
    const common = { ...values, query: url.searchParams, body, signal: this.#closing.signal };
    switch (route.kind) {
      case "read": {
        const read = () => this.#client.use(async (quire) => Buffer.from(toJson(await route.run(quire, common))));
        return sendJson(response, 200, await this.#reads.read(url.pathname + url.search, read));
      }
      case "change":
        return sendJson(response, 200, toJson((await this.#client.use((quire) => route.run(quire, common))) ?? {}));
      case "stream":
      case "stream-change": {
        const signal = closedSignal(response, this.#closing.signal);
        return await this.#client.use((quire) => route.run(quire, { ...common, signal, response }));
      }
      case "local-read":
      case "local-change":
        return sendJson(response, 200, toJson(await route.run(common)));
      default:
        return unreachable(route);
    }
  }
}

/** Returns a signal that is aborted when the connection of the response closes, or when `closing` is aborted. */
function closedSignal(response: ServerResponse, closing: AbortSignal): AbortSignal {
  const closed = new AbortController();
  const leave = (): void => closed.abort(new HttpError(499, "the browser has closed the request"));
  if (response.destroyed) leave();
  // `AbortSignal.any` would keep a reference for each request until the console closes.
  const forget = onAbort(closing, () => closed.abort(closing.reason));
  response.once("close", () => {
    forget();
    leave();
  });
  return closed.signal;
}
