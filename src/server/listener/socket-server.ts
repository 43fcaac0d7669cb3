import { QuireError } from "../../base/errors.ts";
import { connectionLimits } from "../../base/limits.ts";
import { onAbort } from "../../base/on-abort.ts";
import type { Clock, Logger, Metrics } from "../../base/ports.ts";
import type { Lane } from "../../base/scheduler/scheduler.ts";
import type { ClusterView } from "../../core/cluster/view.ts";
import type { ProxyGate } from "../../wire/proxy/proxy-gate.ts";
import type { PortTls } from "../../wire/tls/tls-gate.ts";
import type { ProtocolGate } from "../../wire/wrong-port/protocol-gate.ts";
import type { StuckClients } from "../observe/stuck-clients.ts";
import type { ClientSession } from "./client-session.ts";
import { closeReports, type ReportClose, withArticle } from "./close-reports.ts";
import { clusterRefusal } from "./cluster-refusal.ts";
import { ConnectionRefusal } from "./connection-refusal.ts";
import type {
  ListenerPort,
  OpenSession,
  ProtocolConnection,
  SocketListener,
  SocketProtocol,
  Sockets,
} from "./listener.ts";
import { fleetLimits, type ListenerLimits, listenerLimits } from "./listener-limits.ts";
import { OpenConnections } from "./open-connections.ts";
import { RequestBudget } from "./request-budget.ts";
import type { ByteSocket, ListeningPort, ListenSockets, Peer } from "./socket-port.ts";

export interface SocketServerOptions {
  readonly listenSockets: ListenSockets;
  /** Undefined without a certificate. */
  readonly tls: ((name: string) => PortTls | undefined) | undefined;
  readonly protocolGate?: (name: string) => ProtocolGate;
  readonly proxyGate?: (name: string) => ProxyGate | undefined;
  readonly view: Pick<ClusterView, "ready">;
  readonly openSession: OpenSession;
  readonly clock: Clock;
  /** For the periodic checks of all connections. */
  readonly lane: Lane;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly stuckClients?: StuckClients | undefined;
  readonly limits?: Partial<ListenerLimits>;
}

/**
 * Accepts the connections of all protocols on sockets. A broker has one, so that its limits hold for all of them
 * together.
 */
export class SocketServer implements Sockets {
  readonly budget: RequestBudget;
  readonly #options: SocketServerOptions;
  readonly #open: OpenConnections;
  readonly #fleet: OpenConnections;
  readonly #listeners = new Map<string, PortListener>();

  constructor(options: SocketServerOptions) {
    const limits = { ...listenerLimits, ...options.limits };
    this.#options = options;
    this.budget = new RequestBudget(limits.unfinishedBytes);
    this.#open = new OpenConnections(options, limits, "others");
    this.#fleet = new OpenConnections(
      options,
      { ...limits, strangers: fleetLimits.strangers, ...options.limits },
      "fleet",
    );
  }

  /** By the name of their protocol. */
  get listeners(): ReadonlyMap<string, SocketListener> {
    return this.#listeners;
  }

  serve(port: ListenerPort, protocol: SocketProtocol): SocketListener {
    const open = port.fleet === undefined ? this.#open : this.#fleet;
    const listener = new PortListener(
      port,
      protocol,
      { ...this.#options, logger: this.#options.logger.child({ part: port.name }) },
      open,
    );
    this.#listeners.set(port.name, listener);
    return listener;
  }

  /** Closes all connections with this reason, and refuses new ones until it is called without a reason. */
  turnAway(why: QuireError | undefined): void {
    for (const listener of this.#listeners.values()) listener.turnAway(why);
  }
}

class PortListener implements SocketListener {
  readonly #port: ListenerPort;
  readonly #protocol: SocketProtocol;
  readonly #options: SocketServerOptions;
  readonly #open: OpenConnections;
  readonly #report: ReportClose;
  readonly #sessions = new Map<ProtocolConnection, ClientSession>();
  #listening: ListeningPort | undefined;
  #alias: ListeningPort | undefined;
  #onEmpty: (() => void) | undefined;
  #turnedAway: QuireError | undefined;

  constructor(port: ListenerPort, protocol: SocketProtocol, options: SocketServerOptions, open: OpenConnections) {
    this.#port = port;
    this.#protocol = protocol;
    this.#options = options;
    this.#open = open;
    this.#report = closeReports(port, protocol, options);
  }

  get connections(): number {
    return this.#sessions.size;
  }

  async start(): Promise<void> {
    const { name, listen, fleet, alias, setting = `${name}.listen` } = this.#port;
    const listening = await this.#listenAt(listen, setting);
    this.#listening = listening;
    if (fleet !== undefined) this.#limitFleet(fleet.connectionsMax, listening);
    if (alias === undefined) return;
    this.#alias = await this.#listenAt(alias.listen, alias.setting).catch((thrown: unknown) => {
      listening.close();
      throw thrown;
    });
  }

  #listenAt(listen: string, setting: string): Promise<ListeningPort> {
    const { listenSockets, tls, logger } = this.#options;
    const { name, title, fleet, receiveSockets } = this.#port;
    return listenSockets({
      address: listen,
      receiveSockets,
      tls: tls?.(name),
      protocolGate: this.#options.protocolGate?.(name),
      proxyGate: this.#options.proxyGate?.(name),
      isForFleet: fleet !== undefined,
      accept: (socket, peer) => this.#accept(socket, peer),
      failed: (error) => logger.warn({ error }, `could not accept the connection of ${withArticle(title)} client`),
    }).catch((cause: Error) => {
      throw new QuireError("INVALID_SETTING", `cannot listen at ${listen}: ${cause.message} (${setting})`, {
        details: { setting },
        cause,
      });
    });
  }

  async resolve(host: string): Promise<string | undefined> {
    return await this.#listening?.resolve?.(host).catch(() => undefined);
  }

  #limitFleet(connectionsMax: number, { descriptorsMax = Number.POSITIVE_INFINITY }: ListeningPort): void {
    const room = Math.floor(descriptorsMax * fleetLimits.descriptorShare);
    if (room >= connectionsMax)
      return this.#open.limitTo(connectionsMax, `raise ${this.#port.name}.connectionsMax, or add brokers`);
    const remedy =
      `raise the limit of open files from ${descriptorsMax} to ` +
      `${Math.ceil(connectionsMax / fleetLimits.descriptorShare)}`;
    this.#open.limitTo(room, remedy);
    this.#options.logger.info(
      { connections: room, connectionsMax },
      `open files limit the number of connections; for more, ${remedy}`,
    );
  }

  async stop(graceMs: number): Promise<void> {
    const why = stopping();
    this.#listening?.close();
    this.#alias?.close();
    let count = 0;
    for (const [connection, session] of this.#sessions) {
      connection.drain(why);
      session.cancel(why);
      if (++count % ENDS_PER_TURN === 0) await this.#options.lane.turn();
    }
    if (this.#sessions.size > 0) {
      await new Promise<void>((resolve) => {
        const timer = this.#options.clock.after(graceMs, resolve);
        this.#onEmpty = () => {
          timer.cancel();
          resolve();
        };
      });
    }
    for (const connection of this.#sessions.keys()) {
      connection.close();
      this.#forget(connection, why);
      if (++count % ENDS_PER_TURN === 0) await this.#options.lane.turn();
    }
  }

  turnAway(why: QuireError | undefined): void {
    this.#turnedAway = why;
    if (why === undefined) return;
    void this.#options.lane.each([...this.#sessions], ([connection, session]) => {
      if (this.#sessions.has(connection)) this.#dismiss(connection, session, why);
    });
  }

  #accept(socket: ByteSocket, { host, address, security }: Peer): void {
    // An error closes the socket.
    socket.on("error", ignore);
    const refusal = this.#refusal();
    if (refusal !== undefined) {
      socket.destroy();
      return this.#report(host, refusal);
    }
    const { messages } = this.#protocol;
    const { name, repeats, fleet, security: ownSecurity } = this.#port;
    const listing = { traffic: socket, close: (why: QuireError) => this.#dismiss(connection, session, why) };
    const disconnect = (why: QuireError): void => connection.close(why);
    const session: ClientSession = this.#options.openSession({
      protocol: repeats ?? name,
      fleet,
      ownSecurity,
      messages,
      address,
      security,
      disconnect,
      listing,
    });
    const connection: ProtocolConnection = this.#protocol.accept({
      socket,
      session,
      failed: (error) => this.#report(host, error, session.deviceId),
      ended: () => this.#forget(connection, connectionClosed),
    });
    this.#sessions.set(connection, session);
    this.#open.add(connection, session);
  }

  /**
   * Closes a connection for an administrator, or to send its client away. Draining lets the protocol send the reason,
   * but a client that does not read could prolong it.
   */
  #dismiss(connection: ProtocolConnection, session: ClientSession, why: QuireError): void {
    const grace = this.#options.clock.after(connectionLimits.closeGraceMs, () => connection.close());
    onAbort(session.closed, () => grace.cancel());
    connection.drain(why);
    session.cancel(why);
  }

  #refusal(): ConnectionRefusal | undefined {
    if (this.#turnedAway !== undefined) return new ConnectionRefusal("not_ready", this.#turnedAway.message);
    return clusterRefusal(this.#options.view) ?? this.#open.refusal();
  }

  #forget(connection: ProtocolConnection, why: QuireError): void {
    this.#sessions.get(connection)?.close(why);
    this.#sessions.delete(connection);
    this.#open.delete(connection);
    if (this.#sessions.size === 0) this.#onEmpty?.();
  }
}

/** A stop ends this many connections in one step, so that the replicas of the broker still answer in between. */
const ENDS_PER_TURN = 256;

const ignore = (): void => {};
const connectionClosed = new QuireError("CANCELLED", "the connection is closed");

export const stopping = (): QuireError => new QuireError("SHUTTING_DOWN", "the broker stops; ask another broker");
