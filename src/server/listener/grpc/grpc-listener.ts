import { setMaxListeners } from "node:events";
import type { ServiceDefinition, UntypedServiceImplementation } from "@grpc/grpc-js";
import { QuireError } from "../../../base/errors.ts";
import type { Timer } from "../../../base/ports.ts";
import { publicServerOptions } from "../../../wire/channel-options.ts";
import { bindServer, stopServer } from "../../../wire/server/grpc-server.ts";
import type { CreateServer, RpcServer } from "../../../wire/transport.ts";
import { EdgeMetrics } from "../../routing/edge-metrics.ts";
import type { ClientGuards } from "../client-guards.ts";
import { clusterRefusal } from "../cluster-refusal.ts";
import type { CloseReason } from "../connection-refusal.ts";
import type { Listener, ListenerParts } from "../listener.ts";
import type { CallStep } from "./active-call.ts";
import { auditChanges } from "./audit-changes.ts";
import { authenticate, type CallCredentials, logInEarly } from "./authenticate.ts";
import { authorize } from "./authorize.ts";
import { CallPipeline, shuttingDown } from "./call-pipeline.ts";
import { countRefusedCalls } from "./count-refused-calls.ts";
import { decodeRequest } from "./decode-request.ts";
import { offerQuotas } from "./enforce-quotas.ts";
import { GrpcConnections } from "./grpc-connections.ts";
import { type CallLimits, limitCalls } from "./limit-calls.ts";
import { LiveConnections, PING_INTERVAL_MS } from "./live-connections.ts";
import { withUndecodedRequests } from "./undecoded-request.ts";
import { UnsentAnswers } from "./unsent-answers.ts";

export interface GrpcListenerParts extends Pick<ListenerParts, "port" | "routing" | "logger" | "metrics"> {
  readonly guards: ClientGuards;
  readonly limits: CallLimits;
  readonly createServer: CreateServer;
}

export interface GrpcProtocol {
  readonly service: ServiceDefinition;
  readonly credentials: CallCredentials;
  /** Runs before all checks of a call, and sets its `clientId`. */
  readonly arrived: CallStep;
  /** See `CallEdge`. */
  readonly refusalOf: (error: QuireError) => object;
}

/**
 * The port of another protocol over gRPC. Its handlers check permissions and charge quotas through the `session` of
 * their calls, like protocols on sockets.
 */
export class GrpcListener implements Listener {
  readonly calls: CallPipeline;
  readonly unsent = new UnsentAnswers();
  readonly live = new LiveConnections();
  readonly #parts: GrpcListenerParts;
  readonly #service: ServiceDefinition;
  readonly #server: RpcServer;
  readonly #stopping = new AbortController();
  #pings: Timer | undefined;
  #stopReceiving: (() => void) | undefined;

  constructor(parts: GrpcListenerParts, { service, credentials, arrived, refusalOf }: GrpcProtocol) {
    const { port, routing, guards, logger, metrics, limits } = parts;
    const { clock, view } = routing;
    const { whenDisconnected } = this.live;
    const server = parts.createServer(publicServerOptions);
    this.#parts = parts;
    this.#service = service;
    this.#server = server;
    setMaxListeners(0, this.stopped);
    const rules = new Map(Object.values(service).map(({ path }) => [path, { needs: () => [], usesSession: true }]));
    const listed = new GrpcConnections({ protocol: port.name, rules, registry: guards.connections, clock });
    server.onConnection((connection) => {
      listed.accept(connection);
      this.live.accept(connection);
      if (view.ready) return;
      // A gRPC client stays with the first address that accepts it, whatever its calls return.
      this.#countClosed("not_ready");
      connection.destroy();
    });
    const login = guards.logins && authenticate(guards.logins, { ...guards, credentials, rules, whenDisconnected });
    const loggedIn: CallStep = ({ context }) => server.loggedIn?.(context.caller.address);
    server.beforeLargeRequest?.((call) => logInEarly(call, login));
    const steps = [
      countRefusedCalls(new EdgeMetrics(metrics)),
      arrived,
      limitCalls(limits, new Map()),
      () => this.#checkCluster(),
      ...(login === undefined ? [] : [login, loggedIn]),
      listed.step,
      decodeRequest,
      offerQuotas(guards.quotas, whenDisconnected),
      authorize(guards.authorizer, rules, undefined),
      auditChanges(guards.audit, rules),
    ];
    this.calls = new CallPipeline({ clock, logger, refusalOf }, steps, { unsent: this.unsent });
  }

  get connections(): number {
    return this.#server.connections;
  }

  /** Aborted with SHUTTING_DOWN before the streams end. */
  get stopped(): AbortSignal {
    return this.#stopping.signal;
  }

  /** Call it once before `start`, with handlers that `calls` has made. */
  serve(handlers: UntypedServiceImplementation): void {
    this.unsent.measuring(withUndecodedRequests(this.#server)).addService(this.#service, handlers);
  }

  async start(): Promise<void> {
    const { port, routing } = this.#parts;
    const inject = port.receiveSockets && this.#server.injector?.();
    if (inject === undefined) await bindServer(this.#server, port.listen, `${port.name}.listen`);
    else this.#stopReceiving = await port.receiveSockets?.(port.listen, inject);
    const ping = this.#server.ping?.bind(this.#server);
    this.#pings =
      ping &&
      routing.clock.every(PING_INTERVAL_MS, () =>
        this.live.pingAll(routing.scheduler.background("connections"), ping, () => this.#countClosed("idle")),
      );
  }

  stop(graceMs: number): Promise<void> {
    this.#stopReceiving?.();
    this.#pings?.cancel();
    this.#stopping.abort(shuttingDown());
    this.calls.closeStreams();
    return stopServer(this.#server, this.#parts.routing.clock, graceMs);
  }

  #checkCluster(): void {
    const refusal = clusterRefusal(this.#parts.routing.view);
    if (refusal !== undefined) throw new QuireError("NOT_READY", refusal.message);
  }

  #countClosed(reason: CloseReason): void {
    this.#parts.metrics.counter("quire_connections_closed_total", { protocol: this.#parts.port.name, reason }).add();
  }
}
