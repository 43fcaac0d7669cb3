import type { Http2Server, Http2Session, IncomingHttpHeaders, ServerHttp2Session, ServerHttp2Stream } from "node:http2";
import type { Socket } from "node:net";
import {
  type ChannelOptions,
  ServerInterceptingCall,
  type ServerInterceptor,
  type ServiceDefinition,
} from "@grpc/grpc-js";
import { QuireError } from "../../base/errors.js";
import { FORWARDED_KEY } from "../forwarding.js";
import { type ConnectionSecurity, PLAINTEXT, securityOf } from "../tls/connection-security.js";
import { TlsGate } from "../tls/tls-gate.js";
import type { ServerSecurity } from "../transport.js";
import { setConnection } from "./call-connection.js";
import { closeWhenIdle } from "./close-when-idle.js";
import { plaintextRefuser, refuseStream } from "./refuse-stream.js";
import { StrangerConnections } from "./stranger-connections.js";
import { type Finish, UnfinishedRequests } from "./unfinished-requests.js";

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
      .on(
        "stream",
        (stream: ServerHttp2Stream, headers: IncomingHttpHeaders, flags: number, rawHeaders: string[] = []) => {
          const path = headers[":path"] ?? "";
          if (!this.#admits(stream, path, rawHeaders)) return;
          if (!this.#finishes.has(path) && this.#refusesUnknown(stream, headers)) return;
          this.#arriving = (stream.session && this.#sessions.get(stream.session)) ?? PLAINTEXT;
          for (const listener of listeners) listener.call(server, stream, headers, flags);
        },
      );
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
