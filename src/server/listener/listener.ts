/** What a protocol gets from the broker, and what it gives to it. */
import type { QuireError } from "../../base/errors.ts";
import type { Logger, Metrics } from "../../base/ports.ts";
import type { ListenerSecurity } from "../../base/settings/listener-security.ts";
import type { CreateServer } from "../../wire/transport.ts";
import type { Routing } from "../routing/routing.ts";
import type { LoginMessages } from "../security/logins/login-policy.ts";
import type { ClientGuards } from "./client-guards.ts";
import type { ClientSession, ClientSessionOptions } from "./client-session.ts";
import type { CloseReason } from "./connection-refusal.ts";
import type { FleetSettings, ListenerLimits } from "./listener-limits.ts";
import type { RequestBudget } from "./request-budget.ts";
import type { ByteSocket, ReceiveSockets } from "./socket-port.ts";

/** Call `start` and `stop` once each. */
export interface Listener {
  /** The number of open connections. Needed only if `Sockets` does not accept them. */
  readonly connections?: number;
  /** @throws QuireError INVALID_SETTING if the address is not available */
  start(): Promise<void>;
  /**
   * Refuses new connections, ends the waits of requests, and closes each connection after its responses, or after
   * `graceMs`.
   */
  stop(graceMs: number): Promise<void>;
}

/** The listener of a protocol, with this broker's addresses (`host:port`). */
export interface ListenerPort {
  readonly name: string;
  readonly title: string;
  readonly listen: string;
  readonly advertise: string;
  /** The setting of `listen`. Default: `NAME.listen`. */
  readonly setting?: string;
  /** Present if the brokers of this machine share the port. */
  readonly receiveSockets?: ReceiveSockets | undefined;
  readonly fleet?: FleetSettings;
  /** See `ListenerRow`. */
  readonly repeats?: string;
  readonly security?: ListenerSecurity;
  /** A second address with the same connections and settings. */
  readonly alias?: { readonly listen: string; readonly setting: string } | undefined;
}

export type OpenSession = (options: ClientSessionOptions) => ClientSession;

export interface ListenerParts {
  readonly port: ListenerPort;
  readonly routing: Routing;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly sockets: Sockets;
}

/** What a listener over gRPC needs in place of `sockets`. */
export interface GrpcPortParts {
  readonly guards: ClientGuards;
  grpcServerOf(protocol: string): CreateServer;
}

export interface ManagementParts extends Pick<ListenerParts, "sockets"> {
  readonly guards: ClientGuards;
  /** The listeners of this broker that are on. */
  readonly ports: readonly Pick<ListenerPort, "name" | "listen">[];
}

/** Owns the connection limits and the request memory of all protocols on sockets. */
export interface Sockets {
  readonly budget: RequestBudget;
  serve(port: ListenerPort, protocol: SocketProtocol): SocketListener;
}

export interface SocketListener extends Listener {
  /** The number of open connections. */
  readonly connections: number;
  /** Returns an IPv4 address of a host name, or undefined if it has none at present. Only after `start`. */
  resolve(host: string): Promise<string | undefined>;
}

export interface SocketProtocol {
  readonly messages: LoginMessages;
  accept(accepted: AcceptedSocket): ProtocolConnection;
  /** Called for each connection that the broker closes or refuses, for the protocol's own metrics. */
  closed?(reason: CloseReason): void;
}

export interface AcceptedSocket {
  /** The protocol reads it when it is ready, and needs no listener for its errors. */
  readonly socket: ByteSocket;
  readonly session: ClientSession;
  /**
   * Logs and counts the error that closes the connection. Call it at most once. An error that is no `ConnectionRefusal`
   * or `QuireError` counts as a fault of the broker.
   */
  failed(error: unknown): void;
  /** Call it once, after `accept` has returned, when the socket is closed and no request is in progress. */
  ended(): void;
}

export interface ProtocolConnection {
  readonly unsentBytes: number;
  /**
   * Closes a connection that makes no progress. One periodic call replaces timers for each request.
   *
   * @param hasTooMuchUnsent see `ListenerLimits.unsentBytes`
   */
  inspect(elapsedMs: number, limits: ListenerLimits, hasTooMuchUnsent: boolean): void;
  /** Answers the requests in progress, starts no others, and closes. */
  drain(why: QuireError): void;
  /** Closes at once, and passes the error to `failed`. */
  close(error?: Error): void;
}
