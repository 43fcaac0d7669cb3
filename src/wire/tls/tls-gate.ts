import type { Server, Socket } from "node:net";
import { createServer, type TLSSocket, type Server as TlsServer } from "node:tls";
import { KIB, limits } from "../../base/limits.ts";
import type { Clock, Timer } from "../../base/ports.ts";
import { hasBrokerUri } from "./certificate-names.ts";
import { ClientAuthorities } from "./client-authorities.ts";
import { type Audience, noteAuthorities, securityOf } from "./connection-security.ts";
import { explainHandshake } from "./explain-failure.ts";
import type { ReportFailure } from "./failure-log.ts";
import { HandshakePacer } from "./handshake-pacer.ts";
import { inheritRemoteAddress } from "./remote-address.ts";
import { contextOptions, type MaterialSource, type TlsMaterial } from "./tls-material.ts";

export interface GateLimits {
  /** The time from the arrival of a connection to the end of its handshake. */
  readonly handshakeMs: number;
  /**
   * The maximum number of connections in each stage: silent, waiting for a handshake, in a handshake, and being
   * refused.
   */
  readonly connectionsPerStage: number;
  /** The time for telling a client without TLS that it needs TLS. */
  readonly refusalMs: number;
  /**
   * More room and time in the two stages before the handshake, where a connection costs little. `handshakeMs` then
   * counts from the start of the handshake.
   */
  readonly queue?: { readonly connections: number; readonly waitMs: number };
}

/** How one port uses TLS. */
export interface PortTls {
  readonly audience: Audience;
  readonly source: MaterialSource;
  readonly acceptsPlaintext: boolean;
  readonly clock: Clock;
  readonly onFailure: ReportFailure;
  readonly limits?: Partial<GateLimits>;
}

export interface TlsGateOptions extends PortTls {
  /**
   * The names for ALPN. Default: HTTP/1.1 for browsers, otherwise HTTP/2. With an empty list nothing is negotiated, so
   * a client that offers any name, such as `mqtt`, connects.
   */
  readonly protocols?: readonly string[];
  /**
   * Answers a connection without TLS in the protocol of the port. The socket is paused. The gate closes it after
   * `refusalMs`.
   */
  readonly refusePlaintext: (socket: Socket) => void;
  /**
   * On the port for brokers, answers a connection that does not claim to be from a broker. The gate closes it after
   * `refusalMs`. Default: no answer.
   */
  readonly refuseClient?: ((socket: Socket) => void) | undefined;
}

const LIMITS: GateLimits = { handshakeMs: limits.tlsHandshakeMs, connectionsPerStage: 1_000, refusalMs: 2_000 };
/** The type of the record with which every TLS connection begins. No request of HTTP begins with this byte. */
const HANDSHAKE_RECORD = 0x16;
/** A client sends only its first message before the server answers. That message has a few KiB. */
const EARLY_BYTES_MAX = 32 * KIB;

/** A connection that the server has not received yet. */
interface Arrival {
  readonly socket: Socket;
  /** Kept here, because a closed socket does not know its address. */
  readonly host: string;
  readonly admit: (socket: Socket) => void;
  timer: Timer;
  /** Removes the connection from its present stage. */
  leaveStage: () => void;
}

/**
 * Stands between a listening server and its connections. The first byte of a connection shows whether it uses TLS. The
 * server receives the connection after the handshake as a native `TLSSocket`, so HTTP/2 still reads and writes it
 * without JavaScript.
 *
 * A full stage drops its oldest connection, because honest clients pass a stage quickly. Only the queue for handshakes
 * refuses the newest: its oldest connections are next.
 */
export class TlsGate {
  readonly #options: TlsGateOptions;
  readonly #limits: GateLimits;
  readonly #pacer: HandshakePacer;
  readonly #arrivals = new Map<Socket, Arrival>();
  readonly #silent = new Set<Arrival>();
  readonly #inHandshake = new Set<Arrival>();
  readonly #refused = new Set<Arrival>();
  #handshaker: { readonly material: TlsMaterial; readonly server: TlsServer } | undefined;

  constructor(options: TlsGateOptions) {
    this.#options = options;
    this.#limits = { ...LIMITS, ...options.limits };
    this.#pacer = new HandshakePacer(options.clock);
  }

  /**
   * Takes over the new connections of a server of `node:net`, `node:http` or `node:http2` that has no TLS of its own.
   */
  guard(server: Server): void {
    const listeners = server.listeners("connection");
    const admit = (socket: Socket): void => {
      for (const listener of listeners) listener.call(server, socket);
    };
    server.removeAllListeners("connection").on("connection", (socket) => this.#arrive(socket, admit));
  }

  /** Closes the connections that no server has received. A server that stops would wait for them. */
  close(): void {
    for (const arrival of this.#arrivals.values()) this.#drop(arrival);
  }

  #arrive(socket: Socket, admit: Arrival["admit"]): void {
    const { handshakeMs, queue } = this.#limits;
    const timer = this.#deadline(socket, queue?.waitMs ?? handshakeMs);
    const arrival: Arrival = { socket, host: socket.remoteAddress ?? "unknown", admit, timer, leaveStage: () => {} };
    this.#arrivals.set(socket, arrival);
    this.#enter(this.#silent, arrival, queue?.connections);
    socket.setNoDelay();
    // An error closes the socket. The next tick leaves time for a failed handshake to report its error.
    socket.on("error", () => {}).once("close", () => process.nextTick(() => this.#release(arrival)));
    this.#readEarlyBytes(arrival);
  }

  #deadline(socket: Socket, afterMs: number): Timer {
    return this.#options.clock.after(afterMs, () => {
      const arrival = this.#arrivals.get(socket);
      if (arrival !== undefined)
        this.#drop(arrival, this.#silent.has(arrival) ? undefined : `the handshake did not end within ${afterMs} ms`);
    });
  }

  /**
   * Reads until the connection is handed on, so that a client that gives up in the queue is noticed and costs no
   * handshake.
   */
  #readEarlyBytes(arrival: Arrival): void {
    const { socket } = arrival;
    let early: Buffer = Buffer.alloc(0);
    const drop = (): void => this.#drop(arrival);
    const putBack = (): void => socket.off("data", received).off("end", drop).pause().unshift(early);
    const start = (): void => {
      // The event of a closed socket comes later.
      if (socket.destroyed) return;
      putBack();
      if (this.#limits.queue !== undefined) {
        arrival.timer.cancel();
        arrival.timer = this.#deadline(socket, this.#limits.handshakeMs);
      }
      this.#enter(this.#inHandshake, arrival);
      this.#currentHandshaker().emit("connection", socket);
    };
    const received = (bytes: Buffer): void => {
      const isFirst = early.length === 0;
      early = Buffer.concat([early, bytes]);
      if (early[0] !== HANDSHAKE_RECORD) {
        putBack();
        this.#receivedPlaintext(arrival);
      } else if (early.length > EARLY_BYTES_MAX)
        this.#drop(arrival, `more than ${EARLY_BYTES_MAX} bytes arrived before the handshake`);
      else if (isFirst) this.#queue(arrival, start);
    };
    socket.on("data", received).on("end", drop).resume();
  }

  #queue(arrival: Arrival, start: () => void): void {
    const limit = this.#limits.queue?.connections ?? this.#limits.connectionsPerStage;
    if (this.#pacer.waiting >= limit)
      return this.#drop(arrival, `${limit} connections wait for a handshake, which is the limit`);
    arrival.leaveStage();
    arrival.leaveStage = () => this.#pacer.remove(start);
    this.#pacer.add(start);
  }

  #receivedPlaintext(arrival: Arrival): void {
    const { acceptsPlaintext, refusePlaintext } = this.#options;
    if (acceptsPlaintext) {
      this.#release(arrival);
      return arrival.admit(arrival.socket);
    }
    this.#beginRefusal(arrival, "the connection does not use TLS, and tls.mode is require");
    refusePlaintext(arrival.socket);
  }

  #beginRefusal(arrival: Arrival, why: string): void {
    const { clock, onFailure } = this.#options;
    onFailure(arrival.host, why);
    arrival.timer.cancel();
    arrival.timer = clock.after(this.#limits.refusalMs, () => this.#drop(arrival));
    this.#enter(this.#refused, arrival);
  }

  /** Returns a TLS server with the present material. It never listens, and only performs handshakes. */
  #currentHandshaker(): TlsServer {
    const { audience, source, protocols = [audience === "browsers" ? "http/1.1" : "h2"] } = this.#options;
    const { material } = source;
    if (this.#handshaker?.material === material) return this.#handshaker.server;
    const ofFleets = material.deviceCas?.map(({ ca }) => ca) ?? [];
    const authorities = audience === "clients" && ofFleets.length > 0 ? new ClientAuthorities(material) : undefined;
    const trusted = { brokers: material.ca, clients: [material.clientCa, ...ofFleets].join("\n"), browsers: "" }[
      audience
    ];
    const server = createServer({
      ...contextOptions(material, trusted),
      ...(protocols.length > 0 && { ALPNProtocols: [...protocols] }),
      requestCert: trusted !== "",
      // `securityOf` judges the certificate. Node would close the connection without saying why.
      rejectUnauthorized: false,
    });
    server.on("secureConnection", (socket) => {
      if (authorities !== undefined) noteAuthorities(socket, authorities);
      this.#secured(socket);
    });
    server.on("tlsClientError", (error, socket) => {
      const arrival = this.#arrivalOf(socket);
      if (arrival !== undefined) this.#drop(arrival, explainHandshake(error));
    });
    this.#handshaker = { material, server };
    return server;
  }

  #secured(socket: TLSSocket): void {
    socket.on("error", () => {});
    const arrival = this.#arrivalOf(socket);
    if (arrival === undefined) return void socket.destroy();
    inheritRemoteAddress(socket, arrival.socket);
    if (this.#options.audience === "brokers") {
      const { nodeId, certificateProblem = "the other side presented no certificate" } = securityOf(socket, "brokers");
      if (nodeId === undefined) return this.#refusePeer(arrival, socket, certificateProblem);
    }
    this.#release(arrival);
    arrival.admit(socket);
  }

  #refusePeer(arrival: Arrival, socket: TLSSocket, why: string): void {
    const { refuseClient } = this.#options;
    // A broker learns from the closed connection that its certificate is refused.
    if (refuseClient === undefined || hasBrokerUri(socket.getPeerCertificate()?.subjectaltname))
      return this.#drop(arrival, why);
    this.#beginRefusal(arrival, why);
    refuseClient(socket);
  }

  /**
   * Node has no public way from a TLS socket to the socket below it. Without `_parent`, no handshake in the tests would
   * succeed.
   */
  #arrivalOf(socket: TLSSocket): Arrival | undefined {
    return this.#arrivals.get(Reflect.get(socket, "_parent"));
  }

  #enter(stage: Set<Arrival>, arrival: Arrival, limit = this.#limits.connectionsPerStage): void {
    const [oldest] = stage;
    if (oldest !== undefined && stage.size >= limit) this.#drop(oldest);
    arrival.leaveStage();
    arrival.leaveStage = () => stage.delete(arrival);
    stage.add(arrival);
  }

  #drop(arrival: Arrival, why?: string): void {
    this.#release(arrival);
    arrival.socket.destroy();
    if (why !== undefined) this.#options.onFailure(arrival.host, why);
  }

  #release(arrival: Arrival): void {
    arrival.timer.cancel();
    arrival.leaveStage();
    this.#arrivals.delete(arrival.socket);
  }
}
