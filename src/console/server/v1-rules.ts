/**
 * Decides which requests reach the routes below `/v1`. Programs send any content type and no origin, so the console's
 * own rules do not fit. A browser names the origin of each POST, and of each GET whose answer a page could read.
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import type { HttpProblem } from "./http-problem.ts";
import { hostRefusal, isSameOrigin, type RequestRules, refused, shown } from "./request-rules.ts";

export interface V1Settings {
  /** `http.origins` */
  readonly origins: readonly string[];
}

/** The server accepts this many further connections, so that programs leave room for probes and the console. */
export const V1_CONNECTIONS_MAX = 768;

const PREFLIGHT_HEADERS = {
  "Access-Control-Allow-Methods": "GET, POST",
  "Access-Control-Allow-Headers": "Authorization, Content-Type, Idempotency-Key, Last-Event-ID",
  "Access-Control-Max-Age": "600",
};

export class V1Rules {
  readonly #settings: V1Settings | undefined;
  readonly #rules: RequestRules;
  readonly #needsLogin: boolean;
  readonly #sockets = new Set<Socket>();

  /** @param settings undefined if the routes are off */
  constructor(settings: V1Settings | undefined, rules: RequestRules, needsLogin: boolean) {
    this.#settings = settings;
    this.#rules = rules;
    this.#needsLogin = needsLogin;
  }

  /** Returns why a request is refused. Sets the headers of CORS, and answers a preflight. */
  admit(request: IncomingMessage, response: ServerResponse): HttpProblem | "answered" | undefined {
    if (this.#settings === undefined)
      return { status: 404, message: "the routes below /v1 are off; set http.api to on, or require logins" };
    const { method, headers } = request;
    const { origin } = headers;
    // A page that has rebound its host name to this broker still has no credentials.
    const unknownHost = this.#needsLogin ? undefined : hostRefusal(headers, this.#rules);
    if (unknownHost !== undefined) return unknownHost;
    response.setHeader("Vary", "Origin");
    if (origin !== undefined && this.#settings.origins.some((each) => each === "*" || each === origin.toLowerCase())) {
      response.setHeader("Access-Control-Allow-Origin", origin);
      response.setHeader("Access-Control-Expose-Headers", "Retry-After");
    } else if (isFromOtherPage(request))
      return refused(`a web page of the origin ${shown(origin)} cannot use these routes; add it to http.origins`);
    if (method === "OPTIONS") {
      response.writeHead(204, PREFLIGHT_HEADERS).end();
      return "answered";
    }
    if (method !== "GET" && this.#rules.readOnly) return refused("this port is read-only (http.readOnly)");
    return this.#count(request.socket, response);
  }

  #count(socket: Socket, response: ServerResponse): HttpProblem | undefined {
    if (this.#sockets.has(socket) || socket.destroyed) return undefined;
    if (this.#sockets.size >= V1_CONNECTIONS_MAX) {
      response.setHeader("Connection", "close");
      return { status: 503, message: `${V1_CONNECTIONS_MAX} connections use these routes; use another broker` };
    }
    this.#sockets.add(socket);
    socket.once("close", () => this.#sockets.delete(socket));
    return undefined;
  }
}

function isFromOtherPage({ headers }: IncomingMessage): boolean {
  const site = headers["sec-fetch-site"];
  if (site !== undefined && site !== "same-origin" && site !== "none") return true;
  return headers.origin !== undefined && !isSameOrigin(headers.origin, headers.host ?? "");
}
