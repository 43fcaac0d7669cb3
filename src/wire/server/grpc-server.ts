import type * as http2 from "node:http2";
import type { Socket } from "node:net";
import {
  type ChannelOptions,
  Server,
  type ServerCredentials,
  type ServerDuplexStream,
  type ServiceDefinition,
  type UntypedServiceImplementation,
} from "@grpc/grpc-js";
import { QuireError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import type { Clock } from "../../base/ports.ts";
import { systemClock } from "../../base/system-ports.ts";
import { USUAL_REQUEST_BYTES } from "../channel-options.ts";
import { serverCredentials } from "../credentials.ts";
import type { ArrivingCall, CreateServer, RpcServer, ServerConnection, ServerSecurity } from "../transport.ts";
import { dropDistantDeadline } from "./drop-distant-deadline.ts";
import { LargeRequests } from "./large-requests.ts";
import { LargeResponses } from "./large-responses.ts";
import { OpenSessions } from "./open-sessions.ts";
import { refuseMalformed } from "./refuse-malformed.ts";
import { serverConnection } from "./server-connection.ts";
import { ServerGuard } from "./server-guard.ts";
import { writeTogether } from "./write-together.ts";

/**
 * The private method of grpc-js that this module replaces. `test/wire/server/grpc-server.test.ts` fails if a release of
 * grpc-js no longer has it.
 */
interface Internals {
  createHttp2Server(credentials: ServerCredentials): http2.Http2Server;
}

type StreamCall = ServerDuplexStream<unknown, unknown>;

export interface GrpcServerOptions extends ChannelOptions {
  /**
   * The time in milliseconds after which a silent connection is closed. Does not apply after the client has sent its
   * HTTP/2 settings.
   */
  readonly silenceMsMax?: number;
  /** Replaces the budgets of large requests and of large responses. */
  readonly largeBytesMax?: number;
}

const SILENCE_MS_MAX = 5_000;
const FULL = `${limits.connectionsPerServer} connections are open, which is the limit; share connections, or add brokers`;
/**
 * The stream ids of a connection end at 2^31 - 1. The rest is for the calls that a client begins before it learns that
 * the connection closes.
 */
const STREAM_ID_MAX = 2 ** 31 - 2 ** 24;

/**
 * A gRPC server on a real network, with eight additions to the server of grpc-js:
 * - A larger HTTP/2 receive window. grpc-js 1.14 fixes a server's window at 64 KiB, so a stream of large messages would
 *   spend most of its time waiting for window updates (grpc-node PR 3058).
 * - Many messages of a stream in one turn of the event loop (`writeTogether`).
 * - For a request that cannot be decoded, an answer that contains the reason.
 * - Limits on the number of connections and on the silence of new ones. Without them, idle connections could use up the
 *   file descriptors that the logs need.
 * - TLS and the limits before a login, from `ServerGuard`. grpc-js itself can neither accept TLS and plaintext on one
 *   port nor pace handshakes.
 * - A graceful close of a connection before its stream ids run out, after a billion calls. A client of grpc-js would
 *   keep it, and fail every further call.
 * - Deadlines of any distance (`dropDistantDeadline`).
 * - Budgets for messages with large records (`LargeRequests`, `LargeResponses`).
 */
export class GrpcServer extends Server implements RpcServer {
  readonly #sessions = new OpenSessions();
  readonly #guard: ServerGuard;
  readonly #dropped: (address: string | undefined) => void;
  readonly #largeRequests: LargeRequests | undefined;
  readonly #sockets = new Set<Socket>();
  #connections = 0;
  #accepted: ((connection: ServerConnection) => void) | undefined;

  constructor(
    { silenceMsMax = SILENCE_MS_MAX, largeBytesMax, ...options }: GrpcServerOptions,
    security: ServerSecurity = {},
  ) {
    const guard = new ServerGuard(security);
    const clock = security.strangers?.clock ?? systemClock;
    const usualBytes: number | undefined = options[USUAL_REQUEST_BYTES];
    const largeRequests =
      usualBytes === undefined ? undefined : new LargeRequests({ clock, usualBytes, bytesMax: largeBytesMax });
    const large =
      largeRequests === undefined ? [] : [largeRequests.intercept, new LargeResponses(clock, largeBytesMax).intercept];
    super({ ...options, ...guard.options, interceptors: [...large, ...guard.interceptors, refuseMalformed] });
    this.#largeRequests = largeRequests;
    this.#guard = guard;
    this.#dropped = (address = "") => {
      security.closed?.("too_many");
      security.full?.(address, FULL);
    };
    const internals = this as unknown as Internals;
    const create = internals.createHttp2Server.bind(this);
    internals.createHttp2Server = (credentials) => {
      const server = create(credentials);
      server.maxConnections = limits.connectionsPerServer;
      server.on("drop", (dropped) => this.#dropped(dropped?.remoteAddress));
      // Node creates the session within the event of its connection, and then hides the socket behind a proxy.
      let socket: Socket;
      server.prependListener("connection", (arrived: Socket) => {
        socket = arrived;
        this.#sockets.add(arrived);
        arrived.once("close", () => this.#sockets.delete(arrived));
      });
      server.on("session", (session: http2.ServerHttp2Session) => {
        guard.accept(session, socket);
        this.#sessions.add(session);
        this.#accepted?.(serverConnection(session, socket));
        this.#connections += 1;
        session.once("close", () => {
          this.#connections -= 1;
        });
        session.settings({ initialWindowSize: limits.flowControlWindowBytes });
        session.setLocalWindowSize(limits.flowControlWindowBytes);
        session.setTimeout(silenceMsMax, () => {
          security.closed?.("too_slow");
          session.destroy();
        });
        session.once("remoteSettings", () => session.setTimeout(0));
        session.on("stream", ({ id = 0 }) => {
          if (id > STREAM_ID_MAX) session.close();
        });
      });
      guard.guard(server);
      server.prependListener("stream", (_stream, headers) => dropDistantDeadline(headers));
      return server;
    };
  }

  injector(): (socket: Socket) => void {
    const injector = this.createConnectionInjector(serverCredentials());
    return (socket) => {
      if (this.#sockets.size < limits.connectionsPerServer) return injector.injectConnection(socket);
      this.#dropped(socket.remoteAddress);
      socket.destroy();
    };
  }

  refuseUnknownMethods(error: QuireError | undefined): void {
    this.#guard.unknownMethodError = error;
  }

  onConnection(accepted: (connection: ServerConnection) => void): void {
    this.#accepted = accepted;
  }

  whenDisconnected(address: string, closed: () => void): void {
    this.#sessions.whenClosed(address, closed);
  }

  ping(address: string): number | undefined {
    return this.#sessions.ping(address);
  }

  loggedIn(address: string): void {
    this.#guard.loggedIn(address);
  }

  beforeLargeRequest(check: (call: ArrivingCall) => Promise<void>): void {
    if (this.#largeRequests !== undefined) this.#largeRequests.checkCaller = check;
  }

  get connections(): number {
    return this.#connections;
  }

  override addService(service: ServiceDefinition, handlers: UntypedServiceImplementation): void {
    const adapted = { ...handlers };
    for (const [name, { responseStream }] of Object.entries(service)) {
      const handler = handlers[name] as ((call: StreamCall) => void) | undefined;
      if (!responseStream || handler === undefined) continue;
      adapted[name] = (call: StreamCall) => {
        writeTogether(call);
        this.#largeRequests?.handlerReads(call);
        handler.call(handlers, call);
      };
    }
    super.addService(service, adapted);
    this.#guard.addService(service);
    this.#largeRequests?.addService(service);
  }

  override tryShutdown(done: (error?: Error) => void): void {
    this.#guard.close();
    super.tryShutdown(done);
  }

  override forceShutdown(): void {
    this.#guard.close();
    super.forceShutdown();
    // Node only ends the socket of a session, and then waits without a limit for a client that does not read or close
    // its side.
    for (const socket of this.#sockets) socket.destroy();
  }
}

export const createServer: CreateServer = (options, security) => new GrpcServer(options, security);

/**
 * Binds a server to `listen`, a `host:port`, and returns the port.
 *
 * @param setting the name of the setting that contains the address, for the error message
 * @throws QuireError INVALID_SETTING if the server cannot listen at the address
 */
export function bindServer(server: RpcServer, listen: string, setting: string): Promise<number> {
  return new Promise((resolve, reject) => {
    server.bindAsync(listen, serverCredentials(), (cause, port) => {
      if (cause === null) return resolve(port);
      const message = `cannot listen at ${listen}: ${cause.message}; choose another address (${setting})`;
      reject(new QuireError("INVALID_SETTING", message, { details: { listen }, cause }));
    });
  });
}

/** Refuses new calls, waits until the calls in progress have ended, and cancels those that are left after `graceMs`. */
export function stopServer(server: RpcServer, clock: Clock, graceMs: number): Promise<void> {
  return new Promise((resolve) => {
    const timer = clock.after(graceMs, () => server.forceShutdown());
    server.tryShutdown(() => {
      timer.cancel();
      resolve();
    });
  });
}
