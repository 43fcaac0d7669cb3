/**
 * The network port: channels for outgoing calls, and servers for incoming calls. `grpc-channel.ts` and `grpc-server.ts`
 * are the adapters for a real network. The simulated network of the tests has its own adapters, which carry the same
 * serialized messages.
 */

import type { Socket } from "node:net";
import type { ChannelOptions, Client, Server, ServerUnaryCall } from "@grpc/grpc-js";
import type { QuireError } from "../base/errors.ts";
import type { Clock } from "../base/ports.ts";
import type { ClientTls } from "./channel/client-tls.ts";
import type { ProxyGate } from "./proxy/proxy-gate.ts";
import type { StrangerLimits } from "./server/stranger-limits.ts";
import type { PortTls } from "./tls/tls-gate.ts";
import type { ProtocolGate } from "./wrong-port/protocol-gate.ts";

export type RpcClient = Pick<Client, "makeUnaryRequest" | "makeServerStreamRequest" | "makeBidiStreamRequest">;

/**
 * A channel to one address. It connects when it is first used. If the connection is lost, the next call opens a new
 * one.
 */
export interface Channel extends RpcClient, Pick<Client, "close"> {
  /**
   * Resolves when the channel is connected. A caller can wait for the connection before it sends a request. If the wait
   * fails, the request was certainly not sent. After a failed attempt, the channel tries again in the background.
   *
   * @param deadline milliseconds since 1970, by the system clock
   * @throws QuireError BROKER_UNREACHABLE if an attempt to connect fails or the deadline passes, TLS_FAILED, CANCELLED
   *   if the channel is closed
   */
  ready(deadline: number): Promise<void>;
  /** Only for a client's channel with TLS. */
  readonly tls?: ChannelTls | undefined;
}

export interface ChannelTls {
  /**
   * Closes the connection if its client certificate has been replaced in the file. Returns whether the next connection
   * presents another certificate.
   */
  renewCertificate(): boolean;
  /** Returns the error for a broker that does not accept the client certificate. Undefined if the client has none. */
  certificateRefusal(): QuireError | undefined;
}

/** Creates a channel to `address`, a `host:port`. Only clients pass `tls`. */
export type Dial = (address: string, options: ChannelOptions, tls?: ClientTls) => Channel;

/** A connection that a server has accepted. */
export interface ServerConnection {
  /** The peer of its calls. */
  readonly address: string;
  readonly isEncrypted: boolean;
  readonly traffic: { readonly bytesRead: number; readonly bytesWritten: number };
  /** Refuses new calls, and closes the connection after the last one, unless the client keeps its side open. */
  close(): void;
  destroy(): void;
  onClose(closed: () => void): void;
}

/** A call whose request has not arrived yet. */
export type ArrivingCall = Pick<ServerUnaryCall<unknown, unknown>, "getPath" | "getPeer" | "metadata" | "sendMetadata">;

export interface RpcServer extends Pick<Server, "addService" | "bindAsync" | "tryShutdown" | "forceShutdown"> {
  /** The number of open connections. */
  readonly connections: number;
  /** In place of `bindAsync`: returns a function that serves a connection which another process has accepted. */
  injector?(): (socket: Socket) => void;
  /** Answers calls of methods that have no handler with `error`. With undefined, they get UNIMPLEMENTED again. */
  refuseUnknownMethods?(error: QuireError | undefined): void;
  /** Sets the function that receives each new connection, before its first call. */
  onConnection(accepted: (connection: ServerConnection) => void): void;
  /**
   * Calls `closed` when the connection from `address`, the peer of a call, is closed. Absent if the network has no
   * long-lived connections.
   */
  whenDisconnected?(address: string, closed: () => void): void;
  /**
   * Pings the connection from `address`, unless a ping is unanswered. Returns the number of bytes that it has received,
   * or undefined for an unknown connection. Any byte shows that the client lives, and on a busy connection the answer
   * waits behind many. Absent if the network has no long-lived connections.
   */
  ping?(address: string): number | undefined;
  /** Exempts the connection from `address` from the limit on connections without a login. */
  loggedIn?(address: string): void;
  /**
   * Sets the function that runs before a request above `limits.requestBytes` is read. If it rejects, the call ends.
   * Absent if the network has no such limit.
   */
  beforeLargeRequest?(check: (call: ArrivingCall) => Promise<void>): void;
}

/** Only the adapter for a real network uses it. */
export interface ServerSecurity {
  /** Called for each connection that the server closes or refuses because of a limit. */
  readonly closed?: (reason: "too_many" | "too_slow" | "idle") => void;
  /** Called when the limit of connections has refused one. Its client learns nothing but that it was closed. */
  readonly full?: (address: string, why: string) => void;
  readonly tls?: PortTls;
  /** Answers clients that need another port. */
  readonly protocolGate?: ProtocolGate;
  /** Reads the PROXY headers of load balancers. */
  readonly proxyGate?: ProxyGate | undefined;
  /**
   * Whether no client can verify the certificate of `tls`. Anybody on the way could then read secrets, so calls count
   * as not encrypted.
   */
  readonly isSelfSigned?: boolean;
  /** The limits for clients that have not logged in. */
  readonly strangers?: { readonly clock: Clock; readonly limits: StrangerLimits };
}

export type CreateServer = (options: ChannelOptions, security?: ServerSecurity) => RpcServer;
