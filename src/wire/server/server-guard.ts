import type { Http2Server, Http2Session, IncomingHttpHeaders, ServerHttp2Session, ServerHttp2Stream } from "node:http2";
import type { Socket } from "node:net";
import {
  type ChannelOptions,
  ServerInterceptingCall,
  type ServerInterceptor,
  type ServiceDefinition,
} from "@grpc/grpc-js";
import { QuireError } from "../../base/errors.ts";
import type { Clock } from "../../base/ports.ts";
import { FORWARDED_KEY } from "../forwarding.ts";
import { type ConnectionSecurity, PLAINTEXT, securityOf } from "../tls/connection-security.ts";
import { TlsGate } from "../tls/tls-gate.ts";
import type { ServerSecurity } from "../transport.ts";
import { setConnection } from "./call-connection.ts";
import { plaintextRefuser, refuseStream } from "./refuse-stream.ts";
import { type Finish, UnfinishedRequests } from "./unfinished-requests.ts";

const REMEDY_OF_CLIENTS = "connect with TLS, and with the authority of the cluster";
const REMEDY_OF_BROKERS = "give the connecting broker certificates, and set its tls.mode to prefer or require";
/** HTTP/2 counts this size for each header, besides its name and its value. */
const HEADER_OVERHEAD_BYTES = 32;

/**
 * Adds the PROXY protocol, TLS, answers to clients on the wrong port, and the limits before a login to the HTTP/2
 * servers of one gRPC server. Each is optional.
 */
export class ServerGuard {
  /** The answer to calls of methods that have no handler. Default: gRPC's UNIMPLEMENTED. */
  unknownMethodError: QuireError | undefined;
  readonly #security: ServerSecurity;
  readonly #gate: TlsGate | undefined;
  readonly #unfinished: UnfinishedRequests | undefined;
  readonly #strangers: StrangerConnections | undefined;
  readonly #sessions = new WeakMap<Http2Session, ConnectionSecurity>();
  readonly #finishes = new Map<string, Finish>();
  /** The connection of the newest stream. grpc-js runs the interceptors within the event of that stream. */
  #arriving = PLAINTEXT;

  constructor(security: ServerSecurity) {
    const { tls, strangers, protocolGate } = security;
    this.#security = security;
    if (tls !== undefined) {
      const refuse = plaintextRefuser(tls.audience === "brokers" ? REMEDY_OF_BROKERS : REMEDY_OF_CLIENTS);
      this.#gate = new TlsGate({
        ...tls,
        refusePlaintext: protocolGate?.before(refuse) ?? refuse,
        refuseClient: protocolGate?.refuse,
      });
    }
    this.#unfinished = strangers && new UnfinishedRequests(strangers.clock, strangers.limits);
    this.#strangers =
      strangers?.limits.connections === undefined ? undefined : new StrangerConnections(strangers.limits.connections);
  }

  /** No interceptor that wraps the call may come before them. */
  get interceptors(): ServerInterceptor[] {
    return [
      ...(this.#unfinished === undefined ? [] : [this.#unfinished.limitDecompression]),
      ...(this.#gate === undefined ? [] : [this.#tellConnection]),
    ];
  }

  /** The limits that grpc-js enforces. */
  get options(): ChannelOptions {
    const limits = this.#security.strangers?.limits;
    return limits === undefined ? {} : { "grpc.max_concurrent_streams": limits.streamsPerConnection };
  }

  addService(service: ServiceDefinition): void {
    for (const { path, requestStream, responseStream } of Object.values(service)) {
      // gRPC's own services, for health checks and reflection, need no login.
      if (path.startsWith("/grpc.")) this.#finishes.set(path, responseStream && !requestStream ? "never" : "close");
      else this.#finishes.set(path, requestStream ? "handler" : "request");
    }
  }

  /** Call it for each new session, before its first stream. */
  accept(session: ServerHttp2Session, socket: Socket): void {
    const { tls, isSelfSigned, strangers, closed } = this.#security;
    if (tls !== undefined && isSelfSigned !== true) this.#sessions.set(session, securityOf(socket, tls.audience));
    if (this.#strangers?.add(socket) === true) closed?.("too_many");
    if (strangers !== undefined)
      closeWhenIdle(session, socket, {
        clock: strangers.clock,
        periodMs: strangers.limits.idleMs,
        closed: () => closed?.("idle"),
      });
  }

  /**
   * Call it after grpc-js has added its listeners to `server`, and after every other listener for "connection". A later
   * one would get each socket before its handshake, and handshakes end in any order.
   */
  guard(server: Http2Server): void {
    const { protocolGate, proxyGate } = this.#security;
    protocolGate?.guard(server);
    this.#gate?.guard(server);
    proxyGate?.guard(server);
    const listeners = server.listeners("stream");
    server
      .removeAllListeners("stream")
      .on("stream", (stream: ServerHttp2Stream, headers: IncomingHttpHeaders, flags: number, rawHeaders: string[]) => {
        const path = headers[":path"] ?? "";
        if (!this.#admits(stream, path, rawHeaders)) return;
        if (!this.#finishes.has(path) && this.#refusesUnknown(stream, headers)) return;
        this.#arriving = (stream.session && this.#sessions.get(stream.session)) ?? PLAINTEXT;
        for (const listener of listeners) listener.call(server, stream, headers, flags, rawHeaders);
        stream.on("close", dropListeners);
      });
  }

  loggedIn(address: string): void {
    this.#strangers?.loggedIn(address);
  }

  close(): void {
    this.#security.proxyGate?.close();
    this.#gate?.close();
    this.#security.protocolGate?.close();
  }

  #refusesUnknown(stream: ServerHttp2Stream, headers: IncomingHttpHeaders): boolean {
    // Another broker forwards calls of public methods, and is not on the wrong port.
    const isForwarded = headers[FORWARDED_KEY] !== undefined;
    if (!isForwarded && this.#security.protocolGate?.refusesStream(stream, headers)) return true;
    if (this.unknownMethodError === undefined) return false;
    stream.on("error", ignore);
    refuseStream(stream, this.unknownMethodError);
    return true;
  }

  #admits(stream: ServerHttp2Stream, path: string, rawHeaders: readonly string[]): boolean {
    const limit = this.#security.strangers?.limits.headerBytes;
    if (limit === undefined) return true;
    stream.on("error", ignore);
    const bytes = rawHeaders.reduce((sum, text) => sum + text.length + HEADER_OVERHEAD_BYTES / 2, 0);
    if (bytes > limit)
      refuseStream(
        stream,
        new QuireError("INVALID_FIELD", `the headers of the call have ${bytes} bytes; the limit is ${limit}`),
      );
    else this.#unfinished?.add(stream, this.#finishes.get(path) ?? "close", bytes);
    return !stream.headersSent;
  }

  readonly #tellConnection: ServerInterceptor = (_method, call) => {
    const connection = this.#arriving;
    return new ServerInterceptingCall(call, {
      start: (next) =>
        next({
          onReceiveMetadata(headers, pass) {
            setConnection(headers, connection);
            pass(headers);
          },
        }),
    });
  };
}

const ignore = (): void => {};

/**
 * Lets the objects of an ended call die young. Only a collection of the whole heap frees a stream, and its listeners
 * refer to the whole call.
 */
function dropListeners(this: ServerHttp2Stream): void {
  this.removeAllListeners().on("error", ignore);
}

interface IdleOptions {
  readonly clock: Clock;
  readonly periodMs: number;
  closed?(): void;
}

/**
 * Closes a connection that has had no call for a whole period. gRPC clients reconnect at their next call. After a
 * further period the socket is destroyed, because Node waits without a limit for the client to close its side, as does
 * the idle timeout of grpc-js.
 */
function closeWhenIdle(session: ServerHttp2Session, socket: Socket, { clock, periodMs, closed }: IdleOptions): void {
  let calls = 0;
  let wasUsed = false;
  const ended = (): void => {
    calls -= 1;
    wasUsed = true;
  };
  session.on("stream", (stream) => {
    calls += 1;
    stream.on("close", ended);
  });
  const timer = clock.every(periodMs, () => {
    if (calls > 0 || wasUsed) wasUsed = false;
    else if (session.closed || session.destroyed) socket.destroy();
    else {
      closed?.();
      session.close();
    }
  });
  socket.once("close", () => timer.cancel());
}

/**
 * Limits the connections on which nobody has logged in. Health checks need no login and keep a connection open, so
 * strangers could otherwise hold all connections of a server. The oldest one gives way, because an honest client logs
 * in with its first call.
 */
class StrangerConnections {
  readonly #countMax: number;
  /** By the address that grpc-js reports as the peer of their calls, the oldest first. */
  readonly #sockets = new Map<string, Socket>();

  constructor(countMax: number) {
    this.#countMax = countMax;
  }

  /** Returns whether an older connection gave way. */
  add(socket: Socket): boolean {
    const address = `${socket.remoteAddress}:${socket.remotePort}`;
    // A client can use one port for several addresses of this machine. The earlier connection would no longer be
    // counted.
    this.#drop(address);
    const [oldest] = this.#sockets.keys();
    const isFull = oldest !== undefined && this.#sockets.size >= this.#countMax;
    if (isFull) this.#drop(oldest);
    this.#sockets.set(address, socket);
    socket.once("close", () => this.#sockets.get(address) === socket && this.#sockets.delete(address));
    return isFull;
  }

  loggedIn(address: string): void {
    this.#sockets.delete(address);
  }

  #drop(address: string): void {
    this.#sockets.get(address)?.destroy();
    this.#sockets.delete(address);
  }
}
