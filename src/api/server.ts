import { assert } from "../base/assert.ts";
import { type Metrics, noOpMetrics } from "../base/ports.ts";
import type { ConnectionRegistry } from "../server/listener/connections/connection-registry.ts";
import type { CallStep } from "../server/listener/grpc/active-call.ts";
import { logInEarly } from "../server/listener/grpc/authenticate.ts";
import { CallPipeline } from "../server/listener/grpc/call-pipeline.ts";
import { countRefusedCalls } from "../server/listener/grpc/count-refused-calls.ts";
import { decodeRequest } from "../server/listener/grpc/decode-request.ts";
import { GrpcConnections } from "../server/listener/grpc/grpc-connections.ts";
import { limitCalls } from "../server/listener/grpc/limit-calls.ts";
import { withUndecodedRequests } from "../server/listener/grpc/undecoded-request.ts";
import { UnsentAnswers } from "../server/listener/grpc/unsent-answers.ts";
import { EdgeMetrics } from "../server/routing/edge-metrics.ts";
import type { Routing } from "../server/routing/routing.ts";
import { publicServerOptions } from "../wire/channel-options.ts";
import { bindServer, stopServer } from "../wire/server/grpc-server.ts";
import type { CreateServer, RpcServer } from "../wire/transport.ts";
import type { Edge } from "./edge.ts";
import { acceptForwarded, ForwardedRequestDrain, forwardedLanes } from "./forwarded-requests.ts";
import { Health, type Readiness } from "./health.ts";
import type { MethodTable } from "./method-row.ts";
import { addMethods, rowsFor, serviceNames } from "./method-table.ts";
import { addReflection } from "./reflection.ts";
import { createServerEdge } from "./server-edge.ts";
import { SubscribeMemory } from "./subscribe-stream.ts";
import type { Tunnel } from "./tunnel.ts";

export interface PublicServerOptions
  extends Pick<
    Edge,
    | "completeness"
    | "statistics"
    | "brokerCalls"
    | "oneWayPeers"
    | "load"
    | "requestVerification"
    | "diskLimits"
    | "kafkaGroups"
    | "logger"
    | "audit"
    | "limits"
  > {
  readonly routing: Routing;
  readonly methods: MethodTable;
  readonly connections: ConnectionRegistry;
  /** The `host:port` to listen on. Port 0 selects a free port. */
  readonly listen: string;
  readonly readiness: Readiness;
  readonly metrics: Metrics;
  readonly createServer: CreateServer;
  /**
   * Identifies the caller, before the request is decoded. It is also the only step of reflection, which needs a login
   * but no permission. Health checks pass no step.
   */
  readonly login?: CallStep | undefined;
  /**
   * Steps that every call from a client to the public services passes, in this order, after the limits on calls and
   * streams were checked. A forwarded request has already passed them on the broker that forwarded it.
   */
  readonly steps?: readonly CallStep[];
  /** Steps that every request from another broker passes, after its original caller is known. */
  readonly forwardedSteps?: readonly CallStep[];
  readonly tunnel?: Tunnel;
}

/** The gRPC server for clients. Call `start` and `stop` once each. */
export class PublicServer {
  readonly #options: PublicServerOptions;
  readonly #edge: Edge;
  readonly #server: RpcServer;
  readonly #health: Health;
  readonly #calls: CallPipeline;
  readonly #reflectionCalls: CallPipeline;
  readonly #limitCalls: CallStep;
  readonly #subscribeMemory = new SubscribeMemory();
  readonly #forwardedRequests = new ForwardedRequestDrain();
  #forwardedCalls: CallPipeline | undefined;
  #address: string | undefined;

  constructor(options: PublicServerOptions) {
    this.#options = options;
    const {
      routing,
      completeness,
      statistics,
      load,
      requestVerification,
      diskLimits,
      kafkaGroups,
      connections,
      logger,
      audit,
      limits,
      metrics,
      steps = [],
    } = options;
    this.#server = options.createServer(publicServerOptions);
    const edgeMetrics = new EdgeMetrics(metrics);
    const pingClient = (address: string): number | undefined => this.#server.ping?.(address);
    this.#edge = {
      ...routing,
      completeness,
      statistics,
      load,
      requestVerification,
      diskLimits,
      kafkaGroups,
      connections,
      logger,
      audit,
      limits,
      brokerCalls: options.brokerCalls,
      oneWayPeers: options.oneWayPeers,
      metrics: edgeMetrics,
      pingClient,
    };
    const streams = new Map<string, number>();
    this.#limitCalls = limitCalls(limits, streams);
    const loggedIn: CallStep = ({ context }) => this.#server.loggedIn?.(context.caller.address);
    const listed = new GrpcConnections({
      protocol: "grpc",
      rules: options.methods,
      registry: connections,
      clock: routing.clock,
    });
    this.#server.onConnection((connection) => listed.accept(connection));
    const login = [...(options.login === undefined ? [] : [options.login, loggedIn]), listed.step];
    const allSteps = [countRefusedCalls(edgeMetrics), this.#limitCalls, ...login, decodeRequest, ...steps];
    this.#server.beforeLargeRequest?.((call) => logInEarly(call, options.login));
    const unsent = new UnsentAnswers();
    this.#calls = new CallPipeline(this.#edge, allSteps, { tunnel: options.tunnel, unsent });
    const server = unsent.measuring(withUndecodedRequests(this.#server));
    const rows = rowsFor("clients", options.methods);
    addMethods(server, rows, createServerEdge(this.#edge, { subscribeMemory: this.#subscribeMemory }), this.#calls);
    metrics.gauge("quire_feeds", (report) => report(routing.feeds.size, {}));
    metrics.gauge("quire_feed_bytes", (report) => report(routing.feeds.memory.bytes, {}));
    metrics.gauge("quire_client_streams", (report) => {
      for (const [method, count] of streams) report(count, { method });
    });
    metrics.gauge("quire_client_connections", (report) => report(this.#server.connections, {}));
    this.#health = new Health(this.#server, serviceNames(rows));
    this.#reflectionCalls = new CallPipeline(this.#edge, login);
    addReflection(this.#server, [...serviceNames(rows), "grpc.health.v1.Health"], this.#reflectionCalls);
  }

  /** The bound `host:port`. */
  get address(): string {
    assert(this.#address !== undefined, "the server is started");
    return this.#address;
  }

  /** The number of open connections. */
  get connections(): number {
    return this.#server.connections;
  }

  /** The size of the messages that wait for slow subscribers. */
  get subscribeBytes(): number {
    return this.#subscribeMemory.waitingBytes;
  }

  /** Whether `grpc.health.v1` reports SERVING. */
  get isServing(): boolean {
    return this.#health.isServing;
  }

  /** The number of open streams of clients. */
  get streams(): number {
    return this.#calls.openStreams;
  }

  /** Calls `closed` when the connection of the caller at `address` is closed. */
  whenDisconnected(address: string, closed: () => void): void {
    if (this.#server.whenDisconnected === undefined) closed();
    else this.#server.whenDisconnected(address, closed);
  }

  /** @throws QuireError INVALID_SETTING if the address is not available */
  async start(): Promise<void> {
    const { listen, readiness } = this.#options;
    const port = await bindServer(this.#server, listen, "listen");
    this.#address = `${listen.slice(0, listen.lastIndexOf(":"))}:${port}`;
    this.#health.follow(readiness);
  }

  /** Adds the public services to the server for brokers, to which other brokers forward requests. */
  addForwardedServices(server: Pick<RpcServer, "addService">): void {
    // A stream has passed the limit of the broker that forwards it. If it counted here too, clients could lock other
    // brokers out.
    const limitUnary: CallStep = (call) => (call.isStream ? undefined : this.#limitCalls(call));
    const calls = new CallPipeline(this.#edge, [
      this.#forwardedRequests.step,
      acceptForwarded,
      limitUnary,
      forwardedLanes(this.#edge.scheduler),
      ...(this.#options.forwardedSteps ?? []),
    ]);
    this.#forwardedCalls = calls;
    const edge = { ...this.#edge, metrics: new EdgeMetrics(noOpMetrics) };
    addMethods(
      server,
      rowsFor("brokers", this.#options.methods),
      createServerEdge(edge, { subscribeMemory: this.#subscribeMemory, tunnelEdge: this.#edge }),
      calls,
    );
  }

  /**
   * Refuses new calls and ends the streams. Waits for the unary calls in progress, including forwarded ones, for at
   * most `graceMs`. Then cancels the remaining calls of clients.
   */
  async stop(graceMs: number): Promise<void> {
    this.#health.drain();
    this.#calls.closeStreams();
    this.#reflectionCalls.closeStreams();
    this.#forwardedCalls?.closeStreams();
    const { clock } = this.#edge;
    await Promise.all([this.#forwardedRequests.close(clock, graceMs), stopServer(this.#server, clock, graceMs)]);
  }
}
