import { createServer } from "node:http";
import { splitBasic } from "../../../../base/access/basic-credentials.ts";
import { QuireError } from "../../../../base/errors.ts";
import type { Listener, ListenerParts } from "../../../../server/listener/listener.ts";
import type { SessionLogin } from "../../../../server/listener/session-login.ts";
import { amqpLimits } from "../../model/amqp-limits.ts";
import { onVhost } from "../../model/amqp-permissions.ts";
import { vhostNotFound } from "../../model/amqp-refusals.ts";
import { shortText } from "../../model/json-fields.ts";
import { logInAs } from "../connection/log-in.ts";
import { checkHost, checkNotFromPage } from "./browser-rules.ts";
import { channelRoutes } from "./channel-routes.ts";
import { clusterRoutes } from "./cluster-routes.ts";
import { connectionRoutes } from "./connection-routes.ts";
import { HttpConnection, type HttpRequest } from "./http-connection.ts";
import { type Answer, denied, HttpProblem } from "./http-problem.ts";
import { messageRoutes } from "./message-routes.ts";
import { nodeRoutes } from "./node-routes.ts";
import { queueRoutes } from "./queue-routes.ts";
import { readJson } from "./read-json.ts";
import { ALTER_CLUSTER, findRoute, type ManagedBroker, type Routes, routerOf } from "./route.ts";
import { topologyRoutes } from "./topology-routes.ts";
import { userRoutes } from "./user-routes.ts";

const LOGIN_MESSAGES = {
  credentialsRequired: "this broker requires a login; send a user and a password with basic authentication",
  encryptionRequired:
    "the client has sent its password without TLS; use https://, or set auth.allowPlaintext if the network encrypts",
};

const ROUTES: Routes = {
  ...clusterRoutes,
  ...queueRoutes,
  ...topologyRoutes,
  ...messageRoutes,
  ...userRoutes,
  ...nodeRoutes,
  ...connectionRoutes,
  ...channelRoutes,
};

export interface ManagementOptions extends ManagedBroker, Pick<ListenerParts, "port" | "sockets"> {
  /** The host names under which requests without a login may reach this broker, in lower case. */
  readonly hosts: readonly string[];
}

/**
 * Serves a part of RabbitMQ's management API. Node only parses the requests: the connections belong to `sockets`, like
 * those of AMQP.
 */
export function createManagementListener(options: ManagementOptions): Listener {
  const api = new ManagementApi(options);
  const connections = new WeakMap<object, HttpConnection>();
  const parser = createServer({ maxHeaderSize: amqpLimits.managementHeadBytes });
  for (const event of ["request", "checkContinue"]) {
    parser.on(event, (request, response) => {
      // Node would take the date from the system's clock, and a simulated run would not repeat.
      response.setHeader("date", new Date(options.routing.clock.wallMs()).toUTCString());
      connections.get(request.socket)?.serve(request, response, (each) => api.answer(each));
    });
  }
  return options.sockets.serve(options.port, {
    messages: LOGIN_MESSAGES,
    accept(accepted) {
      const connection = new HttpConnection(accepted, options.sockets.budget);
      connections.set(accepted.socket, connection);
      parser.emit("connection", accepted.socket);
      accepted.socket.resume();
      return connection;
    },
  });
}

class ManagementApi {
  readonly #options: ManagementOptions;
  readonly #router = routerOf(ROUTES);
  #running = 0;

  constructor(options: ManagementOptions) {
    this.#options = options;
  }

  async answer(request: HttpRequest): Promise<Answer> {
    try {
      return await this.#answer(request);
    } catch (thrown) {
      const isDenial = thrown instanceof QuireError && thrown.status === "PERMISSION_DENIED";
      if (isDenial) return denied(thrown.message, request.headers.authorization);
      throw thrown;
    }
  }

  async #answer({ method = "", url = "", headers, session, body: readBody }: HttpRequest): Promise<Answer> {
    const { routing, hosts } = this.#options;
    const { topology } = routing.amqp;
    checkNotFromPage(headers);
    const user = await logIn(session.login, headers.authorization);
    if (session.login.isAnonymous) checkHost(headers, hosts);
    const { name: route, handle, parameters, query } = findRoute(this.#router, method, url);
    for (const [name, value] of Object.entries(parameters))
      if (name !== "key") shortText(`the ${name} in the path`, value);
    const isImport = route.startsWith("POST definitions");
    const timeoutMs = isImport ? amqpLimits.managementImportMs : amqpLimits.requestMs;
    const call = session.call(route, { clientId: "", timeoutMs });
    await call.turn({ requestsPerSecond: 1 });
    const { vhost, name = "" } = parameters;
    if (vhost !== undefined) await call.require([onVhost("describe", vhost)]);
    if (isImport) await call.require([ALTER_CLUSTER]);
    const valuesMax = isImport ? amqpLimits.managementImportValues : amqpLimits.managementBodyValues;
    const body = method === "PUT" || method === "POST" ? readJson(await readBody(), valuesMax) : {};
    await topology.catchUpIfPossible(call);
    if (vhost !== undefined && !topology.hasVhost(vhost)) throw vhostNotFound(vhost);
    const at = { vhost: vhost ?? "", name };
    return await this.#limited(() =>
      handle({ ...this.#options, call, connection: undefined, user, vhost, at, parameters, query, body }),
    );
  }

  async #limited(run: () => Answer | Promise<Answer>): Promise<Answer> {
    const { managementRequests: max } = amqpLimits;
    if (this.#running >= max)
      throw new HttpProblem(503, `this broker is answering ${max} requests, which is the limit; try again`);
    this.#running += 1;
    try {
      return await run();
    } finally {
      this.#running -= 1;
    }
  }
}

/** Returns the name of the user. A token may take the place of the password. */
async function logIn(login: SessionLogin, authorization: string | undefined): Promise<string> {
  if (authorization === undefined) return await logInAs(login, undefined, "");
  const [, scheme = "", secret = ""] = /^(basic|bearer) +(\S+)$/i.exec(authorization) ?? [];
  if (scheme.toLowerCase() === "bearer") return await logInAs(login, { user: "", password: secret }, "");
  const basic = splitBasic(Buffer.from(secret, "base64").toString());
  if (basic === undefined)
    throw new HttpProblem(401, "the header Authorization is neither Basic with a user and a password, nor Bearer");
  return await logInAs(login, basic, "");
}
