import type { IncomingMessage, ServerResponse } from "node:http";
import { unreachable } from "../../base/assert.ts";
import { MIB } from "../../base/limits.ts";
import { type Clock, type Logger, silentLogger } from "../../base/ports.ts";
import type { Router } from "../../base/router.ts";
import { systemClock, systemRandom } from "../../base/system-ports.ts";
import { type ConnectOptions, connect, type Quire } from "../../client/index.ts";
import { protocolRoutes } from "../../installed/console.ts";
import type { RegistryAddress } from "../../tools/registry/fetch-schema.ts";
import { RecordDecoder } from "../../tools/registry/record-decoder.ts";
import type { AuditChange } from "../console-change.ts";
import { type ConsoleSecurity, NO_SECURITY } from "../console-security.ts";
import type { Playground } from "../playground.ts";
import { V1Api } from "../v1/v1-api.ts";
import { accessRoutes } from "./access-routes.ts";
import { errorAnswer, HttpError } from "./api-error.ts";
import { changeRoutes } from "./change-routes.ts";
import { clientOptions, type Login } from "./client-options.ts";
import { connectionRoutes } from "./connection-routes.ts";
import { jobRoutes } from "./job-routes.ts";
import { sendJson, toJson } from "./json-answer.ts";
import { addressOf, maySendSecrets, NEEDS_HTTPS } from "./login/browser-connection.ts";
import { Scrapers } from "./login/scrapers.ts";
import { Visitors } from "./login/visitors.ts";
import { operationRoutes } from "./operation-routes.ts";
import { playgroundRoutes } from "./playground/playground-routes.ts";
import { queueRoutes } from "./queue-routes.ts";
import { readRoutes } from "./read-routes.ts";
import { recordRoutes } from "./record-routes.ts";
import { readJsonBody } from "./request-body.ts";
import { findRoute, type Route, routerOf } from "./routes.ts";
import { scheduleRoutes } from "./schedule-routes.ts";
import { schemaRoutes } from "./schema-routes.ts";
import { searchRoute } from "./search/search-route.ts";
import { transactionRoutes } from "./transaction-routes.ts";
import type { Visitor } from "./visitor.ts";

export interface ConsoleApiOptions {
  /** Addresses of brokers (`host:port`). */
  readonly brokers: readonly string[];
  /** The node id of the broker in which the console runs, if any. */
  readonly servedBy?: number | undefined;
  readonly readOnly: boolean;
  readonly registry?: RegistryAddress | undefined;
  /** Default: no TLS and no logins. */
  readonly security?: ConsoleSecurity;
  /** Receives logins and the changes of users, with the addresses of their browsers. */
  readonly logger?: Logger;
  /** Receives the changes that brokers do not audit. */
  readonly audit?: AuditChange | undefined;
  /** Only for `quire dev`. */
  readonly playground?: Playground;
  /** Called with errors that are a fault of the console. The browser gets only a general message. */
  readonly onUnexpectedError?: (error: unknown) => void;
}

/** Answers the requests below `/api`, which `messages.ts` lists, and passes on those below `/v1`. */
export interface ConsoleApi {
  /** Called after the server has allowed the request by `request-rules.ts`. Never rejects. */
  handle(request: IncomingMessage, response: ServerResponse, url: URL): Promise<void>;
  /** Returns whether a request may read the metrics. Otherwise, it has been answered. Never rejects. */
  admitScraper(request: IncomingMessage, response: ServerResponse): Promise<boolean>;
  close(): Promise<void>;
}

/** What a test can replace. */
export interface ConsoleApiParts {
  readonly connect: (options: ConnectOptions) => Promise<Quire>;
  readonly clock: Clock;
}

/** Connects to the cluster at the first request. */
export function createConsoleApi(
  options: ConsoleApiOptions,
  parts: ConsoleApiParts = { connect, clock: systemClock },
): ConsoleApi {
  return new ClusterConsoleApi(options, parts);
}

/** A body is in memory as bytes, as text, as parsed JSON and as the bytes of a record. */
const BODY_COPIES = 4;
/** Paths with valid names are shorter. */
const LOGGED_PATH_LENGTH_MAX = 600;

class ClusterConsoleApi implements ConsoleApi {
  readonly #options: ConsoleApiOptions;
  readonly #visitors: Visitors;
  readonly #scrapers: Scrapers;
  readonly #v1: V1Api;
  readonly #reads = new SharedReads();
  readonly #memory = new RequestMemory();
  readonly #router: Router<Route>;
  /** Part of the key of a shared read, so that a list that is requested after a change shows it. */
  #changeCount = 0;

  constructor(options: ConsoleApiOptions, { connect, clock }: ConsoleApiParts) {
    this.#options = options;
    const { brokers, readOnly, security = NO_SECURITY, logger = silentLogger } = options;
    const common = { security, clock, connect: (login?: Login) => connect(clientOptions(brokers, security, login)) };
    this.#visitors = new Visitors({ ...common, readOnly, random: systemRandom, logger });
    this.#scrapers = new Scrapers({ ...common, logger: logger.child({ path: "/metrics" }) });
    this.#v1 = new V1Api({
      ...common,
      logger: logger.child({ path: "/v1" }),
      onUnexpectedError: options.onUnexpectedError,
    });
    const decoder = options.registry && new RecordDecoder(options.registry, clock);
    this.#router = routerOf([
      ...readRoutes({ playground: options.playground !== undefined, servedBy: options.servedBy }),
      searchRoute(clock, decoder),
      ...recordRoutes(clock, decoder),
      ...changeRoutes,
      ...queueRoutes,
      ...jobRoutes,
      ...scheduleRoutes,
      ...transactionRoutes,
      ...connectionRoutes,
      ...protocolRoutes,
      ...accessRoutes,
      ...schemaRoutes,
      ...operationRoutes,
      ...(options.playground === undefined ? [] : playgroundRoutes(options.playground, clock)),
    ]);
  }

  async handle(request: IncomingMessage, response: ServerResponse, url: URL): Promise<void> {
    if (url.pathname.startsWith("/v1/")) return await this.#v1.handle(request, response, url);
    try {
      await this.#answer(request, response, url);
    } catch (thrown) {
      this.#fail(response, thrown);
    }
  }

  async admitScraper(request: IncomingMessage, response: ServerResponse): Promise<boolean> {
    try {
      await this.#scrapers.admit(request);
      return true;
    } catch (thrown) {
      // Basic is not named, because a browser would ask for a password and keep it without a way to log out.
      if (errorAnswer(thrown).status === 401) response.setHeader("WWW-Authenticate", 'Bearer realm="quire"');
      this.#fail(response, thrown);
      return false;
    }
  }

  async close(): Promise<void> {
    await Promise.all([this.#visitors.close(), this.#scrapers.close(), this.#v1.close()]);
  }

  #fail(response: ServerResponse, thrown: unknown): void {
    const { status, error, isUnexpected } = errorAnswer(thrown);
    if (response.destroyed) return;
    if (isUnexpected) this.#options.onUnexpectedError?.(thrown);
    if (response.headersSent) response.destroy();
    else sendJson(response, status, toJson(error));
  }

  async #answer(request: IncomingMessage, response: ServerResponse, url: URL): Promise<void> {
    switch (`${request.method} ${url.pathname}`) {
      case "GET /api/session":
        return sendJson(response, 200, toJson(await this.#visitors.describe(request)));
      case "POST /api/login":
        await this.#visitors.logIn(request, response);
        return sendJson(response, 200, "{}");
      case "POST /api/login/redirect":
        return sendJson(response, 200, toJson(await this.#visitors.beginRedirect(request, response)));
      case "POST /api/login/callback":
        return sendJson(response, 200, toJson(await this.#visitors.finishRedirect(request, response)));
      case "POST /api/logout":
        await this.#visitors.logOut(request, response);
        return sendJson(response, 200, "{}");
      default:
        return await this.#visitors.serve(request, (visitor) => this.#route(visitor, request, response, url));
    }
  }

  async #route(visitor: Visitor, request: IncomingMessage, response: ServerResponse, url: URL): Promise<void> {
    const { route, values } = findRoute(
      this.#router,
      request.method ?? "GET",
      url.pathname.replace(/^\/api(?=\/)/, ""),
    );
    const isChange = route.kind.endsWith("change");
    if (isChange && visitor.user !== "") {
      this.#options.logger?.info(
        { user: visitor.user, address: addressOf(request), path: url.pathname.slice(0, LOGGED_PATH_LENGTH_MAX) },
        "a user asks for a change",
      );
    }
    const bodyBytes = isChange ? Number(request.headers["content-length"] ?? 0) : 0;
    this.#memory.reserve((route.memoryBytes ?? 0) + BODY_COPIES * bodyBytes, response);
    const body = bodyBytes === 0 ? undefined : await readJsonBody(request);
    if (route.carriesSecret?.(body) && !maySendSecrets(request, this.#options.security ?? NO_SECURITY))
      throw new HttpError(403, NEEDS_HTTPS);
    const common = { ...values, query: url.searchParams, body, signal: visitor.signal };
    switch (route.kind) {
      case "read": {
        const read = () => visitor.use(async (quire) => Buffer.from(toJson(await route.run(quire, common))));
        return sendJson(
          response,
          200,
          await this.#reads.read(`${visitor.key} ${this.#changeCount} ${url.pathname}${url.search}`, read),
        );
      }
      case "change": {
        const audit = (outcome: string, answer?: unknown): void => {
          const object = route.audited?.(values, answer as never);
          // A broker has written the denial already.
          if (object === undefined || outcome === "PERMISSION_DENIED") return;
          const method = `console/POST ${route.path.slice(1)}`;
          this.#options.audit?.({ user: visitor.user, address: addressOf(request), method, object, outcome });
        };
        const answer = await visitor
          .use((quire) => route.run(quire, common))
          .catch((thrown: unknown) => {
            audit(errorAnswer(thrown).error.reason);
            throw thrown;
          });
        audit("OK", answer);
        this.#changeCount += 1;
        return sendJson(response, 200, toJson(answer ?? {}));
      }
      case "stream":
      case "stream-change": {
        const signal = closedSignal(response, visitor.signal);
        return await visitor.use((quire) => route.run(quire, { ...common, signal, response }));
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
  else response.once("close", leave);
  return AbortSignal.any([closed.signal, closing]);
}

const TOTAL_BYTES = 96 * MIB;

/**
 * Limits the memory of all requests under way. Each request reserves what it may need, until its connection has
 * accepted the answer or is closed.
 */
class RequestMemory {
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

/** The maximum number of different reads under way. */
const READS_MAX = 200;

/**
 * Answers identical requests that are under way at the same time with one result, so that many browsers cost the
 * cluster, and the memory, as much as one.
 */
class SharedReads {
  readonly #underWay = new Map<string, Promise<Buffer>>();

  /** @param request identifies the read and its visitor. @throws HttpError 503 if too many reads are under way */
  read(request: string, run: () => Promise<Buffer>): Promise<Buffer> {
    const shared = this.#underWay.get(request);
    if (shared !== undefined) return shared;
    if (this.#underWay.size >= READS_MAX)
      throw new HttpError(503, `${READS_MAX} requests are under way; try again in a moment`);
    const reading = run().finally(() => this.#underWay.delete(request));
    this.#underWay.set(request, reading);
    return reading;
  }
}
