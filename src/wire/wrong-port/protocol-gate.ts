import { createServer, type Http2Server, type IncomingHttpHeaders, type ServerHttp2Stream } from "node:http2";
import type { Server, Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { GrpcStatus } from "../../base/errors.ts";
import { type PortDirectory, WRONG_PORT } from "../../base/port-directory.ts";
import type { Clock, Logger } from "../../base/ports.ts";
import { limitFailureLog, type ReportFailure } from "../tls/failure-log.ts";
import { answerStream, answers } from "./answers.ts";
import { expects, type Greeting, greetingOf, portFor } from "./recognize.ts";

export interface ProtocolGateOptions {
  /** The name of the guarded port in `ports`. */
  readonly name: string;
  readonly ports: PortDirectory;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Called for each connection that the server does not receive. */
  readonly refused?: () => void;
}

/** After this time, the server gets a silent connection, and applies its own limits. */
const GREETING_MS = 500;
const REFUSAL_MS = 2_000;
/** For silent and refused connections together. */
const CONNECTIONS_MAX = 64;
const EMPTY_HTTP2_SETTINGS = Buffer.from([0, 0, 0, 4, 0, 0, 0, 0, 0]);

type Admit = (socket: Socket) => void;

/**
 * Stands between a server and its connections, and answers those that begin with another protocol.
 *
 * In doubt, the server gets the connection. Only the first read counts, and only a known greeting of another protocol
 * is refused. Silent connections, and those beyond the gate's limit, pass unexamined. The gate leaves an admitted
 * connection, so it adds no work for each record.
 *
 * A gRPC status is the one that the client would get without the gate: UNIMPLEMENTED from another gRPC port, otherwise
 * UNAVAILABLE. A client with further addresses therefore still tries them.
 */
export class ProtocolGate {
  readonly #options: ProtocolGateOptions;
  readonly #log: ReportFailure;
  readonly #held = new Set<Socket>();
  #http2: Http2Server | undefined;

  constructor(options: ProtocolGateOptions) {
    this.#options = options;
    this.#log = limitFailureLog(options.clock, (fields) => options.logger.warn(fields, "a client uses the wrong port"));
  }

  /**
   * Takes over the new connections of a server. Call it before `TlsGate.guard`, so that this gate reads decrypted
   * bytes.
   */
  guard(server: Server): void {
    const listeners = server.listeners("connection");
    const admit: Admit = (socket) => {
      for (const listener of listeners) listener.call(server, socket);
    };
    server.removeAllListeners("connection").on("connection", this.before(admit));
  }

  /**
   * Returns a function that passes a connection to `admit`, unless it is on the wrong port. The socket may then be
   * paused.
   */
  before(admit: Admit): Admit {
    return (socket) => {
      const { alpnProtocol } = socket as Partial<TLSSocket>;
      const isAgreed = Boolean(alpnProtocol) && expects(this.#options.name, alpnProtocol === "h2" ? "http2" : "http");
      if (isAgreed || this.#held.size >= CONNECTIONS_MAX) admit(socket);
      else this.#awaitGreeting(socket, admit);
    };
  }

  /** Answers a connection that is known to be on the wrong port, even if it begins like those of the port. */
  readonly refuse: Admit = this.before((socket) =>
    this.#held.size < CONNECTIONS_MAX ? this.#answer(socket, "http2") : socket.destroy(),
  );

  /** Answers a request that a gRPC server does not serve, if another port does. Returns whether it has answered. */
  refusesStream(stream: ServerHttp2Stream, headers: IncomingHttpHeaders): boolean {
    const needed = portFor(headers);
    if (needed === undefined || needed === this.#options.name) return false;
    this.#answerStream(stream, needed, GrpcStatus.UNIMPLEMENTED);
    return true;
  }

  /** Closes the connections that the server has not received. A server that stops would wait for them. */
  close(): void {
    for (const socket of this.#held) socket.destroy();
  }

  #awaitGreeting(socket: Socket, admit: Admit): void {
    const leave = (bytes?: Buffer): void => {
      timer.cancel();
      this.#held.delete(socket);
      socket.off("data", leave).off("end", drop).off("close", drop).pause();
      if (socket.destroyed) return;
      if (bytes !== undefined) socket.unshift(bytes);
      const greeting = bytes && greetingOf(bytes);
      if (greeting !== undefined && this.#isForeign(greeting)) this.#answer(socket, greeting);
      else admit(socket);
    };
    const drop = (): void => {
      socket.destroy();
      leave();
    };
    const timer = this.#options.clock.after(GREETING_MS, () => leave());
    this.#held.add(socket);
    socket.on("error", ignore).on("data", leave).on("end", drop).on("close", drop).resume();
  }

  /**
   * An HTTP/2 server that begins with unread bytes of TLS closes without a word. The other servers explain TLS
   * themselves.
   */
  #isForeign(greeting: Greeting): boolean {
    const { name } = this.#options;
    return !expects(name, greeting) && (greeting !== "tls" || expects(name, "http2"));
  }

  #answer(socket: Socket, greeting: Greeting): void {
    const timer = this.#options.clock.after(REFUSAL_MS, () => socket.destroy());
    this.#options.refused?.();
    this.#held.add(socket);
    socket.once("close", () => {
      timer.cancel();
      this.#held.delete(socket);
    });
    // Node refuses HTTP/2 over TLS without ALPN, which the ports of other protocols do not offer.
    if (greeting === "http2")
      return void this.#http2Server().emit("connection", Object.assign(socket, { alpnProtocol: "h2" }));
    const bytes: Buffer = socket.read();
    // From any bytes that are not TLS, the client learns that the port has none.
    if (greeting === "tls") socket.end(EMPTY_HTTP2_SETTINGS);
    else answers[greeting](socket, this.#report(socket, greeting), bytes);
    socket.resume();
  }

  #http2Server(): Http2Server {
    this.#http2 ??= createServer({ maxSessionMemory: 1, settings: { maxConcurrentStreams: 16 } }).on(
      "stream",
      (stream: ServerHttp2Stream, headers) =>
        this.#answerStream(stream, portFor(headers) ?? "grpc", GrpcStatus.UNAVAILABLE),
    );
    return this.#http2;
  }

  #answerStream(stream: ServerHttp2Stream, needed: string, grpcStatus: number): void {
    answerStream(stream, this.#report(stream.session?.socket, needed), needed === "http" ? undefined : grpcStatus);
  }

  /** Logs the mistake, and returns the text for the client. */
  #report(socket: Socket | undefined, needed: string): string {
    const { name, ports } = this.#options;
    const here = `this port is for ${ports[name]?.users} (${ports[name]?.setting})`;
    // HTTP/2 at the console, or a call between brokers without a broker's certificate.
    if (needed === name) return `${here}, and needs ${name === "peer" ? "the certificate of a broker" : "HTTP/1.1"}`;
    const why = `${here}; ${remedy(ports, needed)}`;
    this.#log(socket?.remoteAddress ?? "unknown", why);
    return WRONG_PORT + why;
  }
}

function remedy(ports: PortDirectory, needed: string): string {
  const entry = ports[needed];
  if (entry === undefined) return "use the broker's port for this protocol";
  const { users, setting, port } = entry;
  if (port === undefined) return `this broker has no port for ${users} until ${setting} is set`;
  return `${users} use ${port === 0 ? "another port" : `port ${port}`} (${setting})`;
}

const ignore = (): void => {};
