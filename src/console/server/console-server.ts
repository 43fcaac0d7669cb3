import { once } from "node:events";
import { createServer, type IncomingMessage, type Server, type ServerOptions, type ServerResponse } from "node:http";
import { hostNameOf } from "../../base/address.ts";
import { KIB } from "../../base/limits.ts";
import { packageFile } from "../../base/package-file.ts";
import type { PortDirectory } from "../../base/port-directory.ts";
import type { Logger } from "../../base/ports.ts";
import { systemClock } from "../../base/system-ports.ts";
import type { RegistryAddress } from "../../tools/registry/fetch-schema.ts";
import { ProxyGate } from "../../wire/proxy/proxy-gate.ts";
import { ProtocolGate } from "../../wire/wrong-port/protocol-gate.ts";
import type { ConsoleApi } from "../api/console-api.ts";
import type { ApiError } from "../api/messages.ts";
import type { AuditChange } from "../console-change.ts";
import { type ConsoleSecurity, NO_SECURITY } from "../console-security.ts";
import type { Playground } from "../playground.ts";
import { type BrokerSource, brokerProbes } from "./broker-probes.ts";
import type { HttpProblem } from "./http-problem.ts";
import { type MachineBroker, machineProbes } from "./machine-probes.ts";
import { refusalOf } from "./request-rules.ts";
import { type HttpsOptions, serveHttps } from "./serve-https.ts";
import { serveFile } from "./static-files.ts";
import { V1_CONNECTIONS_MAX, V1Rules, type V1Settings } from "./v1-rules.ts";

export interface ConsoleServerOptions {
  /** The address to listen on (`host:port`). Port 0 selects a free port. */
  readonly listen: string;
  /** Host names by which browsers may call the server, besides `localhost`, IP addresses and the host of `listen`. */
  readonly hosts: readonly string[];
  readonly readOnly: boolean;
  /** Without it, the routes below `/v1` are off. */
  readonly v1?: V1Settings | undefined;
  readonly registry?: RegistryAddress | undefined;
  /** Default: no logins, and no TLS to brokers. */
  readonly security?: ConsoleSecurity;
  /** Returns addresses of brokers to which the API connects (`host:port`). Empty while there are none. */
  readonly brokers: () => Promise<readonly string[]>;
  /** The broker beside this server. Without it, there are no probes and no metrics. */
  readonly broker?: BrokerSource;
  /** The other brokers of this machine. */
  readonly others?: readonly MachineBroker[] | undefined;
  /** Without it, the server has no HTTPS. */
  readonly https?: HttpsOptions | undefined;
  /** With it, the clients of other protocols learn their port. */
  readonly ports?: PortDirectory | undefined;
  /** The addresses and CIDR ranges whose connections begin with a PROXY header. */
  readonly balancers?: readonly string[] | undefined;
  /** Only for `quire dev`. */
  readonly playground?: Playground;
  /** Default: the folder into which the page is built. */
  readonly webFolder?: string;
  readonly logger: Logger;
  /** Writes to the audit log of the broker beside this server. */
  readonly audit?: AuditChange;
  /** Only tests set it. */
  readonly timeouts?: ConsoleTimeouts;
}

export interface ConsoleTimeouts {
  readonly headersMs: number;
  readonly requestMs: number;
}

export interface ConsoleServer {
  /** The bound `host:port`. */
  readonly address: string;
  /** Ends all connections. */
  close(): Promise<void>;
}

const WEB_FOLDER = packageFile("dist/src/console/web");
const SESSION_PATHS = ["/api/login", "/api/login/redirect", "/api/login/callback", "/api/logout"];
const CONNECTIONS_MAX = 256;
/** The time limits for the headers of a request, and for the whole request. */
const TIMEOUTS: ConsoleTimeouts = { headersMs: 10_000, requestMs: 60_000 };
/** A connection on which nothing moves for this long is closed. Live answers have a line at least every 20 s. */
const IDLE_MS_MAX = 120_000;
const KEEP_ALIVE_MS = 30_000;
/** The address with which a search is continued has a position for each partition of the topic. */
const HEADER_BYTES_MAX = 128 * KIB;

/**
 * Serves the console, its API, and the metrics and probes of a broker.
 *
 * @throws Error of Node, such as EADDRINUSE, if the address is not available
 */
export async function startConsoleServer(options: ConsoleServerOptions): Promise<ConsoleServer> {
  const { listen, logger, timeouts = TIMEOUTS } = options;
  const api = new LazyApi(options);
  let address = listen;
  const answer = answerer(options, api, () => address);
  const limits: ServerOptions = {
    headersTimeout: timeouts.headersMs,
    requestTimeout: timeouts.requestMs,
    connectionsCheckingInterval: timeouts.headersMs / 2,
    maxHeaderSize: HEADER_BYTES_MAX,
    // Finds browsers whose machine has lost its network.
    keepAlive: true,
    keepAliveInitialDelay: KEEP_ALIVE_MS,
  };
  const server = createServer(limits, (request, response) => {
    answer(request, response).catch((error: unknown) => {
      logger.error(
        { error, method: request.method, path: request.url?.split("?")[0] },
        "the console could not answer a request",
      );
      if (response.headersSent) response.destroy();
      else
        sendProblem(response, { status: 500, message: "the console could not answer; the log of the broker says why" });
    });
  });
  server.maxConnections = CONNECTIONS_MAX + (options.v1 === undefined ? 0 : V1_CONNECTIONS_MAX);
  server.timeout = IDLE_MS_MAX;
  // The gates hand over a connection paused, with its first bytes put back.
  server.on("connection", (socket) => socket.resume());
  const protocolGate =
    options.ports && new ProtocolGate({ name: "http", ports: options.ports, clock: systemClock, logger });
  protocolGate?.guard(server);
  const gate = options.https && serveHttps(server, options.https, logger, protocolGate);
  const proxyGate = options.balancers && new ProxyGate({ balancers: options.balancers, clock: systemClock, logger });
  proxyGate?.guard(server);
  const port = await listenAt(server, listen);
  address = `${listen.slice(0, listen.lastIndexOf(":"))}:${port}`;
  return {
    address,
    async close() {
      const closed = new Promise<void>((resolve) => server.close(() => resolve()));
      proxyGate?.close();
      gate?.close();
      protocolGate?.close();
      server.closeAllConnections();
      await Promise.all([closed, api.close()]);
    },
  };
}

function answerer(options: ConsoleServerOptions, api: LazyApi, address: () => string) {
  const { listen, hosts, readOnly, security = NO_SECURITY, broker, others = [], webFolder = WEB_FOLDER } = options;
  const ca = () => options.https?.source.material.ca;
  const probes = broker === undefined ? {} : { ...brokerProbes(broker), ...machineProbes({ others, address, ca }) };
  const areMetricsOpen = security.authMode !== "required" || security.openMetrics;
  const rules = { hosts: [listen, ...hosts].map(hostNameOf), readOnly };
  const v1Rules = new V1Rules(options.v1, rules, security.authMode === "required");
  return async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    await turnOf(response);
    const { method = "GET", url: target = "", headers } = request;
    const url = urlOf(target);
    const isForV1 = url?.pathname.startsWith("/v1/") === true;
    for (const [name, value] of isForV1 ? V1_HEADERS : Object.entries(SECURITY_HEADERS))
      response.setHeader(name, value);
    if (url === undefined) return sendProblem(response, { status: 400, message: "the request has no valid path" });
    const path = url.pathname;
    if (isForV1) {
      const verdict = v1Rules.admit(request, response);
      if (verdict === undefined) return api.handle(request, response, url);
      return verdict === "answered" ? undefined : sendProblem(response, verdict);
    }
    const isRead = method === "GET" || method === "HEAD";
    const probe = Object.hasOwn(probes, path) ? probes[path] : undefined;
    const isForApi = path.startsWith("/api/");
    const refusal = refusalOf({ method, isForApi, isForSession: SESSION_PATHS.includes(path), headers }, rules);
    // Monitoring systems call a broker by any host name. Browsers do so only after DNS rebinding, and they always send
    // the header `Accept-Language`.
    const isForMetrics = path === "/metrics" || path === "/machine/metrics";
    const isFromMonitoring =
      probe !== undefined && isRead && (!isForMetrics || headers["accept-language"] === undefined);
    if (refusal !== undefined && !isFromMonitoring) return sendProblem(response, refusal);
    if (isForApi) return api.handle(request, response, url);
    if (!isRead) return sendProblem(response, NOT_ALLOWED);
    if (isForMetrics && !areMetricsOpen && !(await api.admitScraper(request, response))) return;
    if (probe !== undefined) return probe(request, response);
    if (!(await serveFile(request, response, { folder: webFolder, path })))
      sendProblem(response, { status: 404, message: `there is no ${path}` });
  };
}

/**
 * Waits for the answers to earlier requests of the same connection (pipelining). Until then, a response does not learn
 * that its connection has closed, so it would keep its memory and its search forever.
 */
async function turnOf(response: ServerResponse): Promise<void> {
  if (response.socket === null) await once(response, "socket");
}

/** The target of a request to a server is a path. Two slashes at its start would make the next part a host name. */
function urlOf(target: string): URL | undefined {
  try {
    return /^\/(?!\/)/.test(target) ? new URL(target, "http://console") : undefined;
  } catch {
    return undefined;
  }
}

/** The routes below `/v1` answer only with JSON and events, and the headers of a page would slow them down. */
const V1_HEADERS = [
  ["X-Content-Type-Options", "nosniff"],
  ["Cross-Origin-Resource-Policy", "same-origin"],
] as const;
const NOT_ALLOWED: HttpProblem = { status: 405, message: "this path can only be read" };

/** The API of the console. It is created at the first request, because it loads the whole client. */
class LazyApi {
  readonly #options: ConsoleServerOptions;
  #api: Promise<ConsoleApi> | undefined;

  constructor(options: ConsoleServerOptions) {
    this.#options = options;
  }

  async handle(request: IncomingMessage, response: ServerResponse, url: URL): Promise<void> {
    const api = await this.#apiFor(response);
    await api?.handle(request, response, url);
  }

  async admitScraper(request: IncomingMessage, response: ServerResponse): Promise<boolean> {
    const api = await this.#apiFor(response);
    return (await api?.admitScraper(request, response)) === true;
  }

  async close(): Promise<void> {
    const api = await this.#api;
    await api?.close();
  }

  /** Answers the request and returns undefined while there is no cluster. */
  async #apiFor(response: ServerResponse): Promise<ConsoleApi | undefined> {
    response.setHeader("Cache-Control", "no-store");
    if (this.#api === undefined) {
      const brokers = await this.#options.brokers();
      if (brokers.length === 0) {
        sendProblem(response, { status: 503, message: "the broker does not belong to a cluster yet" });
        return undefined;
      }
      this.#api ??= this.#create(brokers).catch((error: unknown) => {
        this.#api = undefined;
        throw error;
      });
    }
    return await this.#api;
  }

  async #create(brokers: readonly string[]): Promise<ConsoleApi> {
    const { readOnly, security = NO_SECURITY, playground, logger, audit, broker } = this.#options;
    const { createConsoleApi } = await import("../api/console-api.ts");
    const onUnexpectedError = (error: unknown): void => logger.error({ error }, "the console's API has failed");
    return createConsoleApi({
      brokers,
      servedBy: (await broker?.state())?.nodeId,
      readOnly,
      registry: this.#options.registry,
      security,
      logger,
      audit,
      onUnexpectedError,
      ...(playground && { playground }),
    });
  }
}

/** Sends the problem as the API sends its errors. */
function sendProblem(response: ServerResponse, { status, message }: HttpProblem): void {
  const body: ApiError = { reason: "HTTP", message };
  response
    .writeHead(status, { "Content-Type": "application/json; charset=utf-8", "Cache-Control": "no-store" })
    .end(JSON.stringify(body));
}

const listenAt = (server: Server, address: string): Promise<number> =>
  new Promise((resolve, reject) => {
    const colon = address.lastIndexOf(":");
    server.once("error", reject);
    server.listen(Number(address.slice(colon + 1)), address.slice(0, colon).replace(/^\[|\]$/g, ""), () => {
      const bound = server.address();
      resolve(typeof bound === "object" && bound !== null ? bound.port : 0);
    });
  });

/**
 * Sent with every answer. The page loads nothing from elsewhere, and contains neither inline scripts nor inline styles.
 */
export const SECURITY_HEADERS: Readonly<Record<string, string>> = {
  "Content-Security-Policy": [
    "default-src 'none'",
    ...["script-src", "style-src", "img-src", "connect-src"].map((kind) => `${kind} 'self'`),
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
    // No text can become markup or script, not even by a mistake in the page.
    "require-trusted-types-for 'script'",
    "trusted-types 'none'",
  ].join("; "),
  "X-Content-Type-Options": "nosniff",
  "Referrer-Policy": "no-referrer",
  "Cross-Origin-Opener-Policy": "same-origin",
  "Cross-Origin-Resource-Policy": "same-origin",
};
