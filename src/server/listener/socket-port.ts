/**
 * The port through which listeners accept connections. `node-sockets.ts` is the adapter for a real network; the
 * simulated network has the other.
 */

import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import type { ProxyGate } from "../../wire/proxy/proxy-gate.ts";
import type { ConnectionSecurity } from "../../wire/tls/connection-security.ts";
import type { PortTls } from "../../wire/tls/tls-gate.ts";
import type { ProtocolGate } from "../../wire/wrong-port/protocol-gate.ts";

/**
 * A stream of bytes in both directions. It stays writable after the other side has ended its direction. A reset is an
 * `error`, which `close` follows.
 */
export type ByteSocket = Duplex &
  Pick<Socket, "destroySoon" | "bytesRead" | "bytesWritten"> &
  Partial<Pick<Socket, "localAddress" | "localPort">>;

export interface Peer {
  readonly host: string;
  /** `host:port`, with an IPv6 address in brackets. */
  readonly address: string;
  readonly security: ConnectionSecurity;
}

/**
 * Takes connections that the supervisor accepts at an address of the whole machine. Resolves with the function that
 * ends this, or rejects with the error of the system if the address is not available.
 */
export type ReceiveSockets = (address: string, accept: (socket: Socket) => void) => Promise<() => void>;

export interface ListenOptions {
  /** `host:port`. */
  readonly address: string;
  /** Present if the brokers of a machine share the port. Only the adapter for a real network uses it. */
  readonly receiveSockets?: ReceiveSockets | undefined;
  /** Undefined without a certificate. Only the adapter for a real network uses it. */
  readonly tls: PortTls | undefined;
  /** Answers clients that need another port. Only the adapter for a real network uses it. */
  readonly protocolGate?: ProtocolGate | undefined;
  /** Reads the PROXY headers of load balancers. Only the adapter for a real network uses it. */
  readonly proxyGate?: ProxyGate | undefined;
  /** Whether thousands of clients may connect at once. */
  readonly isForFleet?: boolean;
  /** Called after the TLS handshake. The socket may be paused. */
  accept(socket: ByteSocket, peer: Peer): void;
  /** Called when a connection could not be accepted, for example for lack of file descriptors. */
  failed(error: Error): void;
}

export interface ListeningPort {
  /** The number of files and sockets that the process may open. Only for a fleet, and only if the system tells it. */
  readonly descriptorsMax?: number | undefined;
  /** Returns an IPv4 address of a host name, or rejects. Only the adapter for a real network has it. */
  resolve?(host: string): Promise<string>;
  /** Refuses new connections. The accepted ones stay open. */
  close(): void;
}

/** Rejects with the error of the system if the address is not available. */
export type ListenSockets = (options: ListenOptions) => Promise<ListeningPort>;
