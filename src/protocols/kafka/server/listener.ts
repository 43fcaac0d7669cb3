import { setMaxListeners } from "node:events";
import { createServer, isIPv6, type Server, type Socket } from "node:net";
import { hostOf, portOf } from "../../../base/address.js";
import { InvariantError } from "../../../base/assert.js";
import { QuireError } from "../../../base/errors.js";
import { KAFKA_LEVEL } from "../../../base/feature-level.js";
import type { NodeId } from "../../../base/ids.js";
import type { Timer } from "../../../base/ports.js";
import { ProducerIds } from "../../../routing/producer-ids.js";
import { securityOf } from "../../../tls/connection-security.js";
import { limitFailureLog, type ReportFailure } from "../../../tls/failure-log.js";
import { type PortTls, TlsGate } from "../../../tls/tls-gate.js";
import { MalformedMessageError } from "../protocol/malformed-message-error.js";
import type { KafkaAddress, KafkaEdge } from "./api.js";
import { ApiTable } from "./api-table.js";
import { Connection } from "./connection.js";
import { type CloseReason, ConnectionRefusal } from "./connection-refusal.js";
import { type ListenerLimits, listenerLimits } from "./listener-limits.js";
import { RequestBudget } from "./request-budget.js";
import { servedApis } from "./served-apis.js";
import { Session, type SessionParts } from "./session.js";

const INSPECT_MS = 1_000;
const KEEP_ALIVE_MS = 60_000;

export interface KafkaListenerOptions extends Omit<KafkaEdge, "producerIds" | "stopped" | "addressOf">, Pick<SessionParts, "quotas" | "audit" | "loginPolicy"> {
  /** The `host:port` to listen on. */
  readonly listen: string;
  /** The `host:port` at which clients reach the listener. */
  readonly advertise: string;
  /** Undefined without a certificate. */
  readonly tls: PortTls | undefined;
  readonly limits?: Partial<ListenerLimits>;
  /** Default: `servedApis`. */
  readonly apis?: typeof servedApis;
}

/** The server for Kafka's clients. Call `start` and `stop` once each. */
export class KafkaListener {
  readonly #options: KafkaListenerOptions;
  readonly #parts: SessionParts;
  readonly #server: Server;
  readonly #gate: TlsGate | undefined;
  readonly #budget: RequestBudget;
  readonly #stopped = new AbortController();
  readonly #connections = new Set<Connection>();
  /** The connections that had no login when they were last seen, oldest first. */
  readonly #strangers = new Map<Connection, { readonly session: Session; ageMs: number }>();
  readonly #logClose: ReportFailure;
  readonly #logFault: ReportFailure;
  /** Runs only while there are connections. */
  #inspection: Timer | undefined;
  #onEmpty: (() => void) | undefined;

  constructor(options: KafkaListenerOptions) {
    const { listen: _listen, advertise: _advertise, tls, limits: given, apis = servedApis, quotas, audit, loginPolicy, ...shared } = options;
    const { routing, logger, metrics } = shared;
    const limits = { ...listenerLimits, ...given };
    const edge = { ...shared, producerIds: new ProducerIds(routing), stopped: this.#stopped.signal, addressOf: (nodeId: NodeId) => this.#addressOf(nodeId) };
    setMaxListeners(0, this.#stopped.signal);
    this.#options = options;
    this.#parts = { edge, apis: new ApiTable(apis(edge), metrics), limits, quotas, audit, loginPolicy };
    this.#budget = new RequestBudget(limits.unfinishedBytes);
    this.#logClose = limitFailureLog(routing.clock, (fields) => logger.warn(fields, "closed the connection of a Kafka client"));
    this.#logFault = limitFailureLog(routing.clock, (fields) => logger.error(fields, "unexpected failure of a Kafka request"));
    // A client that has ended its side may still wait for responses.
    this.#server = createServer({ allowHalfOpen: true, noDelay: true, keepAlive: true, keepAliveInitialDelay: KEEP_ALIVE_MS }, (socket) =>
      this.#accept(socket),
    );
    this.#gate = tls && new TlsGate({ ...tls, protocols: [], refusePlaintext: (socket) => socket.destroy() });
    this.#gate?.guard(this.#server);
    metrics.gauge("quire_kafka_connections", (report) => report(this.#connections.size, {}));
    metrics.gauge("quire_kafka_request_bytes", (report) => report(this.#budget.bytes, {}));
  }

  /** @throws QuireError INVALID_SETTING if the address is not available */
  async start(): Promise<void> {
    const { listen, logger } = this.#options;
    await new Promise<void>((resolve, reject) => {
      const refuse = (cause: Error): void =>
        reject(
          new QuireError("INVALID_SETTING", `cannot listen at ${listen}: ${cause.message} (kafka.listen)`, { details: { setting: "kafka.listen" }, cause }),
        );
      this.#server.once("error", refuse).listen(splitAddress(listen), () => {
        this.#server.off("error", refuse).on("error", (error) => logger.warn({ error }, "could not accept the connection of a Kafka client"));
        resolve();
      });
    });
  }

  /** Refuses new connections, ends the waits of requests, and closes each connection after its responses, or after `graceMs`. */
  async stop(graceMs: number): Promise<void> {
    const why = new QuireError("SHUTTING_DOWN", "the broker stops; ask another broker");
    this.#server.close();
    this.#gate?.close();
    for (const connection of this.#connections) connection.drain(why);
    if (this.#connections.size > 0) {
      await new Promise<void>((resolve) => {
        const timer = this.#options.routing.clock.after(graceMs, resolve);
        this.#onEmpty = () => {
          timer.cancel();
          resolve();
        };
      });
    }
    this.#stopped.abort(why);
    for (const connection of this.#connections) connection.close();
    this.#inspection?.cancel();
  }

  #accept(socket: Socket): void {
    const { remoteAddress: host = "unknown", remotePort } = socket;
    const refusal = this.#refusal();
    if (refusal !== undefined) {
      socket.destroy();
      return this.#report(host, refusal);
    }
    const address = `${isIPv6(host) ? `[${host}]` : host}:${remotePort}`;
    const session = new Session(this.#parts, { address, security: securityOf(socket, "clients"), close: (error) => connection.close(error) });
    const connection: Connection = new Connection({
      socket,
      handler: session,
      budget: this.#budget,
      failed: (error) => this.#report(host, error),
      ended: () => {
        session.close();
        this.#forget(connection);
      },
    });
    this.#connections.add(connection);
    this.#inspection ??= this.#options.routing.clock.every(INSPECT_MS, () => this.#inspect());
    if (session.isStranger) this.#addStranger(connection, session);
  }

  #refusal(): ConnectionRefusal | undefined {
    const { ready, featureLevel } = this.#options.routing.view;
    const { connections } = this.#parts.limits;
    // An answer from old metadata would tell a client that its topics do not exist.
    if (!ready) return new ConnectionRefusal("not_ready", "the broker is catching up with the cluster metadata");
    if (featureLevel < KAFKA_LEVEL) {
      const remedy = "upgrade all brokers, then run: quire cluster upgrade";
      return new ConnectionRefusal("feature_level", `Kafka's clients need feature level ${KAFKA_LEVEL}, and the cluster has level ${featureLevel}; ${remedy}`);
    }
    return this.#connections.size < connections ? undefined : new ConnectionRefusal("too_many", `${connections} connections are open, which is the limit`);
  }

  #addStranger(connection: Connection, session: Session): void {
    const { strangers } = this.#parts.limits;
    for (const [oldest, stranger] of this.#strangers) {
      if (this.#strangers.size < strangers) break;
      this.#strangers.delete(oldest);
      if (stranger.session.isStranger) oldest.close(new ConnectionRefusal("too_many", `${strangers} newer connections have not logged in either`));
    }
    this.#strangers.set(connection, { session, ageMs: 0 });
  }

  #forget(connection: Connection): void {
    this.#connections.delete(connection);
    this.#strangers.delete(connection);
    if (this.#connections.size > 0) return;
    this.#inspection?.cancel();
    this.#inspection = undefined;
    this.#onEmpty?.();
  }

  /** Counts periods instead of reading the clock, so that a pause of this process is not blamed on the clients. */
  #inspect(): void {
    const { limits } = this.#parts;
    let unsentBytes = 0;
    for (const connection of this.#connections) unsentBytes += connection.unsentBytes;
    for (const connection of this.#connections) connection.inspect(INSPECT_MS, limits, unsentBytes > limits.unsentBytes);
    for (const [connection, stranger] of this.#strangers) {
      stranger.ageMs += INSPECT_MS;
      if (!stranger.session.isStranger) this.#strangers.delete(connection);
      else if (stranger.ageMs > limits.loginMs) connection.close(new ConnectionRefusal("login", `the client did not log in within ${limits.loginMs} ms`));
    }
  }

  #report(host: string, error: unknown): void {
    const { routing, metrics } = this.#options;
    const broken = error instanceof QuireError ? error.cause : error;
    if (broken instanceof InvariantError) {
      routing.clock.soon(() => {
        throw broken;
      });
    }
    if (error instanceof QuireError && (error.reason === "CANCELLED" || error.reason === "SHUTTING_DOWN")) return;
    const reason = closeReasonOf(error);
    metrics.counter("quire_kafka_connections_closed_total", { reason }).add();
    if (reason === "internal") this.#logFault(host, String(error instanceof Error ? error.stack : error));
    else if (reason !== "idle" && reason !== "not_ready") this.#logClose(host, (error as Error).message);
  }

  /** A broker without a controller may be the one that is cut off. It names all brokers, so that its clients can leave. */
  #addressOf(nodeId: NodeId): KafkaAddress | undefined {
    const { view } = this.#options.routing;
    const address = nodeId === view.self ? this.#options.advertise : view.broker(nodeId)?.kafkaAddress;
    return address !== undefined && (view.isAlive(nodeId) || view.controller === undefined) ? splitAddress(address) : undefined;
  }
}

function closeReasonOf(error: unknown): CloseReason {
  if (error instanceof ConnectionRefusal) return error.reason;
  if (error instanceof MalformedMessageError) return "malformed";
  if (!(error instanceof QuireError) || error.reason === "INTERNAL") return "internal";
  return error.status === "UNAUTHENTICATED" ? "login" : "refused";
}

const splitAddress = (address: string): KafkaAddress => ({
  host: hostOf(address).replace(/^\[|\]$/g, ""),
  port: portOf(address),
});
